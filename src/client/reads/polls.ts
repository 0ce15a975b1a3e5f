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
import { AdmissionWindow } from '../admission.ts';
import { decodeAnyCommandResult } from '../answers.ts';
import type { Answer } from '../api.ts';
import type { CancelReason } from '../deadlines.ts';
import type { TangaroaError } from '../errors.ts';
import type { CallOptions, ClientDeps, ClientOptions } from '../ports.ts';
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
  readonly #window: AdmissionWindow;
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
  /** How long the last round was in flight. */
  #previousMs = 0;
  #isFlushDue = false;
  #isClosed = false;

  constructor(options: ClientOptions, deps: QuorumPollerDeps) {
    this.#deps = deps;
    this.#window = new AdmissionWindow(deps.clock);
    this.#waiting = new CommandQueue(options, this.#window);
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
   * through the log with `ordered`. A long poll takes no `options`.
   * @throws TangaroaError if the caller's time ends, or its signal fires
   */
  ask<T>(
    { query, since, isPatient = false, judge }: QuorumPoll<T>,
    options?: CallOptions,
  ): Promise<T | null> {
    // C6: while a write that this client abandoned may still be applied, the read must go through the log, which
    // settles that write.
    if (since === null && !this.#deps.pipeline.isSettled) return Promise.resolve(null);
    const bytes = encodeCustomMachineCommand('query', query);
    const judgeAll: EncodedQuorumPoll<T>['judge'] = (encoded, faults) =>
      judge(encoded.flatMap(decodeVoterResult), faults);
    const poll = { type: 'query', bytes, since, judge: judgeAll } as const;
    return isPatient ? this.#longPoll(poll) : this.inquire(poll, options);
  }

  /** Like `ask`, for a query of any kind. */
  inquire<T>(
    { type, bytes, since, judge }: EncodedQuorumPoll<T>,
    options: CallOptions | undefined,
  ): Promise<T | null> {
    if (!this.#canAsk(since)) return Promise.resolve(null);
    return new Promise<unknown>((resolve, reject) => {
      this.#waiting.checkCapacity(
        bytes.length,
        options?.timeoutMs ?? this.#deps.deadlines.defaultMs,
      );
      const leave = (why: CancelReason): TangaroaError => this.#leave(poll, why);
      const caller = this.#deps.deadlines.begin(options, { resolve, reject, leave });
      // The fields are listed one by one, because an object spread here would take half of a read's time.
      const poll: PendingQuorumPoll = { type, bytes, since, judge, caller, untilMs: Infinity };
      this.#waiting.add(poll);
      this.#flushSoon();
    }) as Promise<T | null>;
  }

  #longPoll<T>(poll: EncodedQuorumPoll<T>): Promise<T | null> {
    if (!this.#canAsk(poll.since)) return Promise.resolve(null);
    return new Promise<unknown>((resolve) => {
      const deadlineMs = this.#deps.clock.monotonicMs() + LONG_POLL_TIMEOUT_MS;
      const caller = { resolve, timeoutMs: LONG_POLL_TIMEOUT_MS, deadlineMs };
      this.#begin([{ ...poll, caller, untilMs: Infinity }], deadlineMs);
    }) as Promise<T | null>;
  }

  /** ReadIndex serves only reads of the newest state. */
  #canAsk(since: number | null): boolean {
    return !this.#isClosed && (this.#deps.identity.trust.verifies || since === null);
  }

  #leave(poll: PendingQuorumPoll, why: CancelReason): TangaroaError {
    const wasWaiting = this.#waiting.delete(poll);
    if (!wasWaiting) for (const pollRound of this.#rounds) this.#withdraw(poll, pollRound);
    const wasQueued = wasWaiting && why.type === 'timeout' && this.#window.onExpiry(poll.caller);
    return this.#deps.links.explainNoAnswer(why, { wasQueued });
  }

  /** C14: a round without polls stays in flight, because the voters still answer it. */
  #withdraw(poll: PendingQuorumPoll, pollRound: QuorumPollRound): void {
    const { open, batch } = pollRound;
    if (!open.delete(poll) || open.size > 0) return;
    if (batch === null || pollRound.options.answers.isQuorum) this.#end(pollRound);
    else this.#window.abandon(batch, () => this.#end(pollRound));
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
      this.#flush();
    });
  }

  #flush(): void {
    while (this.#window.size < IN_FLIGHT_MAX) {
      const polls = this.#waiting.take(this.#batchSize, Infinity);
      if (polls.length === 0) return;
      const nowMs = this.#deps.clock.monotonicMs();
      for (const poll of polls) poll.untilMs = (nowMs + poll.caller.deadlineMs) / 2;
      this.#begin(polls, null);
    }
  }

  #begin(polls: readonly PendingQuorumPoll[], longPollEndMs: number | null): void {
    const { identity, leader, links } = this.#deps;
    const { verifies } = identity.trust;
    const answers = verifies
      ? new PollAnswerCollector(identity.configuration.voters)
      : new ReadIndexAnswerCollector(leader.current ?? links.serving()[0]);
    const onCounted = verifies ? this.#deps.onCounted : undefined;
    const previousMs = this.#previousMs;
    this.#send({ polls, answers, round: 1, longPollEndMs, previousMs, onCounted });
  }

  /**
   * C5: restarts all rounds, because answers and prepared indexes from the previous epoch do not count in the new one.
   */
  onNewEpoch(): void {
    for (const pollRound of [...this.#rounds]) {
      const { open, options } = pollRound;
      this.#forget(pollRound);
      if (open.size > 0) this.#begin([...open], options.longPollEndMs);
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
    if (!pollRound.isLongPoll) pollRound.batch = this.#window.onSend(options.polls);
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
    for (const pollRound of this.#rounds)
      if (pollRound.open.size > 0) this.#sendTo(link, pollRound);
  }

  /** The node may have been upgraded, so the client assumes again that it can wait for an entry. */
  linkUp(link: ClientLink): void {
    this.#cannotWait.delete(link);
    this.repeat(link);
  }

  linkDown(): void {
    this.#window.forgetAbandoned();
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
    if (pollRound.open.size === 0) return answers.isQuorum ? this.#end(pollRound) : undefined;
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
    this.#expire(pollRound, this.#deps.clock.monotonicMs());
    if (open.size === 0 || (!pollRound.isLongPoll && round >= ROUNDS_MAX))
      return this.#end(pollRound);
    this.#forget(pollRound);
    answers.startNextRound();
    this.#send({ ...options, polls: [...open], round: round + 1 });
  }

  /** Sends the polls whose time is over to the log. */
  #expire(pollRound: QuorumPollRound, nowMs: number): void {
    for (const poll of pollRound.open) {
      if (nowMs < poll.untilMs) continue;
      poll.caller.resolve(null);
      this.#withdraw(poll, pollRound);
    }
  }

  #forget(pollRound: QuorumPollRound): void {
    this.#rounds.delete(pollRound);
    pollRound.close();
    const { batch } = pollRound;
    if (batch === null) return;
    this.#previousMs = this.#deps.clock.monotonicMs() - batch.sentMs;
    const results = pollRound.typicalResults;
    if (results.length > 0) this.#window.onAnswer(batch, results);
    else this.#window.cancel(batch);
  }

  #end(pollRound: QuorumPollRound): void {
    this.#forget(pollRound);
    for (const { caller } of pollRound.open) caller.resolve(null);
    if (this.#waiting.size > 0) this.#flushSoon();
  }

  tick(nowMs: number): void {
    this.#window.tick(nowMs);
    for (const pollRound of [...this.#rounds]) {
      if (this.#isInTransfer(pollRound)) pollRound.awaitTransfers(nowMs);
      if (nowMs >= pollRound.endMs) this.#end(pollRound);
      else if (nowMs >= pollRound.retryAtMs) this.#retry(pollRound);
      else if (nowMs >= pollRound.overdueMs) this.#expire(pollRound, nowMs);
    }
    if (this.#waiting.size > 0) this.#flushSoon();
  }

  /** C5: whether the first answers may still be arriving. It takes f+1 voters, because a faulty one can trickle bytes. */
  #isInTransfer({ isLongPoll, hasResponses, asked, options }: QuorumPollRound): boolean {
    if (isLongPoll || hasResponses) return false;
    const sending = this.#deps.links.all.filter(
      (link) => link.isTransferring && asked.has(link.id),
    );
    return sending.length > options.answers.faults;
  }

  close(): void {
    this.#isClosed = true;
    for (const pollRound of [...this.#rounds]) this.#end(pollRound);
    for (const { caller } of this.#waiting.takeAll()) caller.resolve(null);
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
