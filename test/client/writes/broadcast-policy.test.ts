/** C11: tests which requests a client broadcasts to all voters. */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import type { ReplyTally } from '../../../src/client/writes/tally.ts';
import { RequestBroadcastPolicy } from '../../../src/client/writes/broadcast-policy.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';

/** A client whose one request took `tookMs`, and was answered at time 0 by shared replies with these counts. */
function after(
  tookMs: number,
  roundTripMs = 2,
  counts: readonly number[] = [],
): RequestBroadcastPolicy {
  const policy = new RequestBroadcastPolicy({
    parameters: () => DEFAULT_PARAMETERS,
    quorumRoundTripMs: () => roundTripMs,
    random: new Random(1),
  });
  const replies = counts.map(
    (count, at) =>
      [
        `n${at}`,
        { reply: { answer: { kind: 'shared-reply', signed: { statement: { count } } } } },
      ] as const,
  );
  policy.answered(false, tookMs, new Map(replies) as unknown as ReplyTally, 0);
  return policy;
}

test('C11: an answer counts as slow only if the round-trip time does not explain it', () => {
  expect(after(31).shouldBroadcast(100, false, 0)).toBe(false);
  expect(after(32).shouldBroadcast(100, false, 0)).toBe(true);
  expect(after(180, 80).shouldBroadcast(100, false, 0)).toBe(false);
});

test('C11: a client broadcasts small requests, one at a time, for four times as long as the answer took', () => {
  const policy = after(100);
  expect(policy.shouldBroadcast(32_768, false, 399)).toBe(true);
  expect(policy.shouldBroadcast(32_769, false, 0)).toBe(false);
  expect(policy.shouldBroadcast(100, true, 0)).toBe(false);
  expect(policy.shouldBroadcast(100, false, 400)).toBe(false);
});

test.for([
  ['the leader answers 30 requests and a follower 10', [30, 10], 1 / 30],
  ['all voters answer all 10 requests', [10, 10], 1 / 10],
  ['a faulty voter claims 10,000 requests', [4, 10_000], 1 / 12],
] as const)('C11: clients that share an entry take turns if %s', ([, counts, share]) => {
  const policy = after(100, 2, counts);
  const broadcasts = Array.from({ length: 10_000 }).filter(() =>
    policy.shouldBroadcast(100, false, 0),
  );
  expect(broadcasts.length / 10_000 / share).toBeCloseTo(1, 0.7);
});

test('C11: if broadcast requests are much quicker, the client broadcasts all requests', () => {
  const policy = after(100, 2, [10]);
  policy.answered(true, 7, new Map(), 0);
  expect(policy.shouldBroadcast(100, true, 0)).toBe(true);
});

test.for([
  { tookMs: 1_000, expiresMs: 16_000 },
  { tookMs: 600_000, expiresMs: 16 * DEFAULT_PARAMETERS.requestTimeoutMs },
])(
  'C11: a latency of $tookMs ms at the leader alone expires after $expiresMs ms, and is measured again',
  ({ tookMs, expiresMs }) => {
    const policy = after(tookMs);
    const broadcastsAllAfter = (wasBroadcast: boolean, ms: number, nowMs: number): boolean => {
      policy.answered(wasBroadcast, ms, new Map(), nowMs);
      return policy.shouldBroadcast(100, true, nowMs);
    };
    expect(broadcastsAllAfter(true, 50, expiresMs)).toBe(true);
    expect(broadcastsAllAfter(true, 50, expiresMs + 50)).toBe(false);
    expect(broadcastsAllAfter(false, 300, expiresMs + 350)).toBe(true);
  },
);
