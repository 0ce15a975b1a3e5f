/** C16: the sizes of the recent changes of simulated nodes. Those of a real node would slow each restart. */
import type { Random } from '../../../src/base/random.ts';
import {
  RECENT_CHANGES_SIZES,
  type RecentChangesSizes,
} from '../../../src/machine/recent-changes/table.ts';

/** Keeps all that an ordinary run writes. */
export const ROOMY_RECENT_CHANGES: RecentChangesSizes = {
  ...RECENT_CHANGES_SIZES,
  changes: 8_192,
  blockChanges: 16,
  keyBytes: 262_144,
  smallBytes: 1_048_576,
  largeBytes: 4_194_304,
  heldRecords: 1_024,
  heldBytes: 1_048_576,
};

/** Each size is, with some chance, so small that a run exceeds it. */
export function randomRecentChangesSizes(random: Random): RecentChangesSizes {
  const draw = (name: keyof RecentChangesSizes, ...small: readonly number[]): number =>
    random.chance(1, 3) ? random.pick(small) : ROOMY_RECENT_CHANGES[name];
  return {
    changes: draw('changes', 16, 64),
    blockChanges: random.pick([2, 8]),
    keyBytes: draw('keyBytes', 256, 1_024),
    smallBytes: draw('smallBytes', 256, 2_048),
    largeBytes: draw('largeBytes', 256, 2_048),
    smallRecordBytesMax: 64,
    replacedBytesMax: draw('replacedBytesMax', 40, 400),
    answerChangesMax: random.pick([1, 2, 5, ROOMY_RECENT_CHANGES.answerChangesMax]),
    heldRecords: draw('heldRecords', 2, 8),
    heldBytes: draw('heldBytes', 256, 2_048),
  };
}
