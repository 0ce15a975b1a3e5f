/** How a seed uses snapshots (K1 to K7). */
import type { Random } from '../../../src/base/random.ts';
import type { SnapshotSizeSettings } from '../../../src/replica/snapshots/ports.ts';
import { randomAttackTrigger, type AttackCatalogue } from '../../adversary/random-plans.ts';
import type { AttackPlan } from '../../adversary/attack.ts';

export interface SimSnapshotPlan {
  /** Small sizes, so that logs are truncated often and snapshots have many parts. */
  readonly sizes: SnapshotSizeSettings;
  /** Whether honest nodes sometimes lose their state machine's data. One of them may also lose its snapshot parts. */
  readonly losesStates: boolean;
  /** Whether an honest node's disk loses committed entries (D6). */
  readonly damagesLogs: boolean;
  /** B1: whether administrators request snapshots for backups, at a fixed interval of entries. */
  readonly makesBackups: boolean;
  /** Whether a seed with configuration changes ends with the lagging-voter scenario. */
  readonly hasEnding: boolean;
  /** Attacks on snapshots that every traitor has. */
  readonly attacks: readonly AttackPlan[];
  /**
   * Whether traitors run only `attacks`, and none of their other attacks. More entries then commit, so stopped nodes
   * fall further behind.
   */
  readonly liesAlone: boolean;
}

export const BACKUP_INTERVAL_ENTRIES = 7;

export function randomSnapshotPlan(
  random: Random,
  { isSlow, ...fixed }: { readonly attacks: readonly string[] | null; readonly isSlow: boolean },
  { onSnapshots }: AttackCatalogue,
): SimSnapshotPlan {
  // K6: choose the sizes so that a node can download a snapshot before two newer ones have replaced it, as is true with
  // production sizes. A fast cluster can still outrun a download, which `catchUpCheck` detects.
  const partBytesMin = random.pick([64, 256, 1_024]) * (isSlow ? 16 : 1);
  const sizes = {
    spacingBytesMin: random.pick([256, 512, 2_048]) * (isSlow ? 64 : 1),
    spacingOfState: random.pick([0, 0, 0, 1]),
    partBytesMin,
    partBytesMax: 2 * partBytesMin,
  };
  const losesStates = random.chance(1, 2);
  const attacks = onSnapshots.filter(() => fixed.attacks === null && random.chance(1, 2));
  return {
    sizes,
    losesStates,
    attacks: attacks.map(({ name }) => ({ name, trigger: randomAttackTrigger(random) })),
    liesAlone: fixed.attacks === null && random.chance(1, 2),
    damagesLogs: random.chance(1, 2),
    makesBackups: random.chance(1, 2),
    hasEnding: true,
  };
}
