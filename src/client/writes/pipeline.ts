/**
 * Sends commands through the log. Commands wait in a queue, and are batched into requests with one signature each. A
 * request stays in flight until f+1 voters agree on its result (C3; one node in a Raft cluster), or until its last
 * caller gives up.
 *
 * A request costs a voter the same however many commands it has. So while the cluster is busy, commands wait for the
 * answer to the last request: batches grow with the load, and need no timer. Further requests follow at once only if
 * answers are fast, if requests are full, or if the network latency is high. The window (C14) bounds their bytes.
 *
 * Each request acknowledges all sequence numbers below the oldest one in flight, including those of abandoned commands.
 * Once such a request is executed, the session voids the abandoned commands, so none takes effect late. For the same
 * reason, a new process voids the in-flight requests of older processes with the same key, which resend them under new
 * numbers.
 */
import { reportBug } from '../../base/bug.ts';
import { limits } from '../../base/limits.ts';
import { mayWrite } from '../../base/role.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { ClientReply, ReadReply, SharedReply } from '../../consensus/model/message.ts';
import { lastSequenceNumber } from '../../consensus/model/request.ts';
import { encodeCommand, type KeyValueCommand } from '../../key-value/command.ts';
import {
  toAnswerOrReject,
  canResultHaveReceipt,
  isReadCommand,
  decodeAnyCommandResult,
  singleNodeProvenance,
  type AnswerByCommandType,
  type CommandType,
  type DecodedReply,
} from '../answers.ts';
import { AdmissionWindow } from '../admission.ts';
import type { ReceiptOptions } from '../api.ts';
import type { ClientOptions } from '../ports.ts';
import { checkCommand } from '../commands.ts';
import { notSentError, type TangaroaError } from '../errors.ts';
import {
  clientClosedError,
  containBug,
  resultsDivergedError,
  sessionEvictedError,
  incompatibleVersionError,
  permanentRefusalError,
  type PlausibleRefusal,
} from '../error-messages.ts';
import { InFlightRequests, type InFlightRequest } from './in-flight.ts';
import type { LeaderTracker } from '../connection/leader-tracker.ts';
import type { ClientLink } from '../connection/link.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import type { CancelReason } from '../deadlines.ts';
import { CommandQueue, retryModeOf, rejectUnsealedWrites, type QueuedCommand } from './queue.ts';
import { decodeReceiptAnswer, isReceiptQueryAnswer, ReceiptCollector } from './receipts.ts';
import type { NodeQuerySender } from '../reads/local-reads.ts';
import { requireSealedValues } from '../refusals.ts';
import { ClientProcessSession } from './session.ts';
import {
  toNormalizedReply,
  countReply,
  findDisagreeingVoters,
  type NormalizedReply,
} from './tally.ts';
import { ReplyModeSelector } from './reply-modes.ts';

/** The most requests in flight while answers are fast. */
const QUICK_REQUESTS_MAX = 4;
/** The most requests in flight if each is full, or if the network latency is high. */
const REQUESTS_MAX = 8;
/**
 * R2: the most unacknowledged requests while the client asks for receipts, each of which needs its own request. They
 * are sent in bursts, once at most half this number remain, so that they share log entries. Nodes remember
 * `REQUESTS_MAX` more requests per process, which leaves capacity for requests without receipts.
 */
const RECEIPT_REQUESTS_MAX: number = limits.processRequestsMax - REQUESTS_MAX;
/** C7: the pause of early replies for a burst of reads. It is short, because one stall can cause it. */
const BURST_PAUSE_MS = 2_000;

export class RequestPipeline {
  readonly #deps: ClientComponentDeps;
  readonly #sealer: ClientOptions['sealer'];
  readonly #window: AdmissionWindow;
  readonly #waiting: CommandQueue;
  readonly #inFlight: InFlightRequests;
  readonly #session: ClientProcessSession;
  readonly #replyModes: ReplyModeSelector;
  readonly receipts: ReceiptCollector;
  /** The highest sequence number of a write whose caller gave up after it was sent. */
  #abandoned = 0n;
  /**
   * Whether the cluster has executed a request of this process that voids all outstanding requests of earlier processes
   * with the same client key. The first one does, unless the session is read-only.
   */
  #hasBegun = false;
  #isFlushDue = false;
  #isClosed = false;

