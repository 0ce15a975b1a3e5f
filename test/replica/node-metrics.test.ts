/** Tests what a node remembers about refusals and slow leaders, for `tangaroa why`. */
import { expect, test } from 'vitest';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import { encodeCommand, EPOCH_PROBE_COMMAND } from '../../src/key-value/command.ts';
import { encodeError } from '../../src/machine/error-result.ts';
import { SNAPSHOT_COMMAND } from '../../src/machine/built-in-query.ts';
import {
  NodeMetrics,
  countRejectedCommands,
  recordSlowLeader,
  summarizeMetrics,
} from '../../src/replica/node-metrics.ts';

const client = 'aa'.repeat(32) as ClientId;
const put = Uint8Array.of(2, 1, 1);

test('a node remembers commands that the state machine refused, the newest kind first', () => {
  const metrics = new NodeMetrics();
  countRejectedCommands(
    metrics,
    client,
    [put, put],
    [encodeError('no-space'), Uint8Array.of(1)],
    1_000,
  );
  countRejectedCommands(
    metrics,
    client,
    [put, put],
    [encodeError('forbidden'), encodeError('forbidden')],
    2_000,
  );
  const { refused, counters } = summarizeMetrics(metrics, 3_000);
  expect(refused).toMatchObject([
    { code: 'forbidden', count: 2, client, agoMs: 1_000 },
    { code: 'no-space', count: 1, client, agoMs: 2_000 },
  ]);
  // This counter only counts requests that were never ordered.
  expect(counters.refusals).toBe(0);
});

test("a node does not count the answers to the client library's own queries as refusals", () => {
  const metrics = new NodeMetrics();
  const refused = encodeError('invalid-command');
  countRejectedCommands(metrics, client, [SNAPSHOT_COMMAND], [refused], 1_000);
  countRejectedCommands(metrics, client, [encodeCommand(EPOCH_PROBE_COMMAND)], [refused], 1_000);
  expect(summarizeMetrics(metrics, 2_000).refused).toEqual([]);
  countRejectedCommands(metrics, client, [SNAPSHOT_COMMAND, put], [refused, refused], 1_000);
  expect(summarizeMetrics(metrics, 2_000).refused).toMatchObject([{ count: 1 }]);
});

test('S5: a node logs each slow leader that was replaced, and counts them by cause', () => {
  const metrics = new NodeMetrics();
  const lines: string[] = [];
  const slow = { leader: 'n1' as NodeId, cause: 'ping', tookMs: 200, allowedMs: 31 } as const;
  for (const term of [1, 5])
    recordSlowLeader(
      metrics,
      { ...slow, term },
      1_000,
      (_, code, text) => void lines.push(`${code}: ${text}`),
    );
  expect(summarizeMetrics(metrics, 3_000).slowLeaders).toEqual([
    { ...slow, term: 5, count: 2, agoMs: 2_000 },
  ]);
  expect(lines[0]).toBe(
    'slow-leader-replaced: leader n1 was replaced for being slow: its answers took 200 ms or more, and the limit was 31 ms. Check its processor and its network link',
  );
});
