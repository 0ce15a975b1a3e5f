/**
 * Q1 to Q3: the used space under each prefix that has a limit. The sums are stored in the state, so snapshots contain
 * them, and all nodes refuse the same commands. Without limits nothing is counted, and the state has no such record.
 */
import { compareBytes, startsWith, utf8 } from '../base/bytes.ts';
import { bytes, flag, list, optional, struct, text, u53, type Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { singleKeyRange } from '../base/role.ts';
import type { SpaceLimit, UsedSpace } from '../base/space-limit.ts';
import type { RequestBudget } from './budget.ts';
import type { DatabaseReader } from './database.ts';
import type { ResultCode } from './error-result.ts';
import {
  EXPIRY_INDEX_RANGE,
  expiryIndexKey,
  parseExpiryIndexKey,
  toItemDbKey,
  itemDbKeyRange,
  fromItemDbKey,
  recordLayout,
  SPACE_USAGE_KEY,
} from './layout.ts';
import type { WriteOverlay } from './overlay.ts';
import { RECORD_OVERHEAD_BYTES, type RawMachine } from './raw.ts';

/**
 * When a limit is new, the existing records are counted gradually. Each log entry counts this many, plus two for each
 * of its own writes.
 */
const COUNTED_ROWS = 1_024;

interface Sums {
  /**
   * The key at which the count of existing records continues, for prefixes with a new limit; null once all prefixes are
   * completely counted.
   */
  readonly next: Uint8Array | null;
  readonly prefixes: readonly UsedSpace[];
}

const layout: Codec<Sums> = struct<Sums>({
  next: optional(bytes(limits.keyBytesMax * 2)),
  prefixes: list(struct<UsedSpace>({ prefix: text(), used: u53, isCounted: flag }), {
    min: 1,
    max: limits.spaceLimitsMax,
    what: 'sums',
  }),
});
const SUMS = recordLayout(layout, () => 'space usage totals');

export function readUsedSpace(database: DatabaseReader): DiscountedSpace {
  const record = database.getSync(SPACE_USAGE_KEY);
  const sums = record === undefined ? [] : SUMS.decode(SPACE_USAGE_KEY, record).prefixes;
  return { sums, next: EXPIRY_INDEX_RANGE.gte };
}

/**
 * Returns a record's size for space limits, and the key whose prefixes are charged. Null for a record that is not
 * charged.
 */
export type RecordSizeFunction = NonNullable<RawMachine['sizeOf']>;

const defaultSizeOf: RecordSizeFunction = (key, record) => ({
  key,
  bytes: key.length + record.length + RECORD_OVERHEAD_BYTES,
});

function chargeOf(
  { sizeOf = defaultSizeOf, expiryOf }: RawMachine,
  key: Uint8Array,
  record: Uint8Array,
): ReturnType<RecordSizeFunction> {
  const size = sizeOf(key, record);
  if (size === null || (expiryOf?.(key, record) ?? null) === null) return size;
  // A record that expires is charged for its key twice, because the expiry index stores the key again (X2).
  return { key: size.key, bytes: size.bytes + key.length };
}

/** The used space without the expired records that precede `next` in the expiry index. */
export interface DiscountedSpace {
  readonly sums: readonly UsedSpace[];
  readonly next: Uint8Array;
}

/** Few records are read at once, because each may be large, and reading it blocks the thread. */
const DISCOUNTED_ROWS = 32;

/** X2: subtracts the next few records that have expired by `nowMs`. Returns null if none is left. */
export async function discountExpiredRecords(
  database: DatabaseReader,
  machine: RawMachine,
  { sums, next }: DiscountedSpace,
  nowMs: number,
): Promise<DiscountedSpace | null> {
  const lt = expiryIndexKey(Math.floor(nowMs) + 1, new Uint8Array());
  if (compareBytes(next, lt) >= 0) return null;
  const iterator = database.iterator({ gte: next, lt });
  let rows: Awaited<ReturnType<typeof iterator.nextv>>;
  try {
    rows = await iterator.nextv(DISCOUNTED_ROWS);
  } finally {
    await iterator.close();
  }
  const last = rows.at(-1);
  if (last === undefined) return null;
  const sizes = rows.flatMap(([indexKey]) => {
    const [, key] = parseExpiryIndexKey(indexKey);
    const record = database.getSync(toItemDbKey(key));
    return (record && chargeOf(machine, key, record)) ?? [];
  });
  const discounted = sums.map((sum) => {
    const start = utf8(sum.prefix);
    const own = sizes.filter(({ key }) => sum.isCounted && startsWith(key, start));
    return { ...sum, used: own.reduce((used, size) => used - size.bytes, sum.used) };
  });
  return { sums: discounted, next: Uint8Array.from([...last[0], 0]) };
}

interface PrefixUsage {
  readonly prefix: string;
  readonly start: Uint8Array;
  readonly bytes: number;
  used: number;
  isCounted: boolean;
}

/** Tracks the space used under each limited prefix while one log entry is executed. */
export class SpaceAccounting {
  readonly #state: WriteOverlay;
  readonly #machine: RawMachine;
  readonly #limits: readonly PrefixUsage[];
  /** For each limit, the bytes that the running command has added. */
  readonly #added: number[];
  #next: Uint8Array | null;
  #hasChanged: boolean;

  /** Returns null if there are no limits. */
  static of(
    state: WriteOverlay,
    spaceLimits: readonly SpaceLimit[],
    machine: RawMachine,
  ): SpaceAccounting | null {
    const record = state.getSync(SPACE_USAGE_KEY);
    if (spaceLimits.length > 0) return new SpaceAccounting(state, spaceLimits, machine, record);
    if (record !== undefined) state.delete(SPACE_USAGE_KEY);
    return null;
  }

  private constructor(
    state: WriteOverlay,
    spaceLimits: readonly SpaceLimit[],
    machine: RawMachine,
    record: Uint8Array | undefined,
  ) {
    const sums = record === undefined ? null : SUMS.decode(SPACE_USAGE_KEY, record);
    const known = new Map((sums?.prefixes ?? []).map((each) => [each.prefix, each]));
    const isNew = spaceLimits.some(({ prefix }) => !known.has(prefix));
    this.#state = state;
    this.#machine = machine;
    // If there are new prefixes, counting starts again for all prefixes that are not completely counted.
    this.#next = isNew ? new Uint8Array() : (sums?.next ?? null);
    this.#limits = spaceLimits.map(({ prefix, bytes: max }) => {
      const { used = 0, isCounted = false } = known.get(prefix) ?? {};
      const isKept = isCounted || !isNew;
      return { prefix, start: utf8(prefix), bytes: max, used: isKept ? used : 0, isCounted };
    });
    this.#added = spaceLimits.map(() => 0);
    this.#hasChanged = isNew || known.size !== spaceLimits.length;
  }

  /** Counts a write of the running command. `before` and `after` are null if the record does not exist. */
  count(itemKey: Uint8Array, before: Uint8Array | null, after: Uint8Array | null): void {
    this.#add(this.#added, itemKey, before, -1);
    this.#add(this.#added, itemKey, after, 1);
  }

  /** Forgets the writes of the running command, which were undone. */
  discard(): void {
    this.#added.fill(0);
  }

  /**
   * Q2: charges the running command, whose writes begin at position `begin`, to the space limits. Returns an error if it
   * raises the usage of a prefix beyond its limit. Then nothing is charged, and the caller must undo the command.
   */
  charge(begin: number, budget: Pick<RequestBudget, 'begin'>): ResultCode | null {
    if (this.#state.count === begin) return null;
    const refusal = budget.begin(0, this.#state.changesSince(begin).length);
    if (refusal !== null) return refusal;
    const added = this.#added;
    const isOver = this.#limits.some(
      ({ isCounted, used, bytes: max }, i) =>
        isCounted && (added[i] as number) > 0 && used + (added[i] as number) > max,
    );
    if (isOver) return 'no-space';
    this.#commit();
    return null;
  }

  /** X2: frees the space of a record that is about to be deleted as expired. Returns the bytes that this has read. */
  free(itemKey: Uint8Array): number {
    const record = this.#state.getSync(itemKey) ?? null;
    this.count(itemKey, record, null);
    this.#commit();
    return record?.length ?? 0;
  }

  #commit(): void {
    for (const [i, limit] of this.#limits.entries()) limit.used += this.#added[i] as number;
    this.#hasChanged ||= this.#added.some((sum) => sum !== 0);
    this.discard();
  }

  #add(sums: number[], itemKey: Uint8Array, record: Uint8Array | null, sign: 1 | -1): void {
    if (record === null) return;
    const own = fromItemDbKey(itemKey);
    const size = chargeOf(this.#machine, own, record);
    if (size === null) return;
    const isBehind = this.#next !== null && compareBytes(own, this.#next) >= 0;
    for (const [i, { start, isCounted }] of this.#limits.entries())
      if ((isCounted || !isBehind) && startsWith(size.key, start))
        sums[i] = (sums[i] as number) + sign * size.bytes;
  }

  /** Q3: continues to count the existing records for new limits, up to `bytesMax`, and then stores the used space. */
  async end(bytesMax: number): Promise<void> {
    if (this.#next !== null) await this.#countOlder(this.#next, bytesMax);
    if (!this.#hasChanged) return;
    const prefixes = this.#limits.map(({ prefix, used, isCounted }) => ({
      prefix,
      used,
      isCounted,
    }));
    this.#state.put(
      SPACE_USAGE_KEY,
      SUMS.encode(this.#state.arena, { next: this.#next, prefixes }),
    );
  }

  async #countOlder(from: Uint8Array, bytesMax: number): Promise<void> {
    const max = COUNTED_ROWS + 2 * this.#state.count;
    const iterator = this.#state.iterator(itemDbKeyRange(from, null));
    const sums = this.#limits.map(() => 0);
    let last: Uint8Array | null = null;
    let left = max;
    let bytesLeft = bytesMax;
    this.#next = null;
    try {
      while (left > 0) {
        const rows = await iterator.nextv(left);
        if (rows.length === 0) break;
        for (const [key, record] of rows) {
          this.#add(sums, key, record, 1);
          last = key;
          bytesLeft -= key.length + record.length;
          left = bytesLeft > 0 ? left - 1 : 0;
          // Batch sizes may differ between nodes, and all nodes must count the same records.
          if (left === 0) break;
        }
      }
    } finally {
      await iterator.close();
    }
    const isDone = left > 0;
    // When the next log entry is executed, counting resumes just after the last counted key.
    this.#next = isDone || last === null ? null : singleKeyRange(fromItemDbKey(last)).end;
    for (const [i, limit] of this.#limits.entries())
      if (!limit.isCounted) {
        limit.used += sums[i] as number;
        limit.isCounted = isDone;
      }
    this.#hasChanged = true;
  }
}
