/**
 * C5, C8: polls are queries to all voters. Each voter may answer from a different state, so the caller decides what the
 * answers prove together. Waiting polls are batched into one round. A round belongs to one epoch, and restarts in the
 * next.
 */
import { toHex } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { ReadReply } from '../../consensus/model/message.ts';
import { quorumSize } from '../../consensus/model/quorum.ts';
import { encodeFramed, type FramedResult } from '../../machine/frame.ts';
import { decodeHostResult } from '../../machine/host-query.ts';
import { readResult } from '../answers.ts';
import type { Answer } from '../api.ts';
import type { AbortSignalLike, CallOptions, ClientDeps, ClientOptions } from '../ports.ts';
import type { Link } from '../connection/link.ts';
import type { Pipeline } from '../writes/pipeline.ts';
import { Question } from './poll-round.ts';
import type { Heard, Inquiry, QuestionOptions, Waiting } from './poll-round.ts';
import { Queue } from '../writes/queue.ts';
import type { SharedDeps } from '../shared-deps.ts';
import { isOfVoter, VoterAnswers } from './voter-answers.ts';

/** The most rounds in flight. Further polls wait for the next round. */
const QUESTIONS_MAX = 4;
const SHARE_MAX: number = limits.commandsPerRequestMax;
/**
 * How long the client waits for voters to agree before it sends the query through the log, and how often it asks them.
 */
export const PATIENCE_MS = 500;
const ROUNDS_MAX = 8;
/** How long the client waits for a future entry. This is longer than a node keeps the request. */
const LONG_PATIENCE_MS = 15_000;

/** A signed answer of a voter. */
export interface Said {
  /** The index of the last entry in the state that the answer describes. */
  readonly applied: number;
  readonly result: FramedResult;
}

export interface Poll<T> extends Pick<Inquiry<T>, 'since'> {
  /** A query for a custom state machine. */
  readonly query: Uint8Array;
  /** Whether the log may not have reached the entry `since` yet. Such a poll gets a round of its own. */
  readonly isPatient?: boolean;
  /** Returns what the answers of different voters prove together, or null. Up to `faults` of them may be false. */
  readonly judge: (said: readonly Said[], faults: number) => T | null;
}

export interface PollsDeps extends Omit<SharedDeps, 'random' | 'digest'> {
  readonly onCounted: ClientDeps['onCounted'];
  readonly pipeline: Pick<Pipeline, 'isSettled' | 'send'>;
  /** Requests frequent calls of `tick` while polls wait. */
  readonly hurry: () => void;
}

export class Polls {
  readonly #deps: PollsDeps;
  readonly #waiting: Queue<Waiting>;
  /** The rounds in flight, by nonce. */
  readonly #questions = new Map<string, Question>();
  /** Links to nodes of earlier releases, which cannot wait for an entry. */
  readonly #hasty = new WeakSet<Link>();
  /** The most polls in the next round. It shrinks to the number that fit into an answer, and doubles when all fit. */
  #share = SHARE_MAX;
  #isFlushDue = false;
  #isClosed = false;

  constructor(options: ClientOptions, deps: PollsDeps) {
    this.#deps = deps;
    this.#waiting = new Queue(options);
  }

