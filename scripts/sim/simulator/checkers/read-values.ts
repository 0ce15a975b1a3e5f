/**
 * C5, C9, X1: checks the values that the client library returns for the keys below. Each result names an
 * entry, and must have the key's value after that entry. The entry must be at least as new as any that an honest node
 * had executed when the read began. This rules out overwritten and expired values.
 */
import { toHex, utf8 } from '../../../../src/base/bytes.ts';
import type { GetAnswer } from '../../../../src/client/api.ts';
import { revisionIndex, revisionOrder } from '../../../../src/client/answers.ts';
import { InvariantViolation } from './checker.ts';
import type { KeyValueModelItem, KeyValueModel } from './model.ts';

export const WATCHED_KEYS: readonly string[] = ['told 0', 'told 1'];
export const BURST_PREFIX = 'burst ';
export const BURST_KEYS: readonly string[] = [0, 1, 2].map((number) => BURST_PREFIX + number);

interface Version {
  /** The entry that changed the key. */
  readonly index: number;
  /** The key's values before, between and after the commands of the entry. */
  readonly cells: readonly (KeyValueModelItem | null)[];
}

/** Checks the result of one read. The caller must obtain this function when the read begins. */
export type ReadResultCheck = (answer: GetAnswer) => void;

export class ReadValueChecker {
  readonly name = 'linearizable';
  readonly #versions = new Map<string, Version[]>(
    [...WATCHED_KEYS, ...BURST_KEYS].map((key) => [key, [{ index: 0, cells: [null] }]]),
  );
  /**
   * Deferred checks of answers that name an entry that no honest node has executed yet (C7), keyed by that entry's
   * index.
   */
  readonly #waiting = new Map<number, (() => void)[]>();
  #highest = 0;
  #checked = 0;

  get tallies(): Readonly<Record<string, number>> {
    return { 'values shown': this.#checked };
  }

  /** Called after an honest node and the model have executed an entry. */
  executed(index: number, timestamp: number, { written }: KeyValueModel): void {
    this.#highest = index;
    for (const [key, versions] of this.#versions) {
      const last = versions.at(-1)?.cells.at(-1) ?? null;
      const hasExpired = (last?.expiresAtMs ?? Infinity) <= timestamp;
      const made = written.filter(([at]) => at === toHex(utf8(key))).map(([, cell]) => cell);
      if (hasExpired || made.length > 0)
        versions.push({ index, cells: [hasExpired ? null : last, ...made] });
    }
    for (const check of this.#waiting.get(index) ?? []) check();
    this.#waiting.delete(index);
  }

  reads(key: string): ReadResultCheck {
    const least = this.#highest;
    return (answer) => {
      const index = Number(answer.index);
      const shown = textOf(answer);
      const is = `a client reads ${key} = ${shown} after entry ${index}`;
      if (index < least)
        throw new InvariantViolation(
          this.name,
          `${is}, but entry ${least} had been executed before the read began`,
        );
      this.#checked++;
      this.#when(index, () => {
        const version = this.#versions.get(key)?.findLast((each) => each.index <= index);
        const { cells } = version as Version;
        // A read that went through the log may see the value between two commands of its entry.
        const right = (version?.index === index ? cells : cells.slice(-1)).map(textOfCell);
        if (!right.includes(shown))
          throw new InvariantViolation(this.name, `${is}, and it was ${right.join(', then ')}`);
      });
    };
  }

  /**
   * Whether this is the newest value of a key. X3: an expired value counts as deleted, even before an entry deletes it.
   */
  isNewest(key: string, answer: GetAnswer, nowMs: number): boolean {
    const cell = this.#versions.get(key)?.at(-1)?.cells.at(-1) ?? null;
    const hasExpired = (cell?.expiresAtMs ?? Infinity) <= nowMs;
    return textOf(answer) === textOfCell(hasExpired ? null : cell);
  }

  #when(index: number, check: () => void): void {
    if (index <= this.#highest) return check();
    this.#waiting.set(index, [...(this.#waiting.get(index) ?? []), check]);
  }
}

function textOfCell(cell: KeyValueModelItem | null): string {
  if (cell === null) return 'nothing';
  const { value, revision, expiresAtMs } = cell;
  const shown = typeof value === 'bigint' ? value : toHex(value);
  return `${shown} of ${revision.index}.${revision.order} until ${expiresAtMs}`;
}

function textOf({ value, revision: of, expiresAtMs }: GetAnswer): string {
  const revision = { index: Number(revisionIndex(of)), order: revisionOrder(of) };
  return textOfCell(value === null ? null : { value, revision, expiresAtMs });
}
