/** A program with short timeouts, whose answers all come late once. */
import { expect, test } from 'vitest';
import { HOP_MS, TimedCluster } from '../timed-cluster.ts';

const PAUSE_MS = 2_500;
const LOST_MS = 1e6;

test.for(['tangaroa', 'raft'] as const)(
  'C4: one slow status report does not keep short puts with a hung leader: %s',
  async (protocol) => {
    const timed = new TimedCluster({ protocol });
    const [client] = await timed.open();
    let answeredMs = Infinity;
    const put = async (timeoutMs: number): Promise<void> => {
      let hasEnded = false;
      void client!
        .put('key', 'value', { timeoutMs })
        .then(() => (answeredMs = timed.nowMs))
        .catch(() => null)
        .finally(() => (hasEnded = true));
      await timed.run(2 * timeoutMs, () => hasEnded);
    };
    for (let count = 0; count < 5; count++) await put(5_000);
    expect(answeredMs).toBeLessThan(Infinity);

    // The leader hangs just before the others resume, so their late reports still name it.
    const [leader, resumedMs] = [timed.leader, timed.nowMs + PAUSE_MS];
    timed.delay = ({ from, to, sentMs }) => {
      const isOfClient = [from, to].some((end) => timed.clientIds.includes(end));
      if ([from, to].includes(leader!) && (isOfClient || sentMs > resumedMs)) return LOST_MS;
      return HOP_MS + (isOfClient ? Math.max(0, resumedMs - sentMs) : 0);
    };
    answeredMs = Infinity;
    while (answeredMs === Infinity && timed.nowMs < resumedMs + 30_000) await put(100);
    const { electionTimeoutMs } = timed.world.genesis.configuration.parameters;
    expect(answeredMs - resumedMs).toBeLessThan(3 * electionTimeoutMs);
  },
);