  constructor(
    options: ClientOptions,
    deps: ClientComponentDeps,
    leader: LeaderTracker,
    reads: NodeQuerySender,
  ) {
    this.#deps = deps;
    this.#sealer = options.sealer;
    this.#window = new AdmissionWindow(deps.clock);
    this.#waiting = new CommandQueue(options, this.#window);
    this.#inFlight = new InFlightRequests(deps, leader, this.#window);
    this.#session = new ClientProcessSession(deps, reads, leader);
    this.#replyModes = new ReplyModeSelector(deps, leader);
    this.receipts = new ReceiptCollector(deps);
  }

  get windowBytes(): number {
    return this.#window.bytes;
  }

  get isBusy(): boolean {
    return this.#waiting.size > 0 || this.#inFlight.oldest !== null;
  }

  /**
   * C6: true if no write that a caller gave up on can still take effect. This includes the writes of earlier processes
   * with the same client key.
   */
  get isSettled(): boolean {
    if (!mayWrite(this.#deps.identity.client.role)) return true;
    return this.#hasBegun && this.#abandoned === 0n;
  }

  /** The number of commands whose callers wait. */
  get size(): number {
    return this.#waiting.size + this.#inFlight.callersWaiting + this.receipts.size;
  }

  /**
   * The lowest sequence number that later requests must not acknowledge, because its result or receipt (R2) is pending.
   */
  get #oldest(): bigint | undefined {
    const inFlight = this.#inFlight.oldest?.statement.first;
    const { oldest } = this.receipts;
    return inFlight === undefined || (oldest !== undefined && oldest < inFlight)
      ? oldest
      : inFlight;
  }

  /** Checks and encodes a command of the key-value service, so that the queue has to keep only its bytes. */
  encode(command: KeyValueCommand): Uint8Array {
    checkCommand(command, this.#deps.identity.edition);
    requireSealedValues(command, this.#deps.identity.configuration.sealed, this.#sealer);
    return encodeCommand(command);
  }

  /** Sends a command through the log. Resolves with the result that f+1 voters agree on (C3). The timeout counts from `sinceMs`, by default from now. */
  send<K extends CommandType>(
    type: K,
    bytes: Uint8Array,
    options?: ReceiptOptions,
    sinceMs?: number,
  ): Promise<AnswerByCommandType[K]> {
    return new Promise((answer, reject) => {
      if (this.#isClosed) throw clientClosedError('not-applied');
      const wantsReceipt = options?.receipt === true;
      if (wantsReceipt && !this.#deps.identity.trust.verifies)
        throw notSentError('no-receipt', 'the cluster runs plain Raft, whose nodes sign nothing');
      this.#waiting.checkCapacity(
        bytes.length,
        options?.timeoutMs ?? this.#deps.deadlines.defaultMs,
      );
      const resolve = (reply: DecodedReply): void => {
        try {
          answer(toAnswerOrReject(type, reply, { bytes, client: this.#deps.identity.client }));
        } catch (error) {
          reject(
            containBug(this.#deps.log, error, isReadCommand(type) ? 'not-applied' : 'unknown'),
          );
        }
      };
      const leave = (why: CancelReason): TangaroaError => this.#leave(command, why);
      const caller = this.#deps.deadlines.begin(options, { resolve, reject, leave }, sinceMs);
      const command: QueuedCommand = { type, bytes, caller, wantsReceipt };
      this.#waiting.add(command);
      this.#flushSoon();
    });
  }

  received(reply: ClientReply): void {
    const { client, first, requestDigest } = reply.signed.statement;
    const request = this.#inFlight.findAwaited(
      ({ digest, statement }) =>
        digest === requestDigest && statement.client === client && statement.first === first,
    );
    if (request === null) return this.receipts.executed(reply);
    this.#count(request, reply);
  }

  /** Handles a result that a voter sends unasked: an early reply (C7), or a signature for a receipt (R2). */
  answered(link: ClientLink, answer: ReadReply): void {
    const early = this.#replyModes.readEarly(link, answer);
    const request = this.#inFlight.findAwaited((each) =>
      early === null ? isReceiptQueryAnswer(answer, each) : each.digest === early.requestDigest,
    );
    if (request === null) return this.receipts.received(link, answer);
    const reported = early ?? decodeReceiptAnswer(answer);
    if (reported !== null)
      this.#count(request, toNormalizedReply(request, reported, answer, this.#deps.digest));
  }

  /** C10: handles a reply whose signature also covers the results of other requests. */
  shared(reply: SharedReply): void {
    const request = this.#inFlight.findAwaited(({ digest }) => digest === reply.requestDigest);
    if (request === null) return;
    const reported = { index: reply.signed.statement.index, results: reply.results };
    this.#count(request, toNormalizedReply(request, reported, reply, this.#deps.digest));
  }

  #count(request: InFlightRequest, reply: NormalizedReply): void {
    const { configuration, trust } = this.#deps.identity;
    const { tally } = request;
    const { agreed, term, invalid } = countReply(tally, configuration.voters, reply, trust);
    for (const faulty of invalid) this.#deps.links.get(faulty.node)?.drop(faulty.reason);
    if (agreed === null) {
      this.#inFlight.onReply(request, reply);
      return this.#endIfDiverged(request);
    }
    const hasCallers = this.#inFlight.requests.has(request);
    if (agreed.answer?.kind === 'shared-reply') this.#replyModes.answered(agreed, request);
    try {
      this.#inFlight.onAnswer(request, agreed.results, term);
      if (hasCallers) this.#finish(request, agreed);
    } catch (error) {
      // The request may no longer be in flight, so at their timeout its commands would count as never sent.
      rejectAll(request, (command) => {
        this.#waiting.delete(command);
        return containBug(this.#deps.log, error, this.#abandon(request, command));
      });
      this.#inFlight.cancel(request);
    }
    this.#flushSoon();
  }

  /** Fails the request if all voters have replied with conflicting results. */
  #endIfDiverged(request: InFlightRequest): void {
    const { length } = this.#deps.identity.configuration.voters;
    if (request.tally.size < length) return;
    const nodes = this.#disagreeing(request);
    if (nodes.length < length) return;
    this.#inFlight.onAnswer(request, []);
    rejectAll(request, ({ type }) =>
      resultsDivergedError(nodes, isReadCommand(type) ? 'not-applied' : 'applied'),
    );
    this.#flushSoon();
  }

  #disagreeing({ tally }: InFlightRequest): readonly NodeId[] {
    const { configuration, trust } = this.#deps.identity;
    try {
      return findDisagreeingVoters(tally, configuration.voters, trust);
    } catch (error) {
      reportBug(this.#deps.log, 'a comparison of replies', error);
      return [];
    }
  }

  /**
   * C4: handles one node's refusal of a request. Unless the node is merely overloaded, the request goes to all nodes.
   * If f+1 nodes refuse it permanently, it fails. Another copy may still be executed, so its writes are abandoned (C3).
   */
  refused(node: NodeId, { first, code, detail }: PlausibleRefusal): void {
    const request = this.#inFlight.find(({ statement }) => statement.first === first);
    if (request === null) return;
    request.refusals.set(node, code);
    request.copies.release(this.#deps.links.get(node));
    if (code === 'overloaded') return;
    const agreeing = [...request.refusals].filter(([, other]) => other === code);
    if (code === 'stopping' || !this.#deps.identity.isBlockingSet(agreeing.map(([id]) => id)))
      return this.#inFlight.onRefusal(request, node);
    this.#inFlight.cancel(request);
    rejectAll(request, (command) =>
      permanentRefusalError(code, detail, this.#abandon(request, command)),
    );
    this.#flushSoon();
  }

  linkUp(link: ClientLink): void {
    this.#replyModes.linkUp(link);
    this.#inFlight.linkUp(link);
    this.#flushSoon();
  }

  linkDown(link: ClientLink): void {
    this.#inFlight.linkDown(link);
  }

  /** `isBurst` says whether a full window of reads now comes to the log. */
  onPollWithoutQuorum(isBurst: boolean): void {
    // The voters may have become distant. If that counted as queueing, each request would wait for the previous one.
    this.#inFlight.forgetLeastLatency();
    // C7: if they are silent, the whole burst would queue behind requests that lack a quorum of early replies.
    if (isBurst) this.#replyModes.pause(BURST_PAUSE_MS);
  }

  tick(nowMs: number): void {
    if (this.#inFlight.lacksEarlyReplies(nowMs)) this.#replyModes.pause();
    this.#replyModes.tick(nowMs);
    this.#inFlight.tick(nowMs);
    this.receipts.tick(nowMs);
    if (this.#waiting.size > 0) this.#flushSoon();
  }

  /** Resends all requests to all nodes, and counts their replies from zero. */
  onNewEpoch(): void {
    this.#inFlight.sendAgain();
    this.receipts.onNewEpoch();
    rejectUnsealedWrites(this.#waiting, this.#deps.identity.configuration.sealed, this.#sealer);
  }

  /** Ends the commands that were never sent. They are certainly not applied. */
  failWaiting(error: TangaroaError): void {
    for (const command of this.#waiting.takeAll()) command.caller.reject(error);
  }

  close(): void {
    this.#isClosed = true;
    this.failWaiting(clientClosedError('not-applied'));
    for (const request of this.#inFlight.requests)
      rejectAll(request, ({ type }) =>
        clientClosedError(isReadCommand(type) ? 'not-applied' : 'unknown'),
      );
    this.#inFlight.requests.clear();
    this.#window.forgetAbandoned();
    this.receipts.close();
  }

  /**
   * Called when the caller of a command gives up. The client abandons a request that has no callers left, and later
   * acknowledges its sequence numbers. The cluster may still execute an abandoned write until it has executed that
   * acknowledgement.
   */
  #leave(command: QueuedCommand, why: CancelReason): TangaroaError {
    const executed = this.receipts.leave(command, why);
    if (executed !== null) {
      this.#flushSoon();
      return executed;
    }
    const request = this.#waiting.delete(command)
      ? null
      : this.#inFlight.find(({ commands }) => commands.includes(command));
    const asked = request === null ? [...this.#inFlight.requests] : [request];
    const error = this.#deps.links.explainNoAnswer(why, {
      outcome: request === null ? 'not-applied' : this.#abandon(request, command),
      isOverloaded: asked.some(({ refusals }) => [...refusals.values()].includes('overloaded')),
      isInTransit: asked.some(({ copies }) => copies.isInTransit),
      disagreeing: request === null ? [] : this.#disagreeing(request),
      superseded: command.superseded ?? 0,
      wasQueued:
        request === null && why.type === 'timeout' && this.#window.onExpiry(command.caller),
    });
    if (request === null) return error;
    request.commands[request.commands.indexOf(command)] = null;
    if (request.commands.every((each) => each === null)) {
      this.#inFlight.abandon(request);
      this.#flushSoon();
    }
    return error;
  }

  /** C6: notes that nobody waits for a command that was sent, and returns what is known about its effect. */
  #abandon({ statement }: InFlightRequest, { type }: QueuedCommand): 'not-applied' | 'unknown' {
    if (isReadCommand(type)) return 'not-applied';
    const last = lastSequenceNumber(statement);
    if (last > this.#abandoned) this.#abandoned = last;
    return 'unknown';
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
    if (this.#waiting.size === 0) return;
    // C1: a key that is listed again has a new id, so no node would ever accept a request that is signed now.
    if (this.#deps.identity.isRemoved && this.#deps.links.serving().length === 0) return;
    if (this.#session.isOutdated) {
      // The switch to a new session waits until all outstanding requests have ended.
      if (this.#oldest !== undefined) return;
      this.#session.close({ isForgotten: false });
    }
    if (!this.#session.isOpen) {
      // A new session begins only when the last one has no outstanding request.
      if (this.#inFlight.oldest === null || this.#session.isPerProcess) void this.#open();
      return;
    }
    const areReceiptsDue = this.#session.unacknowledged(this.#oldest) <= RECEIPT_REQUESTS_MAX / 2;
    for (;;) {
      const { next } = this.#waiting;
      if (next === undefined || !this.#mayLaunch(next, areReceiptsDue)) return;
      const oldest = this.#oldest;
      const capacity = this.#session.capacity(oldest);
      if (capacity === 0) return;
      if (next.wantsReceipt === true) this.#replyModes.wantReceipts();
      const { bundleBytes } = this.#waiting;
      const commands = this.#waiting.take(Math.min(capacity, limits.commandsPerRequestMax));
      if (commands.length === 0) return;
      const numbers = this.#session.takeNumbers(commands.length, oldest);
      this.#inFlight.launch(commands, numbers, this.#replyModes.areReceipts, bundleBytes);
    }
  }

  /**
   * Whether the next request may be sent now. `areReceiptsDue` says whether a new burst of requests with receipts may
   * start (`RECEIPT_REQUESTS_MAX`).
   */
  #mayLaunch(next: QueuedCommand, areReceiptsDue: boolean): boolean {
    const { requests } = this.#inFlight;
    const oldest = this.#oldest;
    // C2: the next request waits until it can acknowledge the sequence number of an abandoned write. That voids the
    // write if it was not executed, so a caller that reads afterwards gets a final answer.
    if (oldest !== undefined && oldest <= this.#abandoned) return false;
    if (next.wantsReceipt === true)
      return areReceiptsDue && this.#session.unacknowledged(oldest) < RECEIPT_REQUESTS_MAX;
    let usual = 0;
    for (const { commands } of requests) if (commands[0]?.wantsReceipt !== true) usual++;
    if (usual === 0) return true;
    if (this.#session.isPerProcess && (this.#waiting.fillsRequest || this.#inFlight.isNextDue))
      return requests.size < REQUESTS_MAX;
    return usual < QUICK_REQUESTS_MAX && this.#inFlight.isQuick;
  }

  async #open(): Promise<void> {
    // A new session acknowledges all earlier sequence numbers, so pending receipts are lost.
    if (!this.#session.isPerProcess) this.receipts.onSessionEvicted();
    try {
      if (!(await this.#session.open())) return;
      this.#replyModes.onSessionOpen(this.#session.id);
      this.#flushSoon();
    } catch (error) {
      this.failWaiting(error as TangaroaError);
    }
  }

  /**
   * C2: handles a request that the cluster declared void. If the request was certainly never executed, its commands are
   * queued again. After the error `too-old` it may have been executed, so only its reads are queued again.
   */
  #onVoid({ commands }: InFlightRequest, reason: Uint8Array | undefined): void {
    const result = decodeAnyCommandResult(reason);
    const code = result?.type === 'error' ? result.code : null;
    this.#session.close({ isForgotten: code !== 'superseded' });
    const isNew = code === 'superseded' || code === 'sequence-reused';
    for (const command of commands) {
      if (command === null) continue;
      if (code === 'superseded') command.superseded = (command.superseded ?? 0) + 1;
      const changesNothing = isReadCommand(command.type);
      if (isNew || (code === 'too-old' && changesNothing)) this.#waiting.add(command, 'batched');
      else if (code === 'too-old') command.caller.reject(sessionEvictedError());
      else
        command.caller.reject(incompatibleVersionError(changesNothing ? 'not-applied' : 'unknown'));
    }
  }

  #finish(request: InFlightRequest, agreed: ClientReply): void {
    const { signed, results } = agreed;
    const { commands } = request;
    const { index } = signed.statement;
    // This request has acknowledged the sequence numbers of all abandoned writes, so none of them can take effect any
    // more (see `#mayLaunch`).
    if (index > 0 && request.statement.first > this.#abandoned) this.#abandoned = 0n;
    if (index === 0) return this.#onVoid(request, results[0]);
    this.#hasBegun ||= request.statement.session === this.#session.id && !this.#session.isReadOnly;
    const provenance = this.#deps.identity.trust.verifies
      ? { index: BigInt(index), verified: true, node: null }
      : singleNodeProvenance(signed.signer, index);
    let wasBusy = false;
    for (const [i, command] of commands.entries()) {
      if (command === null) continue;
      const result = decodeAnyCommandResult(results[i]);
      const retry = retryModeOf(command.type, result, commands.length);
      wasBusy ||= retry === 'batched';
      if (retry !== null) this.#waiting.add(command, retry);
      else if (command.wantsReceipt === true && canResultHaveReceipt(result))
        this.receipts.gather(request, command, { result, provenance }, agreed);
      else command.caller.resolve({ result, provenance });
    }
    this.#waiting.onExecuted(commands.length, wasBusy);
  }
}

function rejectAll(
  { commands }: InFlightRequest,
  errorOf: (command: QueuedCommand) => TangaroaError,
): void {
  for (const command of commands) command?.caller.reject(errorOf(command));
}
