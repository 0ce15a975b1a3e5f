/**
 * C5, C8: a _poll_ is a query to all voters. Each voter may answer from a different state, so the caller supplies the
 * function that derives a result from the answers. Waiting polls are batched into one request, a _round_. A round
 * belongs to one epoch, and restarts in the next. In plain Raft, a round goes to one node, which uses ReadIndex.
 */
import { limits } from '../../base/limits.ts';
import { quorumSize } from '../../consensus/model/quorum.ts';
import {
  encodeCustomMachineCommand,
  type CustomMachineResult,
} from '../../machine/custom-encoding.ts';
import { decodeBuiltInQueryResult } from '../../machine/built-in-query.ts';
import { decodeAnyCommandResult } from '../answers.ts';
import type { Answer } from '../api.ts';
import type { AbortSignalLike, CallOptions, ClientDeps, ClientOptions } from '../ports.ts';
import type { LeaderTracker } from '../connection/leader-tracker.ts';
import type { ClientLink } from '../connection/link.ts';
import type { RequestPipeline } from '../writes/pipeline.ts';
import {
  QuorumPollRound,
  type EncodedVoterResult,
  type EncodedQuorumPoll,
  type QuorumPollRoundOptions,
  type PendingQuorumPoll,
} from './poll-round.ts';
import { CommandQueue } from '../writes/queue.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import type { PairedAnswer } from './open-queries.ts';
import { PollAnswerCollector, ReadIndexAnswerCollector } from './poll-answer-collector.ts';

/** The most rounds in flight. Further polls wait for the next round. */
const IN_FLIGHT_MAX = 4;
const POLLS_PER_ROUND_MAX: number = limits.commandsPerRequestMax;
/** If the voters do not agree in so many rounds, the query goes through the log. */
const ROUNDS_MAX = 8;
/**
 * The timeout of a long poll, which waits for a future entry. It is longer than the time for which a node keeps the
 * request.
 */
const LONG_POLL_TIMEOUT_MS = 15_000;

export interface VoterQueryResult {
  /** The index of the last entry that the voter had applied when it answered. */
  readonly applied: number;
  readonly result: CustomMachineResult;
}

export interface QuorumPoll<T> extends Pick<EncodedQuorumPoll<T>, 'since'> {
  /** A query for a custom state machine. */
  readonly query: Uint8Array;
  /** Whether this is a long poll: the entry `since` may not be in the log yet. Such a poll gets a round of its own. */
  readonly isPatient?: boolean;
  /**
   * Derives a result from the answers of different voters, of which up to `faults` may be false. Returns null if the
   * answers do not suffice.
   */
  readonly judge: (results: readonly VoterQueryResult[], faults: number) => T | null;
}

export interface PollOptions {
  readonly isPatient?: boolean;
  readonly signal?: AbortSignalLike | undefined;
  /** The poll gives up at this time at the latest. */
  readonly untilMs?: number;
}

export interface QuorumPollerDeps extends Omit<
  ClientComponentDeps,
  'random' | 'randomBytes' | 'digest'
> {
  readonly onCounted: ClientDeps['onCounted'];
  readonly leader: Pick<LeaderTracker, 'current'>;
  readonly pipeline: Pick<RequestPipeline, 'isSettled' | 'send'>;
  /** Requests frequent calls of `tick` while polls wait. */
  readonly tickFaster: () => void;
}

export class QuorumPoller {
  readonly #deps: QuorumPollerDeps;
  readonly #waiting: CommandQueue<PendingQuorumPoll>;
  /** The rounds in flight. */
  readonly #rounds = new Set<QuorumPollRound>();
  /** Links to nodes of earlier releases, which cannot delay an answer until they have applied a given entry. */
  readonly #cannotWait = new WeakSet<ClientLink>();
  /**
   * The most polls in the next round. If the results of a round overflow its answer, this shrinks to the number that
   * fitted. Otherwise it doubles.
   */
  #batchSize = POLLS_PER_ROUND_MAX;
  #isFlushDue = false;
  #isClosed = false;

  constructor(options: ClientOptions, deps: QuorumPollerDeps) {
    this.#deps = deps;
    this.#waiting = new CommandQueue(options);
  }

