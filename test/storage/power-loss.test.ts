/**
 * D1: tests that a restart does not need what the previous start has deleted, although the state machine may have lost
 * unsynced writes.
 */
import { expect, test } from 'vitest';
import { positionOf } from '../../src/consensus/model/entry.ts';
import {
  chain,
  commitRecord,
  entryRecords,
  memory,
  open,
  preparedRecord,
  forkOn,
  termRecord,
} from './fixtures.ts';

test('D1, E2: a process is killed, and then loses power, while it catches up beside its prepared chain', async () => {
  const database = memory();
  const entries = chain(6); // indexes 1 to 8, which are being committed
  const a = [forkOn(entries[2]!, 90n)]; // indexes 4 to 9, prepared by this node with its highest certificate
  while (a.length < 6) a.push(forkOn(a.at(-1)!, 90n + BigInt(a.length)));
  const { store } = await open(database);
  await store.write([
    ...entryRecords([...entries.slice(1), ...a]),
    termRecord(3),
    preparedRecord(a.slice(-1)),
    commitRecord(entries.slice(2, 3)), // index 3; headers of fetched answers prove the entries above
  ]);
  const applied = (index: number) => ({ index, hash: entries[index - 1]!.hash });
  // The process is killed, and the page cache has the state machine at 7. Then the power fails, and the disk has it at
  // 4.
  await open(database, applied(7));
  const { recovered } = await open(database, applied(4));
  expect(recovered.committed).toEqual(positionOf(entries[3]!));
});
