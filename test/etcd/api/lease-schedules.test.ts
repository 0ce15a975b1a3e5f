/**
 * W6: tests servers that pause, and clients that renew or stop at any time. No lease may expire early or stay forever.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LeaseExpirer } from '../../../src/etcd/api/lease/expirer.ts';
import { CommandProposer } from '../../../src/etcd/api/state/proposer.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';

const TTL = 4;
/** Additional polls after the TTL: one, two for the server on the leader's node, and eight after a start or a pause. */
const GRACE = 11;
const SERVERS = ['n1', 'n2', 'n3'];

/** The events of one second: the servers that poll the leases, and whether the client renews its lease. */
const second = fc.record({
  awake: fc.array(fc.boolean(), { minLength: SERVERS.length, maxLength: SERVERS.length }),
  isRenewed: fc.boolean(),
});

test('W6: in any schedule, an abandoned lease expires, and no lease expires early', async () => {
  await fc.assert(
    fc.property(fc.array(second, { maxLength: 25 }), async (seconds) => {
      const node = await MemoryNode.open();
      const state = node.openState();
      const cluster = new CommandProposer(node.client, state);
      let nowMs = 0;
      const servers = SERVERS.map(
        (own) =>
          new LeaseExpirer({
            state,
            cluster,
            own,
            ownRole: () => 'writer',
            time: { ...REAL_SERVER_CLOCK, now: () => nowMs },
            log: () => undefined,
          }),
      );
      const isThere = async (): Promise<boolean> => {
        const { leases } = await state.ask({ type: 'leases', from: 0n }, 'known');
        return leases.length > 0;
      };
      await cluster.execute({ type: 'grant', lease: 1n, ttl: TTL });
      let silent = 0;
      /** The number of polls of each server since the last renewal. */
      const read = SERVERS.map(() => 0);
      for (const { awake, isRenewed } of seconds) {
        if (isRenewed) {
          await cluster.execute({ type: 'renew', lease: 1n });
          silent = 0;
          read.fill(0);
        }
        for (const [at, server] of servers.entries()) {
          if (awake[at] !== true) continue;
          await server.poll();
          await server.idle();
          read[at] = (read[at] as number) + 1;
        }
        const alive = await isThere();
        if (silent < TTL) expect(alive, `after ${silent} s`).toBe(true);
        if (Math.max(...read) > TTL + GRACE) expect(alive).toBe(false);
        if (!alive) return;
        silent++;
        nowMs += 1_000;
      }
    }),
    { numRuns: 60 },
  );
});