  /** The number of polls without an answer. */
  get size(): number {
    let size = this.#waiting.size;
    for (const { open } of this.#rounds) size += open.size;
    return size;
  }

  /** Whether a poll needs frequent ticks. */
  get isUrgent(): boolean {
    const pollRounds = [...this.#rounds];
    const isUrgent = ({ isLongPoll, retryAtMs }: QuorumPollRound): boolean =>
      !isLongPoll || retryAtMs < Infinity;
    return this.#waiting.size > 0 || pollRounds.some(isUrgent);
  }

  /**
   * Polls the voters. Returns null if they do not agree in time, or cannot be asked. The caller may then send the query
   * through the log with `ordered`.
   */
  ask<T>({ query, since, isPatient = false, judge }: QuorumPoll<T>): Promise<T | null> {
    // C6: while a write that this client abandoned may still be applied, the read must go through the log, which
    // settles that write.
    if (since === null && !this.#deps.pipeline.isSettled) return Promise.resolve(null);
    const bytes = encodeCustomMachineCommand('query', query);
    const judgeAll: EncodedQuorumPoll<T>['judge'] = (encoded, faults) =>
      judge(encoded.flatMap(decodeVoterResult), faults);
    return this.inquire({ type: 'query', bytes, since, judge: judgeAll }, { isPatient });
  }

  /** Like `ask`, for a query of any kind. Also returns null when `signal` fires. */
  inquire<T>(
    { type, bytes, since, judge }: EncodedQuorumPoll<T>,
    { isPatient = false, signal, untilMs = Infinity }: PollOptions = {},
  ): Promise<T | null> {
    const { identity, tickFaster, deadlines, clock } = this.#deps;
    // ReadIndex serves only reads of the newest state.
    if (this.#isClosed || (!identity.trust.verifies && since !== null))
      return Promise.resolve(null);
    return new Promise((answer) => {
      if (!isPatient) this.#waiting.checkCapacity(bytes.length);
      const stopListening = signal && deadlines.signals.onAbort(signal, () => this.#leave(poll));
      const resolve = (found: unknown): void => {
        stopListening?.();
        answer(found as T | null);
      };
      // The fields are listed one by one, because an object spread here would take half of a read's time.
      const poll: PendingQuorumPoll = { type, bytes, since, judge, resolve, untilMs };
      if (isPatient) return this.#begin([poll], clock.monotonicMs() + LONG_POLL_TIMEOUT_MS);
      this.#waiting.add(poll);
      tickFaster();
      this.#flushSoon();
    });
  }

  #leave(poll: PendingQuorumPoll): void {
    this.#waiting.delete(poll);
    for (const pollRound of this.#rounds)
      if (pollRound.open.delete(poll) && pollRound.open.size === 0) this.#end(pollRound);
    poll.resolve(null);
  }

  /** Sends the query through the log. Returns the result that all nodes compute at its index. */
  ordered(query: Uint8Array, options?: CallOptions): Promise<Answer> {
    return this.#deps.pipeline.send('query', encodeCustomMachineCommand('query', query), options);
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#deps.clock.defer(() => {
      this.#isFlushDue = false;
      while (this.#waiting.size > 0 && this.#inFlight < IN_FLIGHT_MAX)
        this.#begin(this.#waiting.take(this.#batchSize, Infinity), null);
    });
  }

  get #inFlight(): number {
    return [...this.#rounds].filter(({ isLongPoll }) => !isLongPoll).length;
  }

  #begin(polls: readonly PendingQuorumPoll[], longPollEndMs: number | null): void {
    const { identity, leader, links } = this.#deps;
    const { verifies } = identity.trust;
    const answers = verifies
      ? new PollAnswerCollector(identity.configuration.voters)
      : new ReadIndexAnswerCollector(leader.current ?? links.serving()[0]);
    const onCounted = verifies ? this.#deps.onCounted : undefined;
    this.#send({ polls, answers, round: 1, longPollEndMs, onCounted });
  }

  /**
   * C5: restarts all rounds, because answers and prepared indexes from the previous epoch do not count in the new one.
   */
  onNewEpoch(): void {
    for (const pollRound of [...this.#rounds]) {
      const { open, options } = pollRound;
      this.#forget(pollRound);
      this.#begin([...open], options.longPollEndMs);
    }
  }

  #send(options: QuorumPollRoundOptions): void {
    const { clock, links, queries } = this.#deps;
    const { voters } = options.answers;
    const pollRound: QuorumPollRound = new QuorumPollRound(options, clock.monotonicMs(), (query) =>
      queries.open(query, {
        signer: 'voter',
        isPoll: true,
        answered: (link, answer) => this.#answered(pollRound, link, answer),
        refused: ({ id }) => pollRound.onResponse(id, clock.monotonicMs()),
      }),
    );
    this.#rounds.add(pollRound);
    for (const link of links.all) this.#sendTo(link, pollRound);
    // The round ends at once if too few voters could be asked. A poll without `since` needs a quorum to learn what is
    // committed. Other polls need f+1 voters.
    const isKnown = options.polls.every(({ since }) => since !== null);
    const enough = isKnown ? options.answers.faults + 1 : quorumSize(voters.length);
    if (pollRound.asked.size < enough) this.#end(pollRound);
  }

  #sendTo(link: ClientLink, pollRound: QuorumPollRound): void {
    if (!link.isUp || !pollRound.options.answers.voters.includes(link.id)) return;
    const waits = pollRound.since > 0 && !this.#cannotWait.has(link);
    if (!pollRound.query(waits).sendTo(link)) return;
    pollRound.asked.add(link.id);
    if (!pollRound.isLongPoll) link.expectAnswer();
  }

  /** Resends the open rounds to a node that has lost them, because it connected or entered the epoch late. */
  repeat(link: ClientLink): void {
    for (const pollRound of this.#rounds) this.#sendTo(link, pollRound);
  }

  /** The node may have been upgraded, so the client assumes again that it can wait for an entry. */
  linkUp(link: ClientLink): void {
    this.#cannotWait.delete(link);
    this.repeat(link);
  }

  #answered(pollRound: QuorumPollRound, link: ClientLink, reply: PairedAnswer): void {
    const { signed } = reply;
    const { resultDigest } = signed.statement;
    const { answers, polls } = pollRound.options;
    // Most voters give the same answer, so it is decoded once.
    const results = answers.known(resultDigest) ?? resultsIn(reply, polls.length);
    if (results.length === 0 && pollRound.since > 0) this.#cannotWait.add(link);
    answers.add({ signed, results });
    pollRound.onResponse(link.id, this.#deps.clock.monotonicMs());
    const overflowed = pollRound.settle();
    for (const poll of overflowed) this.#waiting.add(poll);
    if (overflowed.length > 0) this.#batchSize = polls.length - overflowed.length;
    if (pollRound.open.size > 0) return this.#scheduleRetry(pollRound);
    if (overflowed.length === 0)
      this.#batchSize = Math.min(2 * this.#batchSize, POLLS_PER_ROUND_MAX);
    this.#end(pollRound);
  }

  #scheduleRetry(pollRound: QuorumPollRound): void {
    if (pollRound.isReadIndex) return this.#end(pollRound);
    const { clock, tickFaster } = this.#deps;
    const nowMs = clock.monotonicMs();
    pollRound.scheduleRetry(nowMs);
    if (pollRound.retryAtMs <= nowMs) this.#retry(pollRound);
    else if (pollRound.retryAtMs < Infinity) tickFaster();
  }

  #retry(pollRound: QuorumPollRound): void {
    const { options, open } = pollRound;
    const { answers, round } = options;
    if (!pollRound.isLongPoll && round >= ROUNDS_MAX) return this.#end(pollRound);
    this.#forget(pollRound);
    answers.startNextRound();
    this.#send({ ...options, polls: [...open], round: round + 1 });
  }

  #forget(pollRound: QuorumPollRound): void {
    this.#rounds.delete(pollRound);
    pollRound.close();
  }

