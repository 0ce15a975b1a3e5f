/**
 * Checks that clients get the results of executing their requests one after another in log order (C2, C3). A reference
 * model executes the log to compute the expected results. The log order must also agree with real time: a request that
 * was sent after another was answered must come later in the log.
 */
import { equalBytes, fromUtf8, toHex } from '../../../../src/base/bytes.ts';
import { limits } from '../../../../src/base/limits.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { ClientReply } from '../../../../src/consensus/model/message.ts';
import { decodeCommand } from '../../../../src/key-value/command.ts';
import { decodeResult, encodeResult } from '../../../../src/key-value/result.ts';
import { isCustomMachineCommand } from '../combined-machine.ts';
import { encodeError } from '../../../../src/machine/error-result.ts';
import type { EntryToExecute, RequestOutcome } from '../../../../src/machine/machine.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';
import { FeedChecker } from './feeds.ts';
import { KeyValueModel } from './model.ts';
import { ReadValueChecker } from './read-values.ts';

/** The result of a request: the correct one, or the one that a client received. */
interface RequestResult {
  readonly index: number;
  readonly results: readonly Uint8Array[];
}

/** A signed request. `moment` is a logical clock that counts all requests and answers. */
interface SignedRequest {
  readonly name: string;
  readonly moment: number;
  answer: (RequestResult & { readonly moment: number }) | null;
}

export class LinearizabilityChecker implements InvariantChecker {
  readonly name = 'linearizable';
  readonly #model = new KeyValueModel();
  readonly shown: ReadValueChecker = new ReadValueChecker();
  readonly feeds: FeedChecker = new FeedChecker();
  /** The executed requests by their digests, in the order of the log. */
  readonly #executed = new Map<string, RequestResult>();
  readonly #asked = new Map<string, SignedRequest>();
  /** The digests of the requests that any client has sent. */
  readonly #sent = new Set<string>();
  /**
   * A7: whether a command may fail because a budget is used up. The model has no budgets, so it then checks only that
   * the command had no effect.
   */
  allowsBudgetErrors = false;
  #highest = 0;
  #moments = 0;

