/** The keys of a run's clients: honest ones, faulty ones, and administrators. */
import { toHex } from '../../../../src/base/bytes.ts';
import type { Role } from '../../../../src/base/role.ts';
import type { PublicKey } from '../../../../src/consensus/model/ids.ts';
import { fakeEd25519, testSecretKey } from '../../../lib/protocol/fake-ed25519.ts';
import type { SimPlan } from '../plan.ts';
import { etcdServerClientNames } from '../etcd-plan.ts';
import { nthValidSecretKey } from '../valid-keys.ts';

/**
 * The kinds of clients. `program` uses the client library. `server` is the client of an etcd server. `guest` is an
 * honest client that a later change adds. `upgraded` is the operator or the application of a seed with versions.
 */
export type SimClientKind =
  'honest' | 'program' | 'server' | 'faulty' | 'guest' | 'administrator' | 'upgraded';

export interface SimClientIdentity {
  readonly kind: SimClientKind;
  readonly name: string;
  readonly role: Role;
  readonly secretKey: Uint8Array;
  readonly publicKey: PublicKey;
}

/** The first seed of each kind of client. Secret keys are derived from consecutive seeds. */
const FIRST_KEYS: Readonly<Record<SimClientKind, number>> = {
  honest: 1_000,
  program: 1_500,
  server: 1_700,
  // Faulty clients continue the numbering of the honest ones.
  faulty: 1_000,
  guest: 2_000,
  administrator: 3_000,
  upgraded: 4_000,
};

const GUESTS = 4;
const ADMINISTRATORS = 3;

function keyHolder(kind: SimClientKind, number: number, name?: string): SimClientIdentity {
  const isClient = kind === 'honest' || kind === 'faulty';
  const first = FIRST_KEYS[kind];
  // A client that a configuration change may add needs a valid Ed25519 key, because nodes validate the keys in a
  // change, though not those in the genesis.
  const secretKey = isClient ? testSecretKey(first + number) : nthValidSecretKey(first, number);
  return {
    kind,
    name: name ?? `${isClient ? 'client' : kind}-${number + 1}`,
    role: kind === 'administrator' ? 'admin' : 'writer',
    secretKey,
    publicKey: fakeEd25519.publicKey(secretKey),
  };
}

export class SimClientKeys {
  readonly all: readonly SimClientIdentity[];
  readonly #byKey: ReadonlyMap<string, SimClientIdentity>;

  constructor(
    plan: Pick<SimPlan, 'clients' | 'programs' | 'faultyClients' | 'changes' | 'etcd' | 'versions'>,
  ) {
    const { clients, programs, faultyClients, etcd } = plan;
    const some = (kind: SimClientKind, count: number, first = 0): readonly SimClientIdentity[] =>
      Array.from({ length: count }, (_, i) => keyHolder(kind, first + i));
    this.all = [
      ...some('honest', clients),
      ...some('faulty', faultyClients, clients),
      ...some('program', programs),
      ...(etcd === null ? [] : etcdServerClientNames(etcd)).map((name, i): SimClientIdentity => ({
        ...keyHolder('server', i, name),
        role: etcd?.readers?.some((id) => id === name) === true ? 'reader' : 'writer',
      })),
      ...(plan.changes === null ? [] : some('administrator', ADMINISTRATORS)),
      ...(plan.changes === null ? [] : some('guest', GUESTS)),
      ...(plan.versions === undefined
        ? []
        : [
            keyHolder('upgraded', 0, 'application'),
            { ...keyHolder('upgraded', 1, 'operator'), role: 'signer' as const },
          ]),
    ];
    this.#byKey = new Map(this.all.map((each) => [toHex(each.publicKey), each]));
  }

  of({ publicKey }: { readonly publicKey: PublicKey }): SimClientIdentity {
    return this.#byKey.get(toHex(publicKey)) as SimClientIdentity;
  }
}
