/** C16: what a query outside the log can read of the node's recent changes. */
import type { KeyInterval } from '../../base/role.ts';

export const CHANGE_TYPES = ['put', 'delete', 'expire'] as const;
export type ChangeType = (typeof CHANGE_TYPES)[number];

/** The arrays that `RecentChangesReader.read` yields are views, and valid only until the next entry is applied. */
export interface RecentChange {
  readonly index: number;
  readonly type: ChangeType;
  readonly key: Uint8Array;
  /** Empty unless the type is `put`; null if the node has dropped it. */
  readonly record: Uint8Array | null;
  /** The index of the entry that wrote the replaced record: Infinity if there was none, 0 if the node did not look. */
  readonly replacedAt: number;
  /** Null if the node has dropped it, or never had it. */
  readonly replaced: Uint8Array | null;
}

/** X3: an entry that could not delete all expired records, and its timestamp. */
export interface ExpiryBacklog {
  readonly index: number;
  readonly timestamp: number;
}

export interface RecentChangesReader {
  /** L2: how many slots all queries have examined so far. A long key counts as several. */
  readonly examined: number;
  /** P2: whether the table has the keys of all changes above `after`, and the client could always read the range. */
  reaches(after: number, client: string, range: KeyInterval): boolean;
  /** The changes of a range in the entries above `after`, in order. */
  read(range: KeyInterval, after: number): Iterable<RecentChange>;
  /** The first backlogs above `after`. */
  backlogsAfter(after: number, countMax: number): readonly ExpiryBacklog[];
  /** Whether the changes above `after` fill a quarter of the table. */
  isAging(after: number): boolean;
}

/** X3: the keys that have expired by this node's clock, and are not deleted yet, in order; null for too many. */
export type DueKeys = readonly Uint8Array[] | null;

/** What a scan wants: the records of its range that were written up to `moment`, and replaced above `after`. */
export interface ScanInterest extends KeyInterval {
  readonly client: string;
  readonly moment: number;
  readonly after: number;
}

/** The queries of one round share this object. */
export interface RecentChangesView {
  readonly reader: RecentChangesReader;
  /** The index of the state that the queries read. The table may get later entries meanwhile. */
  readonly applied: number;
  /** The most changes in one answer. */
  readonly answerChangesMax: number;
  /** L2: how many more slots the queries may examine. */
  slotsLeft: number;
  /** Makes the node keep replaced records for a while. */
  keepReplaced(): void;
  /** Makes the node hold what a scan wants, and returns at least that; null if only the table may have it all. */
  hold(scan: ScanInterest): Iterable<RecentChange> | null;
  dueKeys(): DueKeys | Promise<DueKeys>;
}
