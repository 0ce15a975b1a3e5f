/**
 * K1: a point-in-time view of the state, from which a snapshot is built. It uses one iterator instead of a LevelDB
 * snapshot, so no write has to wait for it (D7).
 */
import { compareBytes } from '../base/bytes.ts';
import type { DatabaseIterator, DatabaseKeyRange } from '../machine/database.ts';
import { STATE_RECORDS_RANGE } from '../machine/layout.ts';
import type { FrozenStateView } from '../replica/snapshots/ports.ts';
import type { StateDatabase } from './restore-state.ts';

/**
 * Opens the view. All its iterators share one cursor, so ranges must be read one after another. A batch of rows ends
 * early when it reaches `batchBytes`.
 */
export function openFrozenState(
  database: Pick<StateDatabase, 'iterator'>,
  batchBytes: number,
): FrozenStateView {
  const records = database.iterator({ ...STATE_RECORDS_RANGE, highWaterMarkBytes: batchBytes });
  const iterator = ({ gte, lt }: DatabaseKeyRange): DatabaseIterator => {
    records.seek(gte);
    let hasEnded = false;
    return {
      nextv: async (size) => {
        if (hasEnded) return [];
        const rows = await records.nextv(size);
        const count = rows.findLastIndex(([key]) => compareBytes(key, lt) < 0) + 1;
        hasEnded = count < rows.length;
        return hasEnded ? rows.slice(0, count) : rows;
      },
      close: () => Promise.resolve(),
    };
  };
  return { iterator, close: () => records.close() };
}