  /**
   * Called when a client has signed a request. `name` identifies the request in error messages. If a faulty client signs
   * the same request again, only the first call is recorded.
   */
  asked(digest: string, name: string): void {
    if (this.#asked.has(digest)) return;
    this.#asked.set(digest, { name, moment: this.#moments++, answer: null });
  }

  /** Called for each request that leaves a client, also one whose answer this checker does not get. */
  sent(digest: string): void {
    this.#sent.add(digest);
  }

  /** Called when a client accepts an answer. */
  answered(digest: string, answer: RequestResult): void {
    const asked = this.#asked.get(digest) as SignedRequest;
    asked.answer = { ...answer, moment: this.#moments++ };
  }

  /**
   * Runs the model when the first honest node executes an entry. `EqualStateChecker` compares the other nodes with that
   * one.
   */
  executed(node: NodeId, entry: EntryToExecute, outcomes: readonly RequestOutcome[]): void {
    const { index, forgotten, timestamp } = entry;
    if (index <= this.#highest) return;
    this.#highest = index;
    const isRefused = (request: number, position: number): boolean =>
      this.allowsBudgetErrors && isBudgetError(outcomes[request]?.results?.[position]);
    const requests = entry.requests.map((request, i) => ({
      ...request,
      commands: request.commands.map((bytes, position) => {
        if (isRefused(i, position)) return null;
        const command = decodeCommand(bytes);
        return command.ok ? command.value : null;
      }),
    }));
    const all = this.#model.applyEntry(requests, forgotten, index, timestamp);
    for (const [i, right] of all.entries()) {
      const { digest, index: at, results } = outcomes[i] as RequestOutcome;
      if (!this.#asked.has(digest) && !this.#sent.has(digest))
        throw new InvariantViolation(
          'sent requests',
          `${node} executes a request in entry ${index} that no client has sent: ${textOfValue(requests[i]?.commands)}`,
        );
      const name = this.#asked.get(digest)?.name ?? 'a request of the client library';
      if (at !== right.index)
        throw new InvariantViolation(
          'exactly once',
          `${node} executes ${name} in entry ${at} instead of entry ${right.index}`,
        );
      // The model only knows the key-value service, and no budgets.
      const isForeign = (position: number): boolean =>
        isRefused(i, position) ||
        isCustomMachineCommand(entry.requests[i]?.commands[position] ?? new Uint8Array());
      const made = {
        index,
        results: right.results.map(
          (result, position) =>
            (right.index > 0 && isForeign(position) ? results?.[position] : undefined) ??
            encodeResult(result),
        ),
      };
      if (results !== null && !isSame({ index, results }, made))
        throw new InvariantViolation(
          this.name,
          `${node}: ${name} gives ${textOf(results, made.results)}`,
        );
      if (at === index) this.#executed.set(digest, made);
    }
    this.shown.executed(index, timestamp, this.#model);
    this.feeds.executed(index, timestamp, this.#model.written);
  }

  get tallies(): Readonly<Record<string, number>> {
    return { ...this.shown.tallies, ...this.feeds.tallies };
  }

  /**
   * Checks an honest node's reply to a client. Replies with index 0 are skipped, because their request was not
   * executed.
   */
  replied(node: NodeId, { signed: { statement }, results }: ClientReply): void {
    const { index, requestDigest, client, first } = statement;
    if (index === 0) return;
    const made = this.#executed.get(requestDigest);
    const is = `${node} says that request ${first} of ${client.slice(0, 8)} was executed`;
    if (!this.#asked.has(requestDigest))
      throw new InvariantViolation('sessions', `${is}, which nobody signed`);
    if (made === undefined || !isSame(made, { index, results }))
      throw new InvariantViolation(
        'sessions',
        `${is} in entry ${index}, but the model executed it in ${entryName(made)}: ${textOf(results, made?.results)}`,
      );
  }

  finished(): void {
    this.shown.finished();
    this.feeds.finished();
    this.checkOrder();
    // C7: a client may learn that an entry is committed before any node does. Allow that for at most `acceptAheadMax`
    // entries above the last executed one.
    for (const digest of this.#asked.keys())
      this.checkAnswer(digest, this.#highest + limits.acceptAheadMax);
  }

  /** The correct result of a request; undefined if no honest node has executed it. */
  executionOf(digest: string): RequestResult | undefined {
    return this.#executed.get(digest);
  }

  /** Checks that the order of the log agrees with real time. */
  checkOrder(): void {
    let latest: SignedRequest | undefined;
    for (const digest of this.#executed.keys()) {
      const asked = this.#asked.get(digest);
      if (asked === undefined) continue;
      if (latest !== undefined && (asked.answer?.moment ?? Infinity) < latest.moment)
        throw new InvariantViolation(
          this.name,
          `${latest.name} was sent after ${asked.name} was answered, but comes earlier in the log`,
        );
      if (latest === undefined || asked.moment > latest.moment) latest = asked;
    }
  }

  /** Checks the answer that a client has accepted. It may name an entry up to `pendingMax` that is not executed yet. */
  checkAnswer(digest: string, pendingMax: number): void {
    const { name, answer } = this.#asked.get(digest) as SignedRequest;
    if (answer === null) return;
    const made = this.#executed.get(digest);
    const isPending = answer.index > this.#highest && answer.index <= pendingMax;
    if (made === undefined ? isPending : isSame(made, answer)) return;
    const problem = `${name} was answered with entry ${answer.index}, but was executed in ${entryName(made)}`;
    throw new InvariantViolation(this.name, `${problem}: ${textOf(answer.results, made?.results)}`);
  }
}

const BUDGET_ERRORS: readonly Uint8Array[] = [encodeError('busy'), encodeError('result-too-large')];

function isBudgetError(result: Uint8Array | undefined): boolean {
  return result !== undefined && BUDGET_ERRORS.some((error) => equalBytes(error, result));
}

function isSame(a: RequestResult, b: RequestResult): boolean {
  return (
    a.index === b.index &&
    a.results.length === b.results.length &&
    a.results.every((result, i) => equalBytes(result, b.results[i] as Uint8Array))
  );
}

function textOf(results: readonly Uint8Array[], right: readonly Uint8Array[] = []): string {
  const [is, expected] = [results, right].map((all) => all.map(textOfResult).join(', '));
  return `${is}, not ${expected || 'anything'}`;
}

function textOfResult(bytes: Uint8Array): string {
  const decoded = decodeResult(bytes);
  return textOfValue(decoded.ok ? decoded.value : decoded.reason);
}

function textOfValue(shown: unknown): string {
  return JSON.stringify(shown, (_, value: unknown) => {
    if (value instanceof Uint8Array) return fromUtf8(value) ?? toHex(value);
    return typeof value === 'bigint' ? String(value) : value;
  });
}

function entryName(execution: { index: number } | undefined): string {
  return execution === undefined ? 'no entry' : `entry ${execution.index}`;
}
