/** C18, C19: tests that the checker of feeds reports each harm, and that the attacks on feeds break only plain Raft. */
import { expect, test } from 'vitest';
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import type { KeyChange } from '../../../src/client/api.ts';
import { encodeBuiltInQueryResult } from '../../../src/machine/built-in-query.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { FEED_LIES } from '../../../scripts/adversary/attacks/false-changes.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { FeedChecker } from '../../../scripts/sim/simulator/checkers/feeds.ts';
import { NO_PLAN_OVERRIDES } from '../../../scripts/sim/simulator/plan.ts';
import { runSeed, SimFailure } from '../../../scripts/sim/simulator/run.ts';

const put = (name: string, index: number, order: number, more = {}) =>
  ({
    type: 'put',
    key: utf8(`fed/${name}`),
    value: utf8(name),
    revision: (BigInt(index) << 32n) | BigInt(order),
    ...more,
  }) as KeyChange & { type: 'put' };

const [FIRST_A, FIRST_B, SECOND_A, SECOND_B] = [
  put('a', 1, 0),
  put('b', 1, 1),
  put('a', 2, 0),
  put('b', 2, 1),
];
const BRIEF = put('c', 3, 0, { expiresAtMs: 40 });

/** Entries 1 and 2 write a and b, and entry 3 a value that entry 4 finds expired. */
function checkAfterFourEntries(act: (checker: FeedChecker) => void): void {
  const checker = new FeedChecker();
  for (const [at, puts] of [[FIRST_A, FIRST_B], [SECOND_A, SECOND_B], [BRIEF], []].entries()) {
    const written = puts.map(
      ({ key, value, expiresAtMs }, order) =>
        [toHex(key), { value, expiresAtMs, revision: { index: at + 1, order } }] as const,
    );
    checker.executed(at + 1, 10 * (at + 1), written);
  }
  act(checker);
  checker.finished();
}

const START = { executed: 0, losses: 0 };
const shown = (index: number, isExact: boolean, ...items: (typeof FIRST_A)[]) => ({
  items,
  index,
  isExact,
});

test('C18, C19: true batches and states pass', () => {
  const act = (checker: FeedChecker): void => {
    checker.batch(1, 4, [SECOND_A, SECOND_B, BRIEF, { type: 'expire', key: BRIEF.key }]);
    checker.state('a scan', START, shown(1, true, FIRST_A, FIRST_B));
    checker.state('a scan', START, shown(3, true, SECOND_A, SECOND_B));
    checker.state('a watch', START, shown(1, false, SECOND_A, SECOND_B, BRIEF));
    checker.loaded(START, 2, [[FIRST_A], [SECOND_A, SECOND_B]]);
    checker.answered(
      encodeBuiltInQueryResult({ type: 'all', results: [encodeError('history-lost')] }),
    );
    checker.lost('a feed', START);
  };
  expect(() => checkAfterFourEntries(act)).not.toThrow();
});

test.for<[string, (checker: FeedChecker) => void, string]>([
  ['an omitted change', (c) => c.batch(0, 1, [FIRST_A]), 'a feed shows'],
  ['a repeated change', (c) => c.batch(1, 2, [FIRST_B, SECOND_A, SECOND_B]), 'a feed shows'],
  ['another order', (c) => c.batch(0, 1, [FIRST_B, FIRST_A]), 'a feed shows'],
  ['a forged value', (c) => c.batch(0, 1, [FIRST_A, { ...FIRST_B, value: 7n }]), 'a feed shows'],
  ['an expiry as a deletion', (c) => c.batch(3, 4, [{ type: 'delete', key: BRIEF.key }]), 'expire'],
  ['a cursor that goes back', (c) => c.batch(2, 1, []), 'goes back'],
  ['a stale start', (c) => c.started(c.begin(), 3, []), 'had been executed'],
  [
    'a scan of two moments',
    (c) => c.state('a scan', START, shown(1, true, FIRST_A, SECOND_B)),
    'a scan shows',
  ],
  ['a missing item', (c) => c.state('a scan', START, shown(1, true, FIRST_A)), 'a scan shows'],
  [
    'half an entry',
    (c) => c.state('a watch', START, shown(1, false, SECOND_A, FIRST_B)),
    'never was so',
  ],
  [
    'an old state',
    (c) => c.state('a watch', START, shown(3, false, FIRST_A, FIRST_B)),
    'never was so',
  ],
  ['a cursor before the last item', (c) => c.loaded(START, 1, [[FIRST_A]]), 'with initial shows'],
  [
    'a page that missed a change',
    (c) => c.loaded(START, 2, [[FIRST_A], [SECOND_B]]),
    'with initial shows',
  ],
  ['an item twice', (c) => c.loaded(START, 1, [[FIRST_A], [FIRST_A, FIRST_B]]), 'repeats'],
  ['a stale copy', (c) => c.loaded(c.begin(), 1, [[FIRST_A, FIRST_B]]), 'had been executed'],
  ['a false loss', (c) => c.lost('a scan', START), 'no honest node'],
])('C18, C19: the checker reports %s', ([, act, text]) => {
  expect(() => checkAfterFourEntries(act)).toThrow(text);
});

test.for(FEED_LIES)(
  'C18: $name breaks plain Raft, and not Tangaroa',
  { tags: 'long' },
  async ({ name }) => {
    const without = ['changes', 'snapshots', 'etcd', 'crashes', 'partitions'];
    const fixed = {
      ...NO_PLAN_OVERRIDES,
      nodes: 4,
      traitors: 1,
      attacks: [name],
      stormMs: 4_000,
      without,
    };
    let checker: unknown = null;
    for (let seed = 1; seed <= 5 && checker !== 'feeds'; seed++)
      checker = await runSeed(seed, NODE_RUNTIME, { ...fixed, protocol: 'raft' }).catch(
        (error: unknown) => (error instanceof SimFailure ? error.checker : error),
      );
    expect(checker).toBe('feeds');
    let actions = 0;
    for (let seed = 1; seed <= 5 && actions === 0; seed++)
      actions = (await runSeed(seed, NODE_RUNTIME, fixed)).attacks[name] ?? 0;
    expect(actions).toBeGreaterThan(0);
  },
);
