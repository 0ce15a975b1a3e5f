/** Calls of the key-value service for keys whose values are sealed. */
import { toHex } from '../../base/bytes.ts';
import type * as Machine from '../../key-value/command.ts';
import { holds, type Stored } from '../../key-value/transaction.ts';
import type { Value } from '../../key-value/value.ts';
import { revisionIndex, revisionOrder, type Answers } from '../answers.ts';
import type { GetAnswer, Provenance, ReceiptOptions } from '../api.ts';
import type { Deadlines, GiveUp } from '../deadlines.ts';
import { refusedHere, TangaroaError } from '../errors.ts';
import { failed } from '../explain.ts';
import { printable, unreadable } from '../readable.ts';
import { orNotSealed } from '../refusals.ts';
import { openAnswer, openValue } from './opened.ts';
import { MissingKeyError } from './seal-error.ts';
import type { Sealer } from './sealer.ts';

export interface SealedCallsDeps {
  readonly sealer: Sealer | null;
  readonly deadlines: Deadlines;
  readonly order: <C extends Machine.Command>(
    command: C,
    options?: ReceiptOptions,
  ) => Promise<Answers[C['type']]>;
  /** A linearizable read of the stored value. */
  readonly get: (key: Uint8Array, options?: ReceiptOptions) => Promise<GetAnswer>;
}

const NO_COUNTER =
  'the values of this key are sealed, and nodes cannot add to what they cannot read: keep counters under another prefix, or store the number as text';

/** @throws TangaroaError for a counter, and if a key file cannot be used */
function sealed(sealer: Sealer, key: Uint8Array, value: Value): Value {
  if (!sealer.covers(key)) return value;
  if (typeof value !== 'bigint') return orNotSealed(() => sealer.seal(key, value));
  const fault = sealer.faultFor(key);
  throw fault === undefined
    ? refusedHere('invalid-argument', NO_COUNTER)
    : refusedHere('not-sealed', fault);
}

function sealedIn<O extends Machine.Operation>(sealer: Sealer, operation: O): O {
  if (operation.type === 'put')
    return { ...operation, value: sealed(sealer, operation.key, operation.value) };
  // Throws if the key is sealed, because nodes cannot increment a sealed value.
  if (operation.type === 'increment') sealed(sealer, operation.key, operation.by);
  return operation;
}

/**
 * Converts the answer of `work`, or the answer inside its error if only the receipt is missing. If `convert` returns
 * null, the operation had no effect, so it needs no receipt and the error is dropped.
 */
async function answeredBy<A extends Provenance, B extends Provenance | null>(
  work: Promise<A>,
  convert: (answer: A) => B,
): Promise<B> {
  try {
    return convert(await work);
  } catch (error) {
    if (!(error instanceof TangaroaError) || error.answer === null) throw error;
    const answer = convert(error.answer as A);
    if (answer === null) return answer;
    throw new TangaroaError(error.code, error.message, { ...error, cause: error.cause, answer });
  }
}

export class SealedCalls {
  readonly #deps: SealedCallsDeps;
  /** For each compared key, a promise that settles when the last queued retry of a conflicting transaction ends. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(deps: SealedCallsDeps) {
    this.#deps = deps;
  }

  /** Opens the values in the answer to a watch. A missing key does not end the watch, because it may arrive. */
  open<C extends Machine.Get | Machine.Scan>(
    query: C,
    answer: Answers[C['type']],
  ): Answers[C['type']] {
    const { sealer } = this.#deps;
    try {
      return sealer === null ? answer : openAnswer(sealer, query, answer);
    } catch (error) {
      if (!(error instanceof TangaroaError && error.cause instanceof MissingKeyError)) throw error;
      return unreadable({ ...(answer as GetAnswer) }, error) as Answers[C['type']];
    }
  }

  /** Opens the values in the answer to a read. @throws TangaroaError `sealed` if its only value cannot be opened */
  async read<C extends Machine.Get | Machine.Scan>(
    query: C,
    answer: Promise<Answers[C['type']]>,
  ): Promise<Answers[C['type']]> {
    const { sealer } = this.#deps;
    if (sealer === null) return answer;
    return answeredBy(answer, (one) => openAnswer(sealer, query, one));
  }

