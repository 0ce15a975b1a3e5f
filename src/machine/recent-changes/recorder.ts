/** C16: records the changes of the entries that the executor applies, and opens them to queries. */
import { toBinaryString } from '../../base/bytes.ts';
import type { DatabaseReader } from '../database.ts';
import { readDueKeys, type DueKeysRead, type RecordExpirer } from '../expiry.ts';
import { fromItemDbKey, ITEM_KEY_PREFIX } from '../layout.ts';
import type { EntryToExecute, RecentChangesEvents } from '../machine.ts';
import type { WriteOverlay } from '../overlay.ts';
import type { DueKeys, RecentChangesView } from './view.ts';
import type { RawMachine } from '../raw.ts';
import { HeldRecords } from './held-records.ts';
import { RecentChangesTable, type RecentChangesSizes } from './table.ts';

export interface RecentChangesOptions {
  readonly sizes: RecentChangesSizes;
  readonly monotonicMs: () => number;
}

export interface ChangeRecorderDeps extends RecentChangesOptions {
  readonly database: DatabaseReader;
  readonly machine: Pick<RawMachine, 'expiryOf' | 'writtenAt'>;
  readonly wallMs: () => number;
  /** Keeps the database open until the read has ended. */
  readonly whileOpen: <T>(read: Promise<T>) => Promise<T>;
}

/** Reading replaced records makes overwrites cost 40 % more, so entries do it only for this long after a scan's query. */
const KEEP_REPLACED_MS = 60_000;
/** The two values of `RecentChange.replacedAt` that are no index. */
const [NOTHING_REPLACED, NOT_READ] = [Infinity, 0];
const NO_RECORD = new Uint8Array();

export class ChangeRecorder implements RecentChangesEvents {
  readonly #deps: ChangeRecorderDeps;
  readonly #table: RecentChangesTable;
  readonly #held: HeldRecords;
  #keepUntilMs = -Infinity;
  /** What is known of the applied state's due keys, or the read that will find them. */
  #due: DueKeysRead | Promise<DueKeys> = { keys: [], untilMs: -Infinity };

  constructor(deps: ChangeRecorderDeps) {
    this.#deps = deps;
    this.#table = new RecentChangesTable(deps.sizes);
    this.#held = new HeldRecords(this.#table, deps.sizes);
  }

  /** K6: begins again with the state at this index. */
  reset(applied: number): void {
    this.#table.reset(applied);
    this.#held.forget(() => true);
    this.#due = { keys: [], untilMs: -Infinity };
  }

  /** Call this before the entry is written, because it reads the records that the entry replaces. */
  add(entry: EntryToExecute, state: WriteOverlay, expiry: RecordExpirer | null): void {
    const { database, machine, sizes, monotonicMs } = this.#deps;
    const { index, timestamp, formerRoles = [] } = entry;
    const written = new Set<string>();
    let bytesLeft = monotonicMs() < this.#keepUntilMs ? sizes.replacedBytesMax : -1;
    let position = -1;
    for (const { key: dbKey, value } of state.writesSince(0)) {
      position++;
      if (dbKey[0] !== ITEM_KEY_PREFIX) continue;
      const key = fromItemDbKey(dbKey);
      const isExpiry = value === null && expiry?.isSweep(position) === true;
      let replaced: Uint8Array | null = null;
      let replacedAt = isExpiry ? NOTHING_REPLACED : NOT_READ;
      if (!isExpiry && bytesLeft >= 0) {
        // A record of this very entry belongs to no moment.
        const isFirst = written.size < written.add(toBinaryString(key)).size;
        const old = isFirst ? database.getSync(dbKey) : undefined;
        bytesLeft -= old?.length ?? 0;
        // X1: an expired record counts as none, or a new client could read it.
        if (old !== undefined && (machine.expiryOf?.(key, old) ?? Infinity) > timestamp)
          replaced = old;
        replacedAt = replaced ? (machine.writtenAt?.(key, replaced) ?? NOT_READ) : NOTHING_REPLACED;
      }
      const type = value === null ? (isExpiry ? 'expire' : 'delete') : 'put';
      const record = value ?? NO_RECORD;
      const change = { index, type, key, record, replaced, replacedAt } as const;
      this.#table.add(change);
      this.#held.add(change);
    }
    if (expiry?.hasExpiredLeft === true) this.#table.addBacklog({ index, timestamp });
    for (const former of formerRoles) {
      this.#table.addFormerRole({ index, ...former });
      // P2: the client's scans must begin again, so that the table checks its former roles.
      this.#held.forget(({ client }) => client === former.client);
    }
  }

  tick(): void {
    const nowMs = this.#deps.monotonicMs();
    this.#held.forget(({ untilMs }) => untilMs <= nowMs);
  }

  /** Call this once the entry is written. Its state has no due key before the time that its sweep has found. */
  onWritten(expiry: RecordExpirer | null): void {
    const untilMs = expiry?.hasExpiredLeft === true ? -Infinity : (expiry?.nextMs ?? Infinity);
    this.#due = { keys: [], untilMs };
  }

  get quarters(): number {
    return this.#table.quarters;
  }

  /** X3: all queries share one read, until an entry is applied or a further record expires. */
  dueKeys(): DueKeys | Promise<DueKeys> {
    const { database, wallMs, whileOpen } = this.#deps;
    if (this.#due instanceof Promise) return this.#due;
    const nowMs = wallMs();
    if (nowMs < this.#due.untilMs) return this.#due.keys;
    const reading: Promise<DueKeys> = whileOpen(readDueKeys(database, nowMs)).then((found) => {
      if (this.#due === reading) this.#due = found;
      return found.keys;
    });
    return (this.#due = reading);
  }

  viewAt(applied: number): RecentChangesView {
    const { sizes, monotonicMs } = this.#deps;
    return {
      reader: this.#table,
      applied,
      answerChangesMax: sizes.answerChangesMax,
      slotsLeft: sizes.changes,
      keepReplaced: () => void (this.#keepUntilMs = monotonicMs() + KEEP_REPLACED_MS),
      hold: (scan) => this.#held.keep(scan, this.#keepUntilMs),
      dueKeys: () => this.dueKeys(),
    };
  }
}
