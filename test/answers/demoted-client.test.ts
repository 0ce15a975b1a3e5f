/** L1: a node that is behind holds keys and snapshots that are newer than the roles in its log. */
import { expect, test } from 'vitest';
import { equalBytes } from '../../src/base/bytes.ts';
import { ClientIdentity } from '../../src/client/identity.ts';
import { ZERO_HASH, type Epoch } from '../../src/consensus/model/ids.ts';
import { encodeError } from '../../src/machine/error-result.ts';
import { decodeNodeToClientMessage } from '../../src/wire/client.ts';
import { NEXT_NODE_KEY_QUERY } from '../../src/wire/next-key.ts';
import { snapshotQueryCodec } from '../../src/wire/snapshot-query.ts';
import { CLIENT, ed25519, FOLLOWER, OTHER_CLIENT, participant, VOTERS } from './cluster.ts';
import { followEpochs, newCluster, submitChange } from './founding.ts';
import { World } from './world.ts';

const cluster = newCluster('tangaroa');
const { genesis, context } = cluster;
const running = await World.of(cluster, VOTERS);
await running.run(100);
submitChange(running, {
  ...genesis.configuration,
  epoch: 1 as Epoch,
  clients: genesis.configuration.clients.map((client) =>
    client.name === OTHER_CLIENT ? { ...client, role: 'writer:acme/' } : client,
  ),
});
await running.run(300);
followEpochs(running);

/** Asks a node that knows of the demotion, but has an empty log. */
async function isForbidden(client: string, query: Uint8Array): Promise<boolean> {
  const world = await World.of(cluster, [FOLLOWER]);
  const { secretKey } = participant(cluster, client);
  const identity = new ClientIdentity({ genesis, secretKey }, { ...context, ed25519 });
  world.send(client, FOLLOWER, identity.read('11'.repeat(16), query));
  await world.run(100);
  const answer = decodeNodeToClientMessage(
    world.hops.find(({ to }) => to === client)!.frame,
    context,
  );
  if (!answer.ok || answer.value.kind !== 'read-reply') throw new Error('the node sent no reply');
  return equalBytes(answer.value.result, encodeError('forbidden'));
}

test.for([
  ['part of a snapshot', snapshotQueryCodec.encode({ type: 'piece', digest: ZERO_HASH, from: 0 })],
  ['next key', NEXT_NODE_KEY_QUERY],
] as const)(
  'L1: a demoted administrator gets no %s from a node that is behind',
  async ([, query]) => {
    expect(await isForbidden(CLIENT, query)).toBe(false);
    expect(await isForbidden(OTHER_CLIENT, query)).toBe(true);
  },
);