  async order<C extends Machine.Operation>(
    operation: C,
    options?: ReceiptOptions,
  ): Promise<Answers[C['type']]> {
    const { sealer, order } = this.#deps;
    return order(sealer === null ? operation : sealedIn(sealer, operation), options);
  }

  /**
   * The nodes cannot compare sealed values. So this client compares them, and the transaction takes effect only if the
   * compared keys have not changed since.
   */
  async transaction(
    asked: Machine.Transaction,
    options?: ReceiptOptions,
  ): Promise<Answers['transaction']> {
    const { sealer, order } = this.#deps;
    if (sealer === null) return order(asked, options);
    const given = {
      ...asked,
      then: asked.then.map((each) => sealedIn(sealer, each)),
      else: asked.else.map((each) => sealedIn(sealer, each)),
    };
    const hidden = asked.compares.find(({ type, key }) => type === 'value' && sealer.covers(key));
    if (hidden === undefined)
      return answeredBy(order(given, options), (answer) => openAnswer(sealer, given, answer));
    const inTime = this.#deps.deadlines.within(options);
    const attempt = async (): Promise<Answers['transaction'] | null> => {
      const { succeeded, guards } = await this.#judge(sealer, asked.compares, inTime());
      const then = succeeded ? given.then : given.else;
      const guarded = { ...given, compares: guards, then, else: [] };
      return answeredBy(order(guarded, inTime()), (answer) =>
        answer.succeeded ? printable({ ...openAnswer(sealer, guarded, answer), succeeded }) : null,
      );
    };
    const repeat = async (): Promise<Answers['transaction']> => {
      while (inTime().timeoutMs > 1) {
        const done = await attempt();
        if (done !== null) return done;
      }
      throw keptChanging();
    };
    return (await attempt()) ?? this.#inTurn(toHex(hidden.key), inTime(), repeat);
  }

  /** Serializes this client's retries on a key, because only one of several concurrent transactions can succeed. */
  async #inTurn<T>(name: string, options: ReceiptOptions, work: () => Promise<T>): Promise<T> {
    const before = this.#turns.get(name);
    const done = new Promise<void>((resolve, reject) => {
      const caller = this.#deps.deadlines.begin(options, { resolve, reject, leave: keptChanging });
      void Promise.resolve(before).then(() => caller.resolve());
    }).then(work);
    const end = Promise.allSettled([before, done]).then(() => {
      if (this.#turns.get(name) === end) this.#turns.delete(name);
    });
    this.#turns.set(name, end);
    return done;
  }

  /** Evaluates the comparisons locally. Also returns guards that hold as long as none of the compared keys changes. */
  async #judge(
    sealer: Sealer,
    compares: readonly Machine.Compare[],
    options?: ReceiptOptions,
  ): Promise<{ readonly succeeded: boolean; readonly guards: readonly Machine.Compare[] }> {
    const keys = new Map(compares.map(({ key }) => [toHex(key), key]));
    const found = new Map<string, Stored | null>();
    const guards = await Promise.all(
      [...keys].map(async ([name, key]): Promise<Machine.Compare> => {
        const { value, revision: of } = await this.#deps.get(key, { ...options, receipt: false });
        const revision = { index: Number(revisionIndex(of)), order: revisionOrder(of) };
        const isCompared = compares.some(
          (each) => each.type === 'value' && toHex(each.key) === name,
        );
        const stored = value !== null && isCompared ? openValue(sealer, key, value) : value;
        found.set(name, stored === null ? null : { value: stored, revision });
        return { type: 'revision', key, relation: 'equal', revision };
      }),
    );
    const succeeded = compares.every((each) => holds(each, found.get(toHex(each.key)) ?? null));
    return { succeeded, guards };
  }
}

function keptChanging(why?: GiveUp): TangaroaError {
  if (why?.type === 'aborted')
    return failed('aborted', 'aborted', { retryable: true, cause: why.reason });
  const busy = 'others kept changing the compared keys, whose values are sealed';
  return failed('overloaded', busy, { retryable: true });
}
