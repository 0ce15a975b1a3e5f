/**
 * C5, C9, X1: checks the values that clients read, against the history of each key. An answer names an entry, which must
 * be at least as new as any that was executed or acknowledged when the read began. It shows one state: within or after
 * that entry, or after a later one, because a traitor can copy a true result and lower its index.
 */
import { toHex, utf8 } from '../../../../src/base/bytes.ts';
import { limits } from '../../../../src/base/limits.ts';
import type { GetAnswer, Provenance } from '../../../../src/client/api.ts';
import { revisionIndex, revisionOrder } from '../../../../src/client/answers.ts';
import { InvariantViolation } from './checker.ts';
import type { KeyValueModelItem, KeyValueModel } from './model.ts';

export const WATCHED_KEYS: readonly string[] = ['told 0', 'told 1'];
export const BURST_PREFIX = 'burst ';
export const BURST_KEYS: readonly string[] = [0, 1, 2].map((number) => BURST_PREFIX + number);

/** A state: that after so many writes of an entry. Values expire before its first write. */
interface Position {
  readonly index: number;
  readonly writes: number;
}

interface Version extends Position {
  readonly cell: KeyValueModelItem | null;
}

type ShownValue = Pick<GetAnswer, 'value' | 'revision' | 'expiresAtMs'>;

/** Checks the result of one read. The caller must obtain this function when the read begins. */
export type ReadResultCheck = (answer: GetAnswer) => void;

export class ReadValueChecker {
  readonly name = 'linearizable';
  /** By the key in hex, oldest first. */
  readonly #versions = new Map<string, Version[]>();
  /**
   * Deferred checks of answers that name an entry that no honest node has executed yet (C7), keyed by that entry's
   * index.
   */
  readonly #waiting = new Map<number, (() => void)[]>();
  /** The latest time by which each node has answered a query. */
  readonly #queriedAtMs = new Map<string, number>();
  #highest = 0;
  #acknowledged = 0;
  #checked = 0;

  get tallies(): Readonly<Record<string, number>> {
    return { 'values shown': this.#checked };
  }

  /** Called after an honest node and the model have executed an entry. */
  executed(index: number, timestamp: number, { written }: KeyValueModel): void {
    this.#highest = index;
    for (const versions of this.#versions.values())
      if ((versions.at(-1)?.cell?.expiresAtMs ?? Infinity) <= timestamp)
        versions.push({ index, writes: 0, cell: null });
    for (const [at, [key, cell]] of written.entries()) {
      const versions = this.#versions.get(key) ?? [];
      this.#versions.set(key, versions);
      versions.push({ index, writes: at + 1, cell });
    }
    for (const check of this.#waiting.get(index) ?? []) check();
    this.#waiting.delete(index);
  }

  /** C7: later reads must include this answer's entry, even if no node has executed it yet. */
  acknowledged({ index }: Pick<Provenance, 'index'>): void {
    this.#acknowledged = Math.max(this.#acknowledged, Number(index));
  }

  /** A read in a transaction is always in the log, so its index is exact. */
  reads(key: string, kind: 'read' | 'transaction' = 'read'): ReadResultCheck {
    const check = this.readsTogether([key], kind);
    return (answer) => check(answer, [answer]);
  }

  /** The same for an answer that has a value for each of the keys. */
  readsTogether(
    keys: readonly string[],
    kind: 'read' | 'transaction' = 'read',
  ): (answer: Pick<Provenance, 'index'>, values: readonly ShownValue[]) => void {
    const least = Math.max(this.#highest, this.#acknowledged);
    return (answer, values) => {
      const index = Number(answer.index);
      const shown = values.map(textOf).join(' and ');
      const is = `a client reads ${keys.join(' and ')} = ${shown} after entry ${index}`;
      if (index < least)
        throw new InvariantViolation(
          this.name,
          `${is}, but entry ${least} had been executed or acknowledged before the read began`,
        );
      this.#checked++;
      this.acknowledged(answer);
      this.#when(index, () => {
        const histories = keys.map((key) => this.#versionsOf(utf8(key)));
        const changes = histories.flat();
        const later = kind === 'read' ? changes.filter((each) => each.index > index) : [];
        // A read cannot be part of an entry that existed before it began.
        const within =
          index > least
            ? [{ index, writes: 0 }, ...changes.filter((each) => each.index === index)]
            : [];
        const right = new Set(
          [...within, endOf(index), ...later.map((each) => endOf(each.index))].map((position) =>
            histories.map((versions) => textOfCell(cellAt(versions, position))).join(' and '),
          ),
        );
        if (!right.has(shown))
          throw new InvariantViolation(this.name, `${is}, and it was ${[...right].join(', or ')}`);
      });
    };
  }

  queriedAt(node: string, wallMs: number): void {
    this.#queriedAtMs.set(node, Math.max(wallMs, this.#queriedAtMs.get(node) ?? 0));
  }

  /** An honest node's local read shows the state at its applied index, except what has expired by its clock (X3). */
  readLocally(
    node: string,
    key: Uint8Array,
    applied: number,
    found: KeyValueModelItem | null,
  ): void {
    this.#when(applied, () => {
      const cell = cellAt(this.#versionsOf(key), endOf(applied));
      const hasExpired = (cell?.expiresAtMs ?? Infinity) <= (this.#queriedAtMs.get(node) ?? 0);
      if (found === null && hasExpired) return;
      const [shown, right] = [textOfCell(found), textOfCell(cell)];
      if (shown !== right)
        throw new InvariantViolation(
          'local reads',
          `${node} returns ${toHex(key)} = ${shown} at its applied index ${applied}, but it was ${right}`,
        );
    });
  }

  /** C7: only the next few entries can be answered before a node has executed them. */
  finished(): void {
    for (const index of this.#waiting.keys())
      if (index > this.#highest + limits.acceptAheadMax)
        throw new InvariantViolation(
          this.name,
          `a client has read entry ${index}, but the last one is ${this.#highest}`,
        );
  }

  /**
   * Whether this is the newest value of a key. X3: an expired value counts as deleted, even before an entry deletes it.
   */
  isNewest(key: string, answer: GetAnswer, nowMs: number): boolean {
    const cell = this.#versionsOf(utf8(key)).at(-1)?.cell ?? null;
    const hasExpired = (cell?.expiresAtMs ?? Infinity) <= nowMs;
    return textOf(answer) === textOfCell(hasExpired ? null : cell);
  }

  #versionsOf(key: Uint8Array): readonly Version[] {
    return this.#versions.get(toHex(key)) ?? [];
  }

  #when(index: number, check: () => void): void {
    if (index <= this.#highest) return check();
    this.#waiting.set(index, [...(this.#waiting.get(index) ?? []), check]);
  }
}

function endOf(index: number): Position {
  return { index, writes: Infinity };
}

function cellAt(
  versions: readonly Version[],
  { index, writes }: Position,
): KeyValueModelItem | null {
  const version = versions.findLast(
    (each) => each.index < index || (each.index === index && each.writes <= writes),
  );
  return version?.cell ?? null;
}

function textOfCell(cell: KeyValueModelItem | null): string {
  if (cell === null) return 'nothing';
  const { value, revision, expiresAtMs } = cell;
  const shown = typeof value === 'bigint' ? value : toHex(value);
  return `${shown} of ${revision.index}.${revision.order} until ${expiresAtMs}`;
}

function textOf({ value, revision: of, expiresAtMs }: ShownValue): string {
  const revision = { index: Number(revisionIndex(of)), order: revisionOrder(of) };
  return textOfCell(value === null ? null : { value, revision, expiresAtMs });
}
