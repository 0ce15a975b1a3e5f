import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { encodePeerMessage } from '../../../src/wire/peer.ts';
import { assertNoStuckVoters } from '../../../scripts/sim/simulator/checkers/stuck-voters.ts';
import { HOP_MS, TimedCluster } from '../timed-cluster.ts';

async function checkAfter(harm: (cluster: TimedCluster) => void): Promise<void> {
  const cluster = new TimedCluster();
  const [client] = await cluster.open();
  harm(cluster);
  const written = client?.put('a', '1');
  await cluster.run(1_000);
  await written;
  await assertNoStuckVoters(cluster.world);
}

test('an honest voter that is reported as stuck is found', async () => {
  const checked = checkAfter((cluster) => {
    cluster.delay = ({ from, to }) => (from === 'n4' && to === 'n2' ? 60_000 : HOP_MS);
  });
  await expect(checked).rejects.toThrow('n2 reports that the honest voter n4 has been stuck');
});

test('M1: a forged Response does not make its voter stuck', async () => {
  const [kind, position] = ['append-entries-response', { index: 1e9, hash: 'ab'.repeat(32) }];
  const statement = { kind, epoch: 7, term: 9, accepted: position, prepared: position };
  const signed = { signer: 'n4', statement, signature: new Uint8Array(64) };
  const frame = encodePeerMessage({ kind, signed } as never);
  const checked = checkAfter(({ world }) => world.network.send('n4', 'n2' as NodeId, frame));
  await expect(checked).resolves.toBeUndefined();
});

test.for(['n1', 'n4'])(
  'M3: %s does not count as stuck if its last Responses are lost',
  async (voter) => {
    const checked = checkAfter((cluster) => {
      const untilMs = cluster.nowMs + 500;
      cluster.delay = ({ from, to, kind, sentMs }) =>
        from === voter && to === 'n2' && kind === 'append-entries-response' && sentMs < untilMs
          ? 600_000
          : HOP_MS;
    });
    await expect(checked).resolves.toBeUndefined();
  },
);
