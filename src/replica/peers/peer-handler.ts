/**
 * Handles frames of peers round-robin: decodes them, asks the core whether they matter (M6), and verifies them. It does
 * a limited amount of work per turn of the event loop, so that clients, heartbeats and the disk are not starved (L2).
 */
import type { DecodeResult } from '../../base/binary.ts';
import { FairQueue } from '../../base/fair-queue.ts';
import { limits } from '../../base/limits.ts';
import type { Core, CoreEvent } from '../../consensus/core.ts';
import type { ClientId, NodeId, Term } from '../../consensus/model/ids.ts';
import type { RequestCountAndBytes } from '../machine-entry.ts';
import type { PeerRateLimiter } from './peer-rate-limiter.ts';
import type { AcceptanceClaim } from './stuck-voters.ts';
import type { Links } from '../ports.ts';
import type { AnyPeerMessage, InboundPeerMessage, PeerMessageCodec } from '../protocol.ts';
import type { ReportCounters, QueueSizes } from '../../wire/report.ts';
import { DROPPED_SHARE, frameReadUs, WORK_COST_US } from '../work.ts';

export interface PeerHandlerDeps<M> {
  readonly wire: Omit<PeerMessageCodec<M>, 'encode' | 'entries'>;
  readonly links: Pick<Links, 'closePeer'>;
  readonly rateLimiter: PeerRateLimiter;
  readonly counters: ReportCounters;
  /** Whether the configuration lists a client. */
  readonly isClient: (id: ClientId) => boolean;
  /** Whether neither this epoch nor a later one lists a peer. */
  readonly isRemoved: (peer: NodeId) => boolean;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly core: Pick<Core<M>, 'wants' | 'trim' | 'basicStatus' | 'proven' | 'certified'>;
  readonly onEvent: (event: CoreEvent<M>) => void;
  /** Called with the cost of a message that is charged to nobody, before the core gets it. */
  readonly onFreeWork: (us: number) => void;
  /** Called for each Response, also for those that the core does not want. */
  readonly onClaim?: (peer: NodeId, claim: AcceptanceClaim) => void;
}

/** A decoded message from a peer. `us` is the cost of decoding it, in microseconds. */
interface DecodedArrival<M> extends InboundPeerMessage<M> {
  readonly bytes: number;
  readonly us: number;
}

interface ForwardedLoad {
  readonly term: Term;
  bytes: number;
  readonly requests: Map<ClientId, number>;
}

