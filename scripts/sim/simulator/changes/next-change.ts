/** The changes that an administrator may make. Each returns the next configuration, or null if it does not apply. */
import type { ClientRecord, Configuration } from '../../../../src/consensus/model/configuration.ts';
import type { HashFunction, Epoch } from '../../../../src/consensus/model/ids.ts';
import { deriveClientId } from '../../../../src/wire/configuration.ts';
import { randomMembershipChange, type MembershipChangeDeps } from './next-node-change.ts';
import type { SimClientKeys, SimClientIdentity } from '../clients/client-keys.ts';

export interface ConfigurationChangeDeps extends MembershipChangeDeps {
  readonly clientKeys: SimClientKeys;
  readonly digest: HashFunction;
  /** Whether nodes are added and removed, and not only clients. */
  readonly movesNodes: boolean;
}

export type ConfigurationChanger = (
  present: Configuration,
  deps: ConfigurationChangeDeps,
) => Partial<Configuration> | null;

function listed(
  { name, publicKey, role }: SimClientIdentity,
  epoch: Epoch,
  { digest }: Pick<ConfigurationChangeDeps, 'digest'>,
): ClientRecord {
  return { id: deriveClientId(publicKey, epoch, digest), name, publicKey, role, listed: epoch };
}

function byName(clients: readonly ClientRecord[]): readonly ClientRecord[] {
  return [...clients].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Adds a random client that is not listed. A client that was listed before gets a new id (C1). */
export const addRandomClient: ConfigurationChanger = ({ epoch, clients }, deps) => {
  const { random, clientKeys } = deps;
  // Never add a faulty client again, because a change may only list public keys that are valid curve points.
  const mayCome = clientKeys.all.filter(({ kind }) => kind !== 'faulty');
  const absent = mayCome.filter(({ name }) => clients.every((client) => client.name !== name));
  if (absent.length === 0) return null;
  const added = listed(random.pick(absent), (epoch + 1) as Epoch, deps);
  return { clients: byName([...clients, added]) };
};

/** Replaces a client by one with another key, and therefore another id. */
export function rekeyClient(name: string, by: string): ConfigurationChanger {
  return ({ epoch, clients }, deps) => {
    const others = clients.filter((client) => client.name !== name);
    const added = deps.clientKeys.all.filter(({ name: own }) => own === by);
    return {
      clients: byName([
        ...others,
        ...added.map((each) => listed(each, (epoch + 1) as Epoch, deps)),
      ]),
    };
  };
}

/** Removes a random client, but never one whose results are checked at the end of the run. */
export const removeRandomClient: ConfigurationChanger = (
  { clients, administrators },
  { random, clientKeys },
) => {
  const admins = clients.filter(({ role }) => role === 'admin').length;
  const mayLeave = clients.filter((client) => {
    const { kind } = clientKeys.of(client);
    return kind === 'administrator'
      ? admins > administrators
      : kind === 'faulty' || kind === 'guest';
  });
  if (mayLeave.length === 0) return null;
  const removed = random.pick(mayLeave);
  return { clients: clients.filter((client) => client !== removed) };
};

/**
 * P1, Q1: changes a client's role, and adds or removes space quotas, so that nodes start and stop tracking used space.
 * The quotas are very high, so that no request fails because of them.
 */
const changeRights: ConfigurationChanger = ({ clients, epoch }, { random, clientKeys }) => {
  const some = clients.filter((client) => clientKeys.of(client).kind === 'faulty');
  if (some.length === 0) return null;
  const changed = random.pick(some);
  const role = random.pick(['reader', 'reader,writer:k'] as const);
  const prefixes = epoch % 2 === 0 ? ['', 'k'] : [];
  return {
    clients: clients.map((each) => (each === changed ? { ...each, role } : each)),
    limits: prefixes.map((prefix) => ({ prefix, bytes: 2 ** 40 })),
  };
};

/** G3: changes how many administrators must sign the next change. */
const changeAdministrators: ConfigurationChanger = ({ clients }, { random }) => {
  const admins = clients.filter(({ role }) => role === 'admin').length;
  return { administrators: random.between(1, admins) };
};

export const changeEpochFirstLeader: ConfigurationChanger = ({ voters }, { random }) => ({
  first: random.pick(voters),
});

const changeAddress: ConfigurationChanger = ({ members, epoch }, { random }) => {
  const { id: moved } = random.pick(members);
  const address = `10.0.${epoch % 250}.1:7100`;
  return { members: members.map((each) => (each.id === moved ? { ...each, address } : each)) };
};

/** G3: an unchanged configuration is a valid change, because it can cancel another one. */
const changeNothing: ConfigurationChanger = () => ({});

const CHANGES: readonly ConfigurationChanger[] = [
  addRandomClient,
  addRandomClient,
  removeRandomClient,
  changeRights,
  changeAdministrators,
  changeEpochFirstLeader,
  changeAddress,
  changeNothing,
];

/** Picks a random change that applies to the current configuration. */
export const randomConfigurationChange: ConfigurationChanger = (present, deps) => {
  for (;;) {
    const isOfNodes = deps.movesNodes && deps.random.chance(2, 3);
    const change = (isOfNodes ? randomMembershipChange : deps.random.pick(CHANGES))(present, deps);
    if (change !== null) return change;
  }
};
