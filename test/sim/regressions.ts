/**
 * Seeds that once found a bug, with its cause. `npm run check` runs all of them. Their schedules change with the
 * simulator, so the bugs themselves have tests or mutants as well.
 */
import type { SimPlanOverrides } from '../../scripts/sim/simulator/plan.ts';

export interface Regression {
  readonly seed: number;
  readonly fixed: Partial<SimPlanOverrides>;
  readonly cause: string;
}

export const REGRESSIONS: readonly Regression[] = [
  {
    seed: 18,
    fixed: {},
    cause:
      'entries that waited for a slow clock were pruned when something committed, and their leader was called rogue',
  },
  {
    seed: 1077,
    fixed: { without: ['waiting-batches', 'etcd'] },
    cause:
      'a node that was asked to hand over gave up all its later terms too: when all four had been asked, no term lasted',
  },
  {
    seed: 90,
    fixed: {
      nodes: 4,
      traitors: 1,
      attacks: ['withheld-certificate', 'other-bundle', 'poisoned-fetch'],
    },
    cause:
      'a candidate that was shown a bundle of its own first votes asked again without its suspicion certificate',
  },
  {
    seed: 6,
    fixed: {
      snapshots: true,
      changes: true,
      stormMs: 4_000,
      nodes: 4,
      traitors: 1,
      attacks: ['poisoned-fetch'],
    },
    cause:
      'a node that waited for lost entries and began to get a state deleted the snapshot that its log named',
  },
  {
    seed: 410,
    fixed: { snapshots: true, changes: true, stormMs: 8_000 },
    cause: 'a node that was removed while it was off asked for lost entries forever',
  },
  {
    seed: 467,
    fixed: { snapshots: true, changes: true, stormMs: 8_000 },
    cause: 'a node that was removed before it had its first state waited for one forever',
  },
  {
    seed: 24,
    fixed: { snapshots: true, changes: true, stormMs: 4_000 },
    cause:
      'the parts of a state that had arrived were deleted for a newer one before it was installed',
  },
  {
    seed: 1054,
    fixed: {},
    cause:
      'a node that needed a state waited for a silent traitor until the snapshot was deleted, again and again',
  },
  {
    seed: 1021,
    fixed: {},
    cause: 'a crash during the download of a state left a node that signed for all of it',
  },
  {
    seed: 23,
    fixed: {},
    cause:
      'what a crashed node went on to execute, on what was left of its disk, was held against it',
  },
  {
    seed: 6050,
    fixed: { etcd: true, changes: true },
    cause:
      'a state from peers ended with its epoch, and the node stopped because it lacked the proof',
  },
  {
    seed: 70115,
    fixed: { nodes: 4, traitors: 1, stormMs: 4_000, changes: true, etcd: true },
    cause:
      'a gateway returned a revision without recording it, because a traitor disagreed on how far the history was swept',
  },
  {
    seed: 70419,
    fixed: { nodes: 4, traitors: 1, stormMs: 4_000, changes: true, etcd: true },
    cause: 'a traitor flooded with fifty copies of a large entry, which fit into no frame',
  },
  {
    seed: 70520,
    fixed: { nodes: 4, traitors: 1, stormMs: 4_000, changes: true, etcd: true },
    cause: 'early replies notified a client of a compaction that the checker had not executed yet',
  },
  {
    seed: 80544,
    fixed: { nodes: 4, traitors: 1, stormMs: 4_000, changes: true, etcd: true },
    cause: 'the checker of memory gave the headers of a fetch the bound of those in a certificate',
  },
  {
    seed: 80513,
    fixed: { nodes: 4, traitors: 1, stormMs: 4_000, changes: true, etcd: true },
    cause:
      'the old voters deleted an entry that two of the next voters lacked, and the new epoch never began its work',
  },
  {
    seed: 936008,
    fixed: { changes: true, snapshots: true },
    cause: 'a learner that was removed while it downloaded a state never learned of it',
  },
  {
    seed: 36,
    fixed: { mode: { name: 'calm' } },
    cause: 'a voter that the quorum needed waited after each small answer between large entries',
  },
  {
    seed: 5010,
    fixed: { etcd: true },
    cause:
      'a silent peer was asked first for each new snapshot, and the bound on catching up ignored the number of parts',
  },
];
