/** Founds the clusters of the stories. */
import { fromHex, toHex, utf8 } from '../../src/base/bytes.ts';
import { DEFAULT_PARAMETERS, type Configuration } from '../../src/consensus/model/configuration.ts';
import { requireValidEpochs } from '../../src/client/epochs.ts';
import { ClientIdentity } from '../../src/client/identity.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { decodeNodeToClientMessage, encodeClientMessage } from '../../src/wire/client.ts';
import { createWireContext } from '../../src/wire/context.ts';
import { makeGenesis } from '../../src/wire/genesis.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { NEWEST_FORMAT_VERSION } from '../../src/wire/service.ts';
import {
  CLIENT,
  ed25519,
  FORMER_CLIENT,
  OTHER_CLIENT,
  STANDBY,
  VOTERS,
  WRITER,
  type Cluster,
  type Participant,
} from './cluster.ts';
import { World } from './world.ts';

const firstKeyOf = (name: string): Uint8Array => fromHex(digest(utf8(name)))!;
const publicKeyOf = (name: string): string => toHex(ed25519.publicKey(firstKeyOf(name)));

/** A cluster at its genesis. */
export function newCluster(protocol: ProtocolName): Cluster {
  const genesis = makeGenesis(
    {
      protocol,
      name: 'answers',
      edition: NEWEST_FORMAT_VERSION['key-value'],
      nonce: '5e'.repeat(32),
      createdMs: 1_790_000_000_000,
      parameters: DEFAULT_PARAMETERS,
      voters: VOTERS.map((id) => ({
        id: id as NodeId,
        publicKey: publicKeyOf(id),
        address: `${id}.invalid:1`,
      })),
      clients: [CLIENT, FORMER_CLIENT, OTHER_CLIENT, WRITER].map((name) => ({
        name,
        publicKey: publicKeyOf(name),
        role: name === WRITER ? 'writer' : 'admin',
      })),
    },
    digest,
  );
  const nodes = [...VOTERS, STANDBY].map((id) => ({ id, name: id }));
  const participants = new Map<string, Participant>();
  for (const { id, name } of [...nodes, ...genesis.configuration.clients])
    participants.set(name, { id, secretKey: firstKeyOf(name) });
  const context = createWireContext(genesis, digest);
  return { genesis, context, epochs: new EpochHistory(genesis.entry), proofs: [], participants };
}

/** A stopped cluster that has replaced the keys of all its voters, removed a client, and added a standby. */
export async function clusterWithReplacedKeys(): Promise<Cluster> {
  const founded = newCluster('tangaroa');
  const participants = new Map(founded.participants);
  const cluster = { ...founded, participants };
  const world = await World.of(cluster, VOTERS);
  await world.run(100);
  const { configuration: first } = cluster.genesis;
  const standby = { id: STANDBY as NodeId, address: `${STANDBY}.invalid:1`, nextKey: null };
  submitChange(world, {
    ...first,
    epoch: 1 as Epoch,
    target: first.voters,
    standbys: [standby.id],
    members: [
      ...first.members.map((member) => ({
        ...member,
        nextKey: world.node(member.id)!.data.keys.next.publicKey,
      })),
      { ...standby, publicKey: ed25519.publicKey(firstKeyOf(STANDBY)) },
    ],
    clients: first.clients.filter(({ name }) => name !== FORMER_CLIENT),
  });
  await world.run(300);
  followEpochs(world);
  await world.start(STANDBY);
  await world.run(300);

  for (const name of [...VOTERS, STANDBY]) {
    const node = world.node(name)!;
    const { secretKey } = node.data.keys.present;
    const replaced = name === STANDBY ? {} : { replacedKey: firstKeyOf(name) };
    participants.set(name, { id: name, secretKey, ...replaced, disk: await node.copyDisk() });
  }
  const proofs = cluster.epochs.proofsAfter(first.epoch);
  return { ...cluster, proofs: requireValidEpochs(cluster.genesis, proofs, { digest, ed25519 }) };
}

export function submitChange(world: World, next: Configuration): void {
  const { genesis } = world.cluster;
  const secretKey = firstKeyOf(CLIENT);
  const change = new ClientIdentity({ genesis, secretKey }, { digest, ed25519 }).signChange(next);
  for (const node of VOTERS)
    world.send(CLIENT, node, encodeClientMessage({ kind: 'change', change }));
}

/** Adds the epochs that the nodes have announced to the cluster's history. */
export function followEpochs({ hops, cluster: { context, epochs } }: World): void {
  for (const { frame } of hops.filter(({ to }) => to === CLIENT)) {
    const decoded = decodeNodeToClientMessage(frame, context);
    if (decoded.ok && decoded.value.kind === 'succession')
      epochs.follow(decoded.value.body, context, { ed25519 });
  }
}
