/**
 * A signed query to one node, and its signed answer: local reads (C5), status reports and session queries. They bypass
 * the log, so the client may safely resend a query, to the same node or to another one (M3).
 */
import { backoffMs } from '../../base/backoff.ts';
import { toHex } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { Hash, NodeId } from '../../consensus/model/ids.ts';
import type { ReadReply, RefusalBody } from '../../consensus/model/message.ts';
import { copyError, type TangaroaError } from '../errors.ts';
import {
  clientClosedError,
  clientError,
  queueFullError,
  permanentRefusalError,
} from '../error-messages.ts';
import type { ClientLink } from '../connection/link.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import type { WaitingCaller, CancelReason } from '../deadlines.ts';
import type { CallOptions } from '../ports.ts';

const PENDING_MAX = 4_096;
/** The most queries in flight to a node: half of what the node accepts from a client (L2). */
const READS_PER_NODE_MAX: number = limits.readsPerClientMax / 2;
const RESEND = { minMs: 400, maxMs: 3_000 } as const;

/**
 * Queries that go to several nodes together. Once the reachable nodes have answered, the client stops waiting for the
 * others, because operators often ask while a node is down.
 */
export interface MultiNodeQuery {
  readonly waiting: Set<PendingRead>;
  hasAnswer: boolean;
}

export interface LocalReadOptions {
  /** Whether this is an internal query of the client, which bypasses the limits on waiting and in-flight queries. */
  readonly isOwn?: boolean;
  readonly round?: MultiNodeQuery | null;
}

interface PendingRead {
  readonly nonce: string;
  readonly query: Uint8Array;
  /** The node to ask; null for any node. */
  readonly target: ClientLink | null;
  readonly isOwn: boolean;
  frame: Uint8Array | null;
  /** The node at which the query is in flight. */
  asked: ClientLink | null;
  readonly refusedBy: Set<NodeId>;
  readonly round: MultiNodeQuery | null;
  /** The value of `target.ended` when the query began. A higher value shows that a connection has failed since. */
  readonly linksEnded: number;
  attempts: number;
  resendAtMs: number;
  readonly caller: WaitingCaller<LocalReadAnswer>;
}

export interface LocalReadAnswer {
  readonly node: NodeId;
  /** The log index that the node had applied. */
  readonly index: number;
  readonly result: Uint8Array;
  readonly digest: Hash;
}

export class NodeQuerySender {
  readonly #deps: ClientComponentDeps;
  /** The unanswered queries, oldest first. */
  readonly #pending = new Map<string, PendingRead>();
  readonly #inFlightCounts = new Map<ClientLink, number>();
  #turn: number;
  isClosed = false;

  constructor(deps: ClientComponentDeps) {
    this.#deps = deps;
    // Random, so that clients which start together do not all ask the first node.
    this.#turn = deps.random.below(deps.links.all.length);
  }

  get size(): number {
    return this.#pending.size;
  }