  #end(pollRound: QuorumPollRound): void {
    this.#forget(pollRound);
    for (const { resolve } of pollRound.open) resolve(null);
    if (this.#waiting.size > 0) this.#flushSoon();
  }

  tick(nowMs: number): void {
    if (this.#waiting.size > 0) this.#expire(this.#waiting.all, nowMs);
    for (const { open } of this.#rounds) this.#expire(open, nowMs);
    for (const pollRound of [...this.#rounds])
      if (nowMs >= pollRound.endMs) this.#end(pollRound);
      else if (nowMs >= pollRound.retryAtMs) this.#retry(pollRound);
  }

  #expire(polls: Iterable<PendingQuorumPoll>, nowMs: number): void {
    for (const poll of polls) if (nowMs >= poll.untilMs) this.#leave(poll);
  }

  close(): void {
    this.#isClosed = true;
    for (const pollRound of [...this.#rounds]) this.#end(pollRound);
    for (const { resolve } of this.#waiting.takeAll()) resolve(null);
  }
}

/** Returns an empty list unless the voter answered every query. */
function resultsIn({ result }: PairedAnswer, queries: number): readonly Uint8Array[] {
  const decoded = decodeBuiltInQueryResult(result);
  const results = decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
  return results.length === queries ? results : [];
}

function decodeVoterResult({ applied, bytes }: EncodedVoterResult): readonly VoterQueryResult[] {
  const result = decodeAnyCommandResult(bytes);
  return result === null ? [] : [{ applied, result: result as CustomMachineResult }];
}
