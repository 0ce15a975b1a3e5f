/** The answers of single nodes, up to f of which may be false, and what f+1 of them have in common. */
import { equalBytes } from '../../base/bytes.ts';
import { Writer } from '../../base/writer.ts';
import type { Said } from '../../client/reads/polls.ts';
import { agreeingAnswers } from '../../client/reads/voter-answers.ts';
import {
  decodeAnswer,
  decodeState,
  writtenAnswer,
  type Answer,
  type State,
} from '../machine/query.ts';

export type AnswerOf<T extends Answer['type']> = Extract<Answer, { readonly type: T }>;

export class Claim implements State {
  readonly applied: number;
  readonly bytes: Uint8Array;
  readonly revision: number;
  readonly compacted: number;
  readonly swept: number;
  #answer: Answer | null | undefined;

  constructor(applied: number, bytes: Uint8Array, { revision, compacted, swept }: State) {
    this.applied = applied;
    this.bytes = bytes;
    this.revision = revision;
    this.compacted = compacted;
    this.swept = swept;
  }

  /** Decoded lazily, because an answer may be a megabyte long; null if it is malformed. */
  get answer(): Answer | null {
    if (this.#answer === undefined) {
      const decoded = decodeAnswer(this.bytes);
      this.#answer = decoded.ok ? decoded.value : null;
    }
    return this.#answer;
  }
}

export function claimsIn(said: readonly Said[]): readonly Claim[] {
  return said.flatMap(({ applied, result }) => {
    const state = result.type === 'answer' ? decodeState(result.bytes) : null;
    if (result.type !== 'answer' || state?.ok !== true) return [];
    return [new Claim(applied, result.bytes, state.value)];
  });
}

export type Refusal = Exclude<Said['result'], { readonly type: 'answer' }>;

/** A refusal that f+1 nodes gave; null if there is none. Refusals with the code `except` do not count. */
export function refusalIn(
  said: readonly Said[],
  faults: number,
  except: string | null,
): Refusal | null {
  const refusals = said.flatMap(({ result }) =>
    result.type === 'answer' || result.code === except ? [] : [result],
  );
  return (
    agreeingAnswers(refusals, faults, (a, b) => a.type === b.type && a.code === b.code)[0] ?? null
  );
}

/** The highest number that f+1 nodes claim to have reached, so that an honest one has. 0 if there are fewer. */
export function reachedIn(claimed: readonly number[], faults: number): number {
  return claimed.toSorted((a, b) => b - a)[faults] ?? 0;
}

/**
 * The longest prefix that f+1 answers share. `truncate` shortens one answer to one of the `ends`, and returns null if
 * the answer does not reach that far.
 */
export function sharedIn<A extends Answer, End>(
  answers: readonly A[],
  faults: number,
  ends: readonly End[],
  cut: (answer: A, end: End) => A | null,
): A | null {
  for (const end of ends) {
    const cuts = answers.flatMap((answer) => {
      const one = cut(answer, end);
      return one === null ? [] : [{ one, bytes: Writer.written(writtenAnswer(one)) }];
    });
    const [same] = agreeingAnswers(cuts, faults, (a, b) => equalBytes(a.bytes, b.bytes));
    if (same !== undefined) return same.one;
  }
  return null;
}