export class PeerHandler<M extends AnyPeerMessage> {
  readonly #deps: PeerHandlerDeps<M>;
  /** S4: how many bytes of requests a voter may forward. */
  readonly #shareBytes: number;
  readonly #inbox = new FairQueue<NodeId, Uint8Array>({
    laneBytesMax: limits.peerQueueBytesMax,
    bytesMax: limits.peerQueuesBytesMax,
  });
  /**
   * S4: for each voter, the requests that it forwarded needlessly in the last term that this node led: their total
   * bytes, and their number per client.
   */
  readonly #forwarded = new Map<NodeId, ForwardedLoad>();
  /** The peers whose link was closed during the current call of `drain`. Their remaining frames are ignored. */
  readonly #closed = new Set<NodeId>();

  constructor(options: { readonly shareBytes: number }, deps: PeerHandlerDeps<M>) {
    this.#shareBytes = options.shareBytes;
    this.#deps = deps;
  }

  get queued(): Pick<QueueSizes, 'peerFrames' | 'peerBytes'> {
    return { peerFrames: this.#inbox.length, peerBytes: this.#inbox.bytes };
  }

  isReady(nowMs: number): boolean {
    return this.#inbox.hasFor((peer) => this.#mayServe(peer, nowMs));
  }

  /** L2: charges a peer, and returns for how many milliseconds the node must not read from it. */
  charge(peer: NodeId, us: number): number {
    const { rateLimiter, nowMs } = this.#deps;
    rateLimiter.charge(peer, us, nowMs());
    return rateLimiter.waitMs(peer, nowMs());
  }

  /** L2: credits peers for forwarding these requests, which this node has ordered. */
  creditForwards(load: RequestCountAndBytes): void {
    this.#deps.rateLimiter.creditForwards(load);
  }

  /** L2: queues a frame. If the queue is full, a frame is dropped, as on any network. */
  push(from: NodeId, frame: Uint8Array): void {
    const { counters, wire } = this.#deps;
    // A socket delivers hundreds of thousands of such frames before the next drain, unless they pause it.
    if (frame.length < (wire.frameBytesMin ?? 0)) this.charge(from, WORK_COST_US.frame);
    counters.framesDropped += this.#inbox.push(from, frame, frame.length);
  }

  clear(): void {
    this.#inbox.clear();
  }

  /**
   * Handles waiting frames, one peer after another, until the time budget for this turn of the event loop is used up.
   */
  drain(nowMs: number): void {
    const { rateLimiter, core, wire } = this.#deps;
    this.#closed.clear();
    rateLimiter.certified(core.certified());
    const arrivals: DecodedArrival<M>[] = [];
    for (let us = 0; us < limits.turnUs;) {
      const next = this.#inbox.take((peer) => this.#mayServe(peer, nowMs));
      if (next === null) break;
      const { key: from, item: frame, bytes } = next;
      const message = this.#decode(from, frame, nowMs);
      const signatures = message === null ? 0 : wire.signatures(message);
      const contentUs = message === null ? 0 : (wire.contentUs?.(message, bytes) ?? 0);
      const readUs = frameReadUs(bytes) + contentUs + signatures * WORK_COST_US.signatureRead;
      us += readUs + signatures * WORK_COST_US.signature;
      if (message !== null) arrivals.push({ from, message, bytes, us: readUs });
    }
    for (const read of wire.arrange(arrivals))
      if (!this.#closed.has(read.from)) this.#verifyAndDeliver(read, nowMs);
  }

  #mayServe(peer: NodeId, nowMs: number): boolean {
    return this.#deps.rateLimiter.waitMs(peer, nowMs) === 0;
  }

  #decode(from: NodeId, frame: Uint8Array, nowMs: number): M | null {
    if (this.#closed.has(from)) return null;
    const { wire, rateLimiter, isRemoved } = this.#deps;
    const skimmed = isRemoved(from) ? this.#skim(from, frame) : null;
    const decoded = skimmed ?? wire.decode(frame);
    if (decoded.ok && decoded.value !== null) return decoded.value;
    rateLimiter.charge(from, frameReadUs(frame.length), nowMs);
    if (!decoded.ok) this.#reject(from, `malformed frame: ${decoded.reason}`);
    return null;
  }

  /**
   * G8, M5: a removed node gets only the proofs that it lacks, and the entries of its own epochs. The proofs depend on
   * nothing but the epoch that it names, so the rest of its frame stays undecoded. Returns null for a fetch.
   */
  #skim(from: NodeId, frame: Uint8Array): DecodeResult<null> | null {
    const { wire, counters, onEvent } = this.#deps;
    const decoded = wire.decodeStatement?.(frame);
    if (decoded?.ok !== true) return decoded ?? null;
    const statement = decoded.value;
    if (statement.kind === 'fetch-entries') return null;
    counters.unwanted++;
    if ('epoch' in statement) onEvent({ type: 'other-epoch', from, epoch: statement.epoch });
    return { ok: true, value: null };
  }

  #verifyAndDeliver({ from, message, bytes, us }: DecodedArrival<M>, nowMs: number): void {
    const { rateLimiter, core, counters, wire, onEvent, onFreeWork, onClaim } = this.#deps;
    const index = wire.acceptedIndex?.(message, from) ?? null;
    if (index !== null)
      onClaim?.(from, { index, verify: () => wire.verify(message, () => []).type === 'verified' });
    if (!core.wants(message, from)) {
      counters.unwanted++;
      const isWithinQuota = message.kind === 'forward' && this.#isWithinQuota(from, message, bytes);
      if (!isWithinQuota) rateLimiter.charge(from, us, nowMs);
      return;
    }
    const before = wire.checked();
    const verdict = wire.verify(core.trim?.(message) ?? message, () => core.proven());
    const spentUs = us + (wire.checked() - before) * WORK_COST_US.signature;
    if (verdict.type !== 'verified' || !wire.isUseful(message, core.basicStatus()))
      rateLimiter.charge(from, spentUs, nowMs);
    else onFreeWork(spentUs);
    switch (verdict.type) {
      case 'verified':
        counters.verified++;
        return onEvent({ type: 'received', from, message: verdict.value });
      case 'invalid':
        return this.#reject(from, `invalid ${message.kind}: ${verdict.reason}`);
      case 'accused':
        counters.rejected++;
        return onEvent(verdict);
      case 'unknown':
        // The link stays open, because the peer may be honest and have only relayed the message.
        counters.rejected++;
        return;
      case 'other-epoch':
        counters.unwanted++;
        onEvent({ type: 'other-epoch', from, epoch: verdict.epoch });
    }
  }

  /**
   * S4: whether a needless Forward is within its voter's free quota. The quota exists because after an election every
   * voter forwards all its requests at once, although the leader has most of them. Charging for that would delay the
   * Responses of honest voters.
   */
  #isWithinQuota(from: NodeId, message: M, bytes: number): boolean {
    const { core, wire, isClient } = this.#deps;
    const { role, term } = core.basicStatus();
    if (role !== 'leader') return false;
    const known = this.#forwarded.get(from);
    const share: ForwardedLoad =
      known?.term === term ? known : { term, bytes: 0, requests: new Map() };
    this.#forwarded.set(from, share);
    share.bytes += bytes;
    for (const { statement } of wire.forwarded(message)) {
      // D5: nothing here is verified, so the peer could invent any number of ids.
      if (!isClient(statement.client)) return false;
      const count = (share.requests.get(statement.client) ?? 0) + 1;
      share.requests.set(statement.client, count);
      if (count > limits.pendingPerClientMax) return false;
    }
    return share.bytes <= this.#shareBytes;
  }

  /** L2: closes the link to a peer, and drops the peer's waiting frames. */
  #reject(from: NodeId, reason: string): void {
    this.#deps.counters.rejected++;
    this.#closed.add(from);
    const { length, bytes } = this.#inbox;
    this.#inbox.drop(from);
    const droppedUs =
      (length - this.#inbox.length) * WORK_COST_US.frame +
      (bytes - this.#inbox.bytes) * WORK_COST_US.byteRead;
    this.charge(from, DROPPED_SHARE * droppedUs);
    this.#deps.links.closePeer(from, reason);
  }
}
