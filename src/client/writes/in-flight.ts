/**
 * Sends and resends requests (C4). A request first goes to the presumed leader. If that node is silent, disconnects or
 * refuses, the request goes to all nodes. Its bytes are always the same (M3).
 */
import type { Hash, NodeId, Term } from '../../consensus/model/ids.ts';
import type { RefusalCode } from '../../consensus/model/message.ts';
import { encodeReceiptQuery } from '../../wire/receipt.ts';
import type { AdmissionWindow, OutstandingBatch } from '../admission.ts';
import type { SignedRequest } from '../identity.ts';
import type { LeaderTracker } from '../connection/leader-tracker.ts';
import type { ClientLink } from '../connection/link.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import { RequestCopies } from './copies.ts';
import type { QueuedCommand } from '../queue.ts';
import { RoundTripEstimator } from './round-trip.ts';
import type { RequestSequenceNumbers } from './session.ts';
import type { NormalizedReply, ReplyTally } from './tally.ts';
import { RequestBroadcastPolicy } from './broadcast-policy.ts';

/** A request: several commands under one signature (C2). Its bytes stay the same whenever it is sent (M3). */
export interface InFlightRequest extends SignedRequest {
  /** The commands in the order of their sequence numbers; null for a command whose caller gave up. */
  readonly commands: (QueuedCommand | null)[];
  /** R1: the digest of the receipt query for this request; null if the request cannot have a receipt. */
  readonly receiptQuery: Hash | null;
  readonly tally: ReplyTally;
  readonly copies: RequestCopies;
  readonly batch: OutstandingBatch;
  readonly firstSentMs: number;
  /** C11: whether the request was broadcast to all voters from the start. */
  readonly isShown: boolean;
  isRepeated: boolean;
  timeoutMs: number;
  resendAtMs: number;
  repliedAtMs: number;
  /** The leader's link, while the request has been sent only there. Null once the request goes to all nodes. */
  sentTo: ClientLink | null;
  readonly refusals: Map<NodeId, RefusalCode>;
}

/** On a high-latency network, the client sends the next request after this time, without waiting for an answer. */
const PACE_MS = 25;

export class InFlightRequests {
  readonly #deps: ClientComponentDeps;
  readonly #leader: LeaderTracker;
  readonly #window: AdmissionWindow;
  readonly #roundTrip = new RoundTripEstimator();
  readonly #broadcasts: RequestBroadcastPolicy;
  /** The requests in flight, in the order of their sequence numbers. */
  readonly requests: Set<InFlightRequest> = new Set();
  /** C14: requests without callers. The client does not resend them, but their answers free their room in the window. */
  readonly #abandoned = new Set<InFlightRequest>();
  #answeredMs = -Infinity;

