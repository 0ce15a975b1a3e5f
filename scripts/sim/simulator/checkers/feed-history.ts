/**
 * C18, C19: the true changes of some keys, entry by entry, and whether what a feed, a watch or a scan has shown agrees
 * with them. The simulator and the attack lab both use it. Each check returns a sentence about the fault, or null.
 */
import { fromHex, fromUtf8, toHex } from '../../../../src/base/bytes.ts';
import { revisionIndex, revisionOrder } from '../../../../src/client/answers.ts';
import type { Item, KeyChange } from '../../../../src/client/api.ts';
import type { KeyValueModel, KeyValueModelItem } from './model.ts';

interface TrueChange {
  readonly index: number;
  readonly type: KeyChange['type'];
  /** In hexadecimal. */
  readonly key: string;
  readonly cell: KeyValueModelItem | null;
}

type State = Map<string, KeyValueModelItem>;

/** The items that a watch or a whole scan has shown. */
export interface ShownState {
  readonly items: readonly Item[];
  readonly index: number;
  /** False for a single page, which may show a state within the entry `index`, or a later one (C5). */
  readonly isExact: boolean;
  /** A scan may lack the values that have expired by this time. */
  readonly expiredMs?: number;
}

export class FeedHistory {
  readonly #prefix: string;
  readonly #changes: TrueChange[] = [];
  readonly #newest: State = new Map();

  /** Covers the keys with this prefix, and so must all checked reads. */
  constructor(prefix: Uint8Array) {
    this.#prefix = toHex(prefix);
  }

  /** The index of the last change; 0 for none. */
  get lastIndex(): number {
    return this.#changes.at(-1)?.index ?? 0;
  }

  /** The earliest time at which a present value expires. */
  get nextExpiryMs(): number {
    return Math.min(...[...this.#newest.values()].map((cell) => cell.expiresAtMs ?? Infinity));
  }

  /** X2: an entry first deletes what has expired, by time and then by key. It must have fewer than a sweep's limit. */
  add(index: number, timestamp: number, written: KeyValueModel['written']): void {
    const expired = [...this.#newest]
      .map(([key, { expiresAtMs = Infinity }]) => ({ key, expiresAtMs }))
      .filter(({ expiresAtMs }) => expiresAtMs <= timestamp)
      .sort((a, b) => a.expiresAtMs - b.expiresAtMs || (a.key < b.key ? -1 : 1));
    for (const { key } of expired) this.#record({ index, type: 'expire', key, cell: null });
    for (const [key, cell] of written)
      if (key.startsWith(this.#prefix) && (cell !== null || this.#newest.has(key)))
        this.#record({ index, type: cell === null ? 'delete' : 'put', key, cell });
  }

  #record(change: TrueChange): void {
    this.#changes.push(change);
    applyChange(this.#newest, change);
  }

  /** A batch has exactly the changes of the entries above `after`, up to `index`, in their order. */
  checkBatch(after: number, index: number, changes: readonly KeyChange[]): string | null {
    if (index < after) return `a feed goes back from entry ${after} to ${index}`;
    const shown = changes.map(
      (change) =>
        `${change.type} ${describe(toHex(change.key), 'value' in change ? cellOf(change) : null)}`,
    );
    const right = this.#changes
      .filter((change) => change.index > after && change.index <= index)
      .map(({ type, key, cell }) => `${type} ${describe(key, cell)}`);
    if (shown.join() === right.join()) return null;
    return `a feed shows [${shown.join(', ')}] for the entries ${after + 1} to ${index}, which have [${right.join(', ')}]`;
  }

  checkState({ items, index, isExact, expiredMs = -Infinity }: ShownState): string | null {
    const shown = items.map((item) => describe(toHex(item.key), cellOf(item))).join(', ');
    const keys = new Set(items.map(({ key }) => toHex(key)));
    const state: State = new Map();
    const describeState = (): string =>
      [...state]
        .filter(([key, { expiresAtMs = Infinity }]) => keys.has(key) || expiresAtMs > expiredMs)
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([key, cell]) => describe(key, cell))
        .join(', ');
    for (const [at, change] of this.#changes.entries()) {
      if (isExact && change.index > index) break;
      const beginsLaterEntry =
        change.index > index && change.index !== this.#changes[at - 1]?.index;
      const mayBeShown = !isExact && (change.index === index || beginsLaterEntry);
      if (mayBeShown && describeState() === shown) return null;
      applyChange(state, change);
    }
    if (describeState() === shown) return null;
    const right = isExact ? `was [${describeState()}]` : 'never was so from then on';
    return `shows [${shown}] after entry ${index}, but the range ${right}`;
  }
}

function applyChange(state: State, { key, cell }: TrueChange): void {
  if (cell === null) state.delete(key);
  else state.set(key, cell);
}

function cellOf({ value, revision, expiresAtMs }: Item): KeyValueModelItem {
  const [index, order] = [Number(revisionIndex(revision)), revisionOrder(revision)];
  return { value, revision: { index, order }, expiresAtMs };
}

function describe(key: string, cell: KeyValueModelItem | null): string {
  const name = fromUtf8(fromHex(key) as Uint8Array) ?? key;
  if (cell === null) return name;
  const { value, revision, expiresAtMs } = cell;
  const text = typeof value === 'bigint' ? `${value}n` : (fromUtf8(value) ?? toHex(value));
  const expiry = expiresAtMs === undefined ? '' : ` until ${expiresAtMs}`;
  return `${name} = ${text} of ${revision.index}.${revision.order}${expiry}`;
}