  /**
   * Asks `node`, or any connected node if it is null, and retries until the deadline. `isOwn` marks an internal query
   * of the client, which bypasses the limits on waiting and in-flight queries.
   */
  ask(
    node: NodeId | null,
    query: Uint8Array,
    options: CallOptions | undefined,
    { isOwn = false, round = null }: LocalReadOptions = {},
  ): Promise<LocalReadAnswer> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) throw clientClosedError('not-applied');
      if (!isOwn && this.#pending.size >= PENDING_MAX) throw queueFullError(this.#pending.size);
      // The nonce repeats the same 64 random bits, so that the client can rebuild it from a Refusal, which carries only
      // 64 bits.
      const nonce = toHex(this.#deps.randomBytes(8)).repeat(2);
      const target = this.#deps.links.get(node);
      const read: PendingRead = {
        nonce,
        query,
        target,
        isOwn,
        round,
        linksEnded: target?.ended ?? 0,
        frame: null,
        asked: null,
        refusedBy: new Set(),
        attempts: 0,
        resendAtMs: 0,
        caller: this.#deps.deadlines.begin(options, {
          resolve,
          reject,
          leave: (why) => this.#leave(read, why),
        }),
      };
      this.#pending.set(nonce, read);
      round?.waiting.add(read);
      this.#send(read);
    });
  }

  hasNonce(nonce: string): boolean {
    return this.#pending.has(nonce);
  }

  received(link: ClientLink, reply: ReadReply): void {
    const { nonce, applied, resultDigest: digest } = reply.signed.statement;
    const read = this.#pending.get(nonce);
    if (read === undefined || (read.target !== null && read.target !== link)) return;
    const { trust } = this.#deps.identity;
    const result = (trust.checkWord ?? trust.check)(reply);
    if (typeof result === 'object') return link.drop(result.invalid);
    if (result === 'uncheckable') return;
    this.#end(read);
    if (read.round !== null) read.round.hasAnswer = true;
    read.caller.resolve({ node: link.id, index: applied, result: reply.result, digest });
    // This answer frees capacity at the node, so the client sends it the oldest waiting query that it may answer.
    for (const next of this.#pending.values())
      if (next.asked === null && next.attempts === 0 && (next.target ?? link) === link)
        return this.#send(next);
  }

  /**
   * A query to a specific node fails if that node refuses it permanently. A query to any node fails if f+1 nodes do.
   */
  refused(link: ClientLink, { first, code, detail }: RefusalBody): void {
    const read = this.#pending.get(first.toString(16).padStart(16, '0').repeat(2));
    if (read === undefined || read.asked !== link) return;
    if (code === 'overloaded' || code === 'stopping') return this.#release(read);
    read.refusedBy.add(link.id);
    if (read.target === link || this.#deps.identity.isBlockingSet(read.refusedBy))
      this.#fail(read, permanentRefusalError(code, detail));
    else this.#send(read);
  }

  /** Refusals from the last epoch do not count in the new one. */
  onNewEpoch(): void {
    for (const read of this.#pending.values()) read.refusedBy.clear();
  }

  linkUp(link: ClientLink): void {
    for (const read of this.#pending.values())
      if (read.asked === null && (read.target ?? link) === link) this.#send(read);
  }

  linkDown(link: ClientLink): void {
    for (const read of this.#pending.values()) if (read.asked === link) this.#send(read);
  }

  tick(nowMs: number): void {
    for (const read of this.#pending.values())
      if (read.round !== null && isOver(read.round))
        read.caller.giveUp({ type: 'timeout', afterMs: 0 });
      else if (nowMs >= read.resendAtMs) this.#send(read);
  }

  failAll(error: TangaroaError): void {
    for (const read of this.#pending.values()) this.#fail(read, errorOf(read, error));
  }

  close(): void {
    this.isClosed = true;
    this.failAll(clientClosedError('not-applied'));
  }

  #send(read: PendingRead): void {
    const { clock, identity, links, random } = this.#deps;
    // The client prefers voters, because a joining node may be far behind.
    const serving = links.serving().filter(({ id }) => identity.configuration.voters.includes(id));
    const link = read.target ?? serving[this.#turn++ % serving.length];
    const delayMs = backoffMs(RESEND, read.attempts);
    read.resendAtMs = clock.monotonicMs() + delayMs + random.below(delayMs >> 2);
    this.#release(read);
    if (link?.isUp !== true) return;
    const asked = this.#inFlightCounts.get(link) ?? 0;
    if (!read.isOwn && asked >= READS_PER_NODE_MAX) return;
    read.frame ??= identity.read(read.nonce, read.query);
    if (!link.send(read.frame)) return;
    read.attempts++;
    read.asked = link;
    this.#inFlightCounts.set(link, asked + 1);
    link.expectAnswer();
  }

  #release(read: PendingRead): void {
    if (read.asked === null) return;
    this.#inFlightCounts.set(read.asked, (this.#inFlightCounts.get(read.asked) ?? 0) - 1);
    read.asked = null;
  }

  #leave(read: PendingRead, why: CancelReason): TangaroaError {
    const { links } = this.#deps;
    const { target } = read;
    this.#end(read);
    if (why.type === 'aborted' || target === null) return links.explainNoAnswer(why);
    const fault = target.whyMissing ?? { reason: `no answer within ${why.afterMs} ms` };
    const missing = [{ node: target.id, address: target.member.address, ...fault }];
    return clientError('unreachable', `${target.id} is unavailable: ${fault.reason}`, {
      retryable: true,
      missing,
    });
  }

  #fail(read: PendingRead, error: TangaroaError): void {
    this.#end(read);
    read.caller.reject(error);
  }

  #end(read: PendingRead): void {
    this.#pending.delete(read.nonce);
    read.round?.waiting.delete(read);
    this.#release(read);
  }
}

/** For a query to a specific node, narrows the error's list of missing nodes to that node. */
function errorOf({ target }: PendingRead, error: TangaroaError): TangaroaError {
  if (target === null || error.missing.length === 0) return error;
  return copyError(error, { missing: error.missing.filter(({ node }) => node === target.id) });
}

function isOver({ waiting, hasAnswer }: MultiNodeQuery): boolean {
  const isDisconnected = ({ target, linksEnded }: PendingRead): boolean =>
    target !== null && !target.isUp && target.ended > linksEnded;
  return hasAnswer && [...waiting].every(isDisconnected);
}