  /** The number of polls without an answer. */
  get size(): number {
    let size = this.#waiting.size;
    for (const { open } of this.#questions.values()) size += open.size;
    return size;
  }

  /** Whether a poll needs frequent ticks. */
  get isUrgent(): boolean {
    const questions = [...this.#questions.values()];
    const isUrgent = ({ options, againMs }: Question): boolean =>
      !options.isPatient || againMs < Infinity;
    return this.#waiting.size > 0 || questions.some(isUrgent);
  }

  /**
   * Returns null if the voters do not agree in time, or cannot be asked. The caller may then send the query through the
   * log, by `ordered`.
   */
  ask<T>({ query, since, isPatient = false, judge }: Poll<T>): Promise<T | null> {
    // C6: an abandoned write may still be applied, unless a read is ordered after it.
    if (since === null && !this.#deps.pipeline.isSettled) return Promise.resolve(null);
    const bytes = encodeFramed('query', query);
    const judgeAll: Inquiry<T>['judge'] = (heard, faults) => judge(heard.flatMap(saidIn), faults);
    return this.inquire({ type: 'query', bytes, since, judge: judgeAll }, { isPatient });
  }

  /** Like `ask`, for a query of any kind. Also returns null when `signal` fires. */
  inquire<T>(
    { type, bytes, since, judge }: Inquiry<T>,
    options: { readonly isPatient?: boolean; readonly signal?: AbortSignalLike | undefined } = {},
  ): Promise<T | null> {
    const { identity, hurry, deadlines } = this.#deps;
    const { isPatient = false, signal } = options;
    if (this.#isClosed || !identity.trust.verifies) return Promise.resolve(null);
    return new Promise((answer) => {
      if (!isPatient) this.#waiting.checkRoom(bytes.length);
      const stopListening = signal && deadlines.signals.onAbort(signal, () => this.#leave(poll));
      const resolve = (found: unknown): void => {
        stopListening?.();
        answer(found as T | null);
      };
      // A spread would take half of the time of a read.
      const poll: Waiting = { type, bytes, since, judge, resolve };
      if (isPatient) return this.#begin([poll], true);
      this.#waiting.add(poll);
      hurry();
      this.#flushSoon();
    });
  }

  #leave(poll: Waiting): void {
    this.#waiting.delete(poll);
    for (const question of this.#questions.values())
      if (question.open.delete(poll) && question.open.size === 0) this.#end(question);
    poll.resolve(null);
  }

  /** Sends the query through the log. Returns the result that all nodes compute at its index. */
  ordered(query: Uint8Array, options?: CallOptions): Promise<Answer> {
    return this.#deps.pipeline.send('query', encodeFramed('query', query), options);
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#deps.clock.defer(() => {
      this.#isFlushDue = false;
      while (this.#waiting.size > 0 && this.#inFlight < QUESTIONS_MAX)
        this.#begin(this.#waiting.take(this.#share, Infinity), false);
    });
  }

  get #inFlight(): number {
    return [...this.#questions.values()].filter(({ options }) => !options.isPatient).length;
  }

  #begin(
    polls: readonly Waiting[],
    isPatient: boolean,
    endMs: number = this.#deps.clock.monotonicMs() + (isPatient ? LONG_PATIENCE_MS : PATIENCE_MS),
  ): void {
    const answers = new VoterAnswers(this.#deps.identity.configuration.voters);
    const { onCounted } = this.#deps;
    this.#send({ polls, answers, round: 1, isPatient, endMs, onCounted });
  }

  /** C5: restarts all rounds, because neither the answers nor the bound of the last epoch count in the new one. */
  enter(): void {
    const questions = [...this.#questions.values()];
    this.#questions.clear();
    for (const { open, options } of questions)
      this.#begin([...open], options.isPatient, options.endMs);
  }

  /** Asks all voters. */
  #send(options: Omit<QuestionOptions, 'nonce'>): void {
    const { identity, links, randomBytes } = this.#deps;
    const { voters } = identity.configuration;
    const question = new Question({ ...options, nonce: toHex(randomBytes(8)).repeat(2) });
    this.#questions.set(question.options.nonce, question);
    for (const link of links.all) this.#sendTo(link, question);
    // A poll that must show everything committed before it needs answers from a quorum. Other polls need f+1 equal
    // answers.
    const isKnown = options.polls.every(({ since }) => since !== null);
    const enough = isKnown ? options.answers.faults + 1 : quorumSize(voters.length);
    if (question.asked.size < enough) this.#end(question);
  }

  #sendTo(link: Link, question: Question): void {
    const { identity } = this.#deps;
    if (!link.isUp || !identity.configuration.voters.includes(link.id)) return;
    const waits = question.since > 0 && !this.#hasty.has(link);
    if (!link.send(question.frame(waits, identity))) return;
    question.asked.add(link.id);
    if (!question.options.isPatient) link.expectAnswer();
  }

  /** Resends the open rounds to a node that has lost them, because it connected or entered the epoch late. */
  repeat(link: Link): void {
    for (const question of this.#questions.values()) this.#sendTo(link, question);
  }

  /** The node may have been upgraded, so the client assumes again that it can wait for an entry. */
  linkUp(link: Link): void {
    this.#hasty.delete(link);
    this.repeat(link);
  }

  hasNonce(nonce: string): boolean {
    return this.#questions.has(nonce);
  }

  received(link: Link, reply: ReadReply): void {
    const { signed } = reply;
    const { nonce, resultDigest } = signed.statement;
    const question = this.#questions.get(nonce);
    if (question === undefined || !isOfVoter(this.#deps.identity, link, reply)) return;
    const { answers, polls } = question.options;
    // Most voters give the same answer, so it is decoded once.
    const results = answers.known(resultDigest) ?? resultsIn(reply, polls.length);
    if (results.length === 0 && question.since > 0) this.#hasty.add(link);
    answers.add({ signed, results });
    const crowded = question.settle();
    for (const poll of crowded) this.#waiting.add(poll);
    if (crowded.length > 0) this.#share = polls.length - crowded.length;
    if (question.open.size > 0) return this.#planAgain(question);
    if (crowded.length === 0) this.#share = Math.min(2 * this.#share, SHARE_MAX);
    this.#end(question);
  }

  #planAgain(question: Question): void {
    const { clock, hurry } = this.#deps;
    const nowMs = clock.monotonicMs();
    question.planAgain(nowMs);
    if (question.againMs <= nowMs) this.#again(question);
    else if (question.againMs < Infinity) hurry();
  }

  #again(question: Question): void {
    const { options, open } = question;
    const { answers, isPatient, nonce, round } = options;
    if (!isPatient && round >= ROUNDS_MAX) return this.#end(question);
    this.#questions.delete(nonce);
    answers.clear();
    this.#send({ ...options, polls: [...open], round: round + 1 });
  }

  #end({ open, options }: Question): void {
    this.#questions.delete(options.nonce);
    for (const { resolve } of open) resolve(null);
    if (this.#waiting.size > 0) this.#flushSoon();
  }

  tick(nowMs: number): void {
    for (const question of [...this.#questions.values()])
      if (nowMs >= question.options.endMs) this.#end(question);
      else if (nowMs >= question.againMs) this.#again(question);
  }

  close(): void {
    this.#isClosed = true;
    for (const question of [...this.#questions.values()]) this.#end(question);
    for (const { resolve } of this.#waiting.takeAll()) resolve(null);
  }
}

/** Returns an empty list unless the voter answered every query. */
function resultsIn({ result }: ReadReply, queries: number): readonly Uint8Array[] {
  const decoded = decodeHostResult(result);
  const results = decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
  return results.length === queries ? results : [];
}

function saidIn({ applied, bytes }: Heard): readonly Said[] {
  const result = readResult(bytes);
  return result === null ? [] : [{ applied, result: result as FramedResult }];
}
