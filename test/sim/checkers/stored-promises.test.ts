import { expect, test } from 'vitest';
import { certificateOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { StoredPromiseChecker } from '../../../scripts/sim/simulator/checkers/stored-promises.ts';
import type { LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../../src/consensus/model/record.ts';
import {
  acceptedRecord,
  chain,
  cluster,
  memory,
  open,
  termRecord,
} from '../../storage/fixtures.ts';

const NODE = 'n1' as NodeId;
const ENTRIES = chain(3);

const accepted = (index: number, highestAbandonedIndex = 0): StoreRecord => ({
  type: 'accepted',
  record: {
    ...acceptedRecord(ENTRIES[index - 1]!).record,
    highestAbandonedIndex: highestAbandonedIndex as LogIndex,
  },
});
const prepared = (index: number): StoreRecord => ({
  type: 'prepared',
  certificate: certificateOf(cluster, 'prepare', [ENTRIES[index - 1]!]),
});

test.each([
  ['term', termRecord(1), termRecord(2)],
  ['prepared', prepared(3), prepared(4)],
  ['accepted', accepted(3), accepted(4)],
  // N2: a switch of chains.
  ['accepted', accepted(4), accepted(3, 4)],
])('the %s record may rise, but fall only with a new disk', async (name, lower, higher) => {
  const checker = new StoredPromiseChecker();
  const { recovered: empty } = await open(memory());
  checker.stored(NODE, [lower, higher, higher]);
  expect(() => checker.stored(NODE, [lower])).toThrow(`the ${name} record of n1 falls`);
  expect(() => checker.started(NODE, empty)).toThrow(`the ${name} record of n1 falls`);
  checker.diskReplaced(NODE);
  checker.started(NODE, empty);
});
