/** C5: tests that no read misses a committed write while voters are replaced, and that this needs each of the rules. */
import { expect, test } from 'vitest';
import { modelCheckReads } from '../../../scripts/sim/simulator/specification/explore-reads.ts';
import {
  QUORUM_READ_RULES,
  READ_REPLY_RULE,
} from '../../../scripts/sim/simulator/specification/read-rules.ts';

const CHANGES = [0, 1, 2, 3].map((replaced) => ({ voters: 4, replaced }));

for (const change of CHANGES)
  test(
    `no read is stale while ${change.replaced} of 4 voters are replaced`,
    { tags: change.replaced > 2 ? ['long'] : [] },
    () => {
      const { states, stale } = modelCheckReads(change);
      expect(stale).toBeNull();
      expect(states).toBeGreaterThan(100);
    },
  );

test.each([...QUORUM_READ_RULES, READ_REPLY_RULE].map(({ rule }) => rule))(
  'without %s, a read is stale',
  (rule) => {
    expect(CHANGES.some((change) => modelCheckReads(change, rule).stale !== null)).toBe(true);
  },
);
