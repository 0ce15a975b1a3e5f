/** C5: tests that no read misses a committed write while voters are replaced, and that this needs each of the rules. */
import { expect, test } from 'vitest';
import { modelCheckReads } from '../../../../src/tools/simulator/specification/explore-reads.ts';
import {
  QUORUM_READ_RULES,
  READ_REPLY_RULE,
} from '../../../../src/tools/simulator/specification/read-rules.ts';

const CHANGES = [0, 1, 2, 3].map((replaced) => ({ voters: 4, replaced }));

test.each(CHANGES)('no read is stale while $replaced of $voters voters are replaced', (change) => {
  const { states, stale } = modelCheckReads(change);
  expect(stale).toBeNull();
  expect(states).toBeGreaterThan(100);
});

test.each([...QUORUM_READ_RULES, READ_REPLY_RULE].map(({ rule }) => rule))(
  'without %s, a read is stale',
  (rule) => {
    expect(CHANGES.some((change) => modelCheckReads(change, rule).stale !== null)).toBe(true);
  },
);