  constructor(deps: ClientComponentDeps, leader: LeaderTracker, window: AdmissionWindow) {
    this.#window = window;
    this.#deps = deps;
    this.#leader = leader;
    this.#broadcasts = new RequestBroadcastPolicy({
      parameters: () => deps.identity.configuration.parameters,
      quorumRoundTripMs: () => leader.quorumRoundTripMs,
      random: deps.random,
    });
  }

  get callersWaiting(): number {
    let waiting = 0;
    for (const { commands } of this.requests)
      waiting += commands.filter((command) => command !== null).length;
    return waiting;
  }

  /**
   * Whether the next request may be sent before the last one is answered: the latency is high, and `PACE_MS` has
   * passed.
   */
  get isNextDue(): boolean {
    const newestMs = [...this.requests].at(-1)?.firstSentMs ?? -Infinity;
    // The least round trip follows a new leader at once. Only the smoothed one notices that a distant voter is needed.
    const isLong = Math.max(this.#roundTrip.leastMs, this.#roundTrip.smoothedMs) >= 4 * PACE_MS;
    return isLong && this.#deps.clock.monotonicMs() - newestMs >= PACE_MS;
  }

  /**
   * Whether the average latency is below twice the minimum. A higher latency means that requests are queueing at the
   * nodes.
   */
  get isQuick(): boolean {
    return this.#roundTrip.smoothedMs < 2 * this.#roundTrip.leastMs;
  }

  forgetLeastLatency(): void {
    this.#roundTrip.forgetLeast();
  }

  get oldest(): InFlightRequest | null {
    const [oldest = null] = this.requests;
    return oldest;
  }

  find(fits: (request: InFlightRequest) => boolean): InFlightRequest | null {
    return [...this.requests].find(fits) ?? null;
  }

  /** Like `find`, for the request that a reply names, which may be an abandoned one. */
  findAwaited(fits: (request: InFlightRequest) => boolean): InFlightRequest | null {
    return this.find(fits) ?? [...this.#abandoned].find(fits) ?? null;
  }

  /**
   * Signs and sends a new request. `isProvable` says whether nodes may answer it with signatures for a receipt.
   * `bundleBytes` is its size with the commands that the window holds back.
   */
  launch(
    commands: readonly QueuedCommand[],
    numbers: RequestSequenceNumbers,
    isProvable: boolean,
    bundleBytes: number,
  ): void {
    const { clock, digest, identity, links, random } = this.#deps;
    const bytes = commands.map((command) => command.bytes);
    const request = identity.request(numbers, bytes);
    const nowMs = clock.monotonicMs();
    const batch = this.#window.onSend(commands);
    const timeoutMs = this.#roundTrip.timeoutMs(random, this.#window.backlogMs(batch));
    const leader = this.#leader.current;
    const copies = new RequestCopies(request.frame, this.#deps);
    const sentTo = leader !== null && copies.sendTo(leader) ? leader : null;
    if (sentTo === null) for (const link of links.all) copies.sendTo(link);
    const isBroadcast =
      sentTo === null ||
      this.#broadcast(copies, Math.max(request.frame.length, bundleBytes), sentTo, nowMs);
    this.requests.add({
      ...request,
      commands: [...commands],
      receiptQuery:
        isProvable && commands.length === 1 ? digest(encodeReceiptQuery(request.statement)) : null,
      tally: new Map(),
      copies,
      batch,
      firstSentMs: nowMs,
      isShown: isBroadcast,
      isRepeated: false,
      timeoutMs: timeoutMs,
      resendAtMs: nowMs + timeoutMs,
      repliedAtMs: nowMs,
      sentTo,
      refusals: new Map(),
    });
  }

  /** C11: sends a request to the other voters, too, if they should monitor its latency. Returns whether it did. */
  #broadcast(copies: RequestCopies, bytes: number, leader: ClientLink, nowMs: number): boolean {
    const { identity, links } = this.#deps;
    // Nodes of plain Raft do not monitor the leader's latency.
    if (!identity.trust.verifies) return false;
    const isBroadcastPending = this.find(({ isShown: isBroadcast }) => isBroadcast) !== null;
    if (!this.#broadcasts.shouldBroadcast(bytes, isBroadcastPending, nowMs)) return false;
    const { voters } = identity.configuration;
    for (const link of links.all)
      if (link !== leader && voters.includes(link.id)) copies.sendTo(link);
    return true;
  }

  /**
   * Called when the client accepts an answer. A request that was sent only once gives a sample of the round-trip time.
   * `term` is the term in which voters prepared the request, if they name one.
   */
  onAnswer(request: InFlightRequest, results: readonly Uint8Array[], term?: Term): void {
    this.#window.onAnswer(request.batch, results);
    if (this.#abandoned.delete(request)) return;
    this.#remove(request);
    this.#answeredMs = this.#deps.clock.monotonicMs();
    const tookMs = this.#answeredMs - request.firstSentMs;
    for (const voter of request.tally.keys()) this.#leader.onRoundTrip(voter, tookMs);
    this.#leader.onWrite(tookMs);
    this.#leader.onAnswer(request.sentTo, term);
    this.#broadcasts.answered(request.isShown, tookMs, request.tally, this.#answeredMs);
    if (!request.isRepeated) this.#roundTrip.addSample(tookMs, request.sentTo?.id ?? null);
  }

  /** Called when the last caller of a request has left. */
  abandon(request: InFlightRequest): void {
    const { identity, links } = this.#deps;
    if (request.sentTo !== null && !this.isOvertaken(request)) this.#leader.onUnanswered();
    // C14: without a quorum, a missing answer says nothing about the load.
    if (!identity.isQuorum(links.serving().map(({ id }) => id))) return this.cancel(request);
    this.#remove(request);
    this.#abandoned.add(request);
    this.#window.abandon(request.batch, () => this.#abandoned.delete(request));
  }

  /** Ends a request that will get no answer. */
  cancel(request: InFlightRequest): void {
    this.#remove(request);
    this.#window.cancel(request.batch);
  }

  #remove(request: InFlightRequest): void {
    this.requests.delete(request);
    request.copies.releaseAll();
  }

  /** Called when `node` refuses the request. Sends the request to all nodes, unless they have it already. */
  onRefusal(request: InFlightRequest, node: NodeId): void {
    if (this.#leader.current?.id === node) this.#leader.distrust();
    if (request.sentTo !== null) this.#resend(request);
  }

  linkUp(link: ClientLink): void {
    this.#window.forgetAbandoned();
    for (const { sentTo, copies } of this.requests) if (sentTo === null) copies.sendTo(link);
  }

  linkDown(link: ClientLink): void {
    this.#window.forgetAbandoned();
    for (const request of this.requests) {
      request.copies.release(link);
      if (request.sentTo === link) this.#resend(request);
    }
  }

  /**
   * Called when a voter has replied, but more replies are needed. C10: if that voter has executed the request, the
   * other voters should reply soon. So the client resends the request to them after one usual round-trip time.
   */
  onReply(request: InFlightRequest, reply: NormalizedReply): void {
    const nowMs = this.#deps.clock.monotonicMs();
    // Before the first round-trip sample, the time that this request has taken so far serves as the estimate.
    const usualMs = this.#roundTrip.smoothedMs || nowMs - request.firstSentMs;
    request.repliedAtMs = nowMs;
    // C7: after an early reply, only a repeat gets the usual one.
    request.copies.release(this.#deps.links.get(reply.signed.signer));
    // A request that was already resent keeps its timer, because all voters have it.
    if (isFinal(reply) && !request.isRepeated)
      request.resendAtMs = Math.min(request.resendAtMs, nowMs + usualMs);
  }

  /**
   * Whether another request was answered after this one was sent. If so, the cluster works, and this request's delay is
   * no reason to try another leader or to stop asking for early replies (C7).
   */
  isOvertaken({ firstSentMs }: InFlightRequest): boolean {
    return this.#answeredMs > firstSentMs;
  }

  /**
   * C7: whether a request has timed out with too few early replies, and got no reply for half of its timeout. This
   * silence tells missing voters apart from a busy cluster, whose replies keep arriving.
   */
  lacksEarlyReplies(nowMs: number): boolean {
    return [...this.requests].some(
      (request) =>
        nowMs >= request.resendAtMs &&
        !this.isOvertaken(request) &&
        nowMs - request.repliedAtMs >= request.timeoutMs / 2 &&
        [...request.tally.values()].some(({ reply }) => !isFinal(reply)),
    );
  }

  tick(nowMs: number): void {
    this.#window.tick(nowMs);
    for (const request of this.requests)
      if (nowMs >= request.resendAtMs) {
        if (!isFastRetransmit(request)) {
          if (request.isRepeated) this.#leader.distrust();
          else if (!this.isOvertaken(request)) this.#leader.onTimeout();
          this.#roundTrip.onTimeout(request.timeoutMs);
        }
        this.#resend(request);
      }
  }

  sendAgain(): void {
    this.#window.forgetAbandoned();
    for (const request of this.requests) {
      request.tally.clear();
      request.refusals.clear();
      request.copies.releaseAll();
      this.#resend(request);
    }
  }

  #resend(request: InFlightRequest): void {
    const { clock, identity, links, random } = this.#deps;
    const { epoch } = identity.configuration;
    request.isRepeated = true;
    request.sentTo = null;
    request.timeoutMs = this.#roundTrip.timeoutMs(random, this.#window.backlogMs(request.batch));
    request.resendAtMs = clock.monotonicMs() + request.timeoutMs;
    for (const link of links.all) {
      const reply = request.tally.get(link.id)?.reply;
      // C3: a reply of an earlier epoch does not count in this one.
      const hasReplied = isFinal(reply) && reply?.signed.statement.epoch === epoch;
      if (!hasReplied) request.copies.sendTo(link);
    }
  }
}

/**
 * C10: whether a reply has brought the next resend forward, so that it is no timeout. That reply may be a lie, so it
 * excuses only the first resend.
 */
function isFastRetransmit({ tally, isRepeated }: InFlightRequest): boolean {
  return !isRepeated && [...tally.values()].some(({ reply }) => isFinal(reply));
}

/** C7: whether the reply is for a committed entry. An early reply is only for a prepared entry. */
function isFinal(reply: NormalizedReply | undefined): boolean {
  return reply !== undefined && reply.preparedIn === undefined;
}
