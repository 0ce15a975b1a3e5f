/**
 * C16: holds the replaced records that running scans want: those of a scan's range that were written up to its moment. A
 * key has one such record for each moment, so neither rewrites nor writes to other keys displace them.
 */
import { compareBytes } from '../../base/bytes.ts';
import type { KeyInterval } from '../../base/role.ts';
import { HeldList, type HeldListSizes } from './held-list.ts';
import type { RecentChangesTable } from './table.ts';
import type { RecentChange, ScanInterest } from './view.ts';

/** Beyond these, the scan that has not asked for the longest time depends on the table, until it asks again. */
const [SCANS_MAX, SCANS_PER_CLIENT_MAX] = [64, 16];
/** L2: copying this many bytes takes as long as examining a slot. */
const COPIED_BYTES_PER_SLOT = 256;

interface HeldScan extends ScanInterest {
  /** The positions of the records that it has copied from the table. */
  readonly from: number;
  readonly to: number;
  untilMs: number;
}

export class HeldRecords {
  readonly #table: RecentChangesTable;
  readonly #sizes: HeldListSizes;
  /** In the order of their last queries. */
  #scans: HeldScan[] = [];
  /** Exists from the first wanted record until the last scan has ended. */
  #list: HeldList | null = null;

  constructor(table: RecentChangesTable, sizes: HeldListSizes) {
    this.#table = table;
    this.#sizes = sizes;
  }

  /** With the last scan, the memory returns. */
  forget(isOver: (scan: Readonly<HeldScan>) => boolean): void {
    if (!this.#scans.some(isOver)) return;
    this.#scans = this.#scans.filter((scan) => !isOver(scan));
    if (this.#scans.length > 0) return;
    this.#list?.free();
    this.#list = null;
  }

  /** Call this with each change that the table gets. */
  add(change: RecentChange): void {
    for (const scan of this.#scans)
      if (change.replacedAt <= scan.moment && contains(scan, change.key))
        return this.#hold(change, false);
  }

  /** Holds what a scan wants until `untilMs`. Returns that, and perhaps more of its range; null if some may be missing. */
  keep(asked: ScanInterest, untilMs: number): Iterable<RecentChange> | null {
    const scan = this.#scans.find((known) => covers(known, asked)) ?? this.#begin(asked);
    if (scan === null) return null;
    scan.untilMs = untilMs;
    this.#scans = [...this.#scans.filter((other) => other !== scan), scan];
    const own = this.#scans.filter(({ client }) => client === scan.client);
    if (own.length > SCANS_PER_CLIENT_MAX) this.forget((other) => other === own[0]);
    if (this.#scans.length > SCANS_MAX) this.#scans.shift();
    const list = this.#list;
    if (list === null) return [];
    const hasGap = scan.from < list.first && asked.after < list.floor;
    return hasGap ? null : this.#inRange(list.read(scan.from, scan.to, asked.after), asked);
  }

  /** A node learns of a moment only after that entry, so the table has the first records that the scan wants. */
  #begin(asked: ScanInterest): HeldScan | null {
    const { client, start, end, after, moment } = asked;
    // P2: this also checks the client's former roles.
    if (!this.#table.reaches(after, client, asked)) return null;
    const from = this.#list?.end ?? 0;
    for (const change of this.#table.read(asked, after)) {
      if (change.replacedAt > moment) continue;
      const bytes = change.key.length + (change.replaced?.length ?? 0);
      this.#table.examined += 1 + Math.floor(bytes / COPIED_BYTES_PER_SLOT);
      this.#hold(change, true);
    }
    // The bounds are views of a frame, which they would keep in memory.
    const range = { start: Uint8Array.from(start), end: end && Uint8Array.from(end) };
    return { client, ...range, after, moment, from, to: this.#list?.end ?? 0, untilMs: 0 };
  }

  #hold(change: RecentChange, isCopy: boolean): void {
    (this.#list ??= new HeldList(this.#sizes)).add(change, this.#table.newestIndex, isCopy);
  }

  *#inRange(
    changes: Iterable<RecentChange | null>,
    range: KeyInterval,
  ): Generator<RecentChange, void, undefined> {
    for (const change of changes)
      if (change === null) this.#table.examined++;
      else if (this.#table.isIn(range, change.key)) yield change;
  }
}

function contains({ start, end }: KeyInterval, key: Uint8Array): boolean {
  return compareBytes(key, start) >= 0 && (end === null || compareBytes(key, end) < 0);
}

/** A scan's later queries ask for less: a narrower range, and later entries. */
function covers(known: ScanInterest, asked: ScanInterest): boolean {
  return (
    known.client === asked.client &&
    known.moment === asked.moment &&
    known.after <= asked.after &&
    compareBytes(known.start, asked.start) <= 0 &&
    (known.end === null || (asked.end !== null && compareBytes(asked.end, known.end) <= 0))
  );
}
