/**
 * A signed query to one node, and its signed answer: local reads (C5), status reports and session queries. They bypass
 * the log, so the client may safely resend a query, to the same node or to another one (M3).
 */
import { backoffMs } from '../../base/backoff.ts';
import { limits } from '../../base/limits.ts';
import type { Hash, NodeId } from '../../consensus/model/ids.ts';
import { copyError, type TangaroaError } from '../errors.ts';
import {
  clientClosedError,
  clientError,
  queueFullError,
  permanentRefusalError,
  type PlausibleRefusal,
} from '../error-messages.ts';
import type { ClientLink } from '../connection/link.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import type { WaitingCaller, CancelReason } from '../deadlines.ts';
import type { CallOptions } from '../ports.ts';
import type { OpenQuery, PairedAnswer } from './open-queries.ts';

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
  readonly query: OpenQuery;
  /** The node to ask; null for any node. */
  readonly target: ClientLink | null;
  readonly isOwn: boolean;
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
  readonly #pending = new Set<PendingRead>();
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

  /** Whether a caller waits. The client's internal queries do not count. */
  get isBusy(): boolean {
    return [...this.#pending].some(({ isOwn }) => !isOwn);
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
      const target = this.#deps.links.get(node);
      const read: PendingRead = {
        query: this.#deps.queries.open(query, {
          signer: 'member',
          answered: (link, answer) => this.#answered(read, link, answer),
          refused: (link, refusal) => this.#refused(read, link, refusal),
        }),
        target,
        isOwn,
        round,
        linksEnded: target?.ended ?? 0,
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
      this.#pending.add(read);
      round?.waiting.add(read);
      this.#send(read);
    });
  }

  #answered(read: PendingRead, link: ClientLink, reply: PairedAnswer): void {
    const { applied, resultDigest: digest } = reply.signed.statement;
    this.#end(read);
    if (read.round !== null) read.round.hasAnswer = true;
    read.caller.resolve({ node: link.id, index: applied, result: reply.result, digest });
    // This answer frees capacity at the node, so the client sends it the oldest waiting query that it may answer.
    for (const next of this.#pending)
      if (next.asked === null && next.attempts === 0 && (next.target ?? link) === link)
        return this.#send(next);
  }

  /**
   * A query to a specific node fails if that node refuses it permanently. A query to any node fails if f+1 nodes do.
   */
  #refused(read: PendingRead, link: ClientLink, { code, detail }: PlausibleRefusal): void {
    if (read.asked !== link) return;
    if (code === 'overloaded' || code === 'stopping') return this.#release(read);
    read.refusedBy.add(link.id);
    if (read.target === link || this.#deps.identity.isBlockingSet(read.refusedBy))
      this.#fail(read, permanentRefusalError(code, detail, 'not-applied'));
    else this.#send(read);
  }

  /** Refusals from the last epoch do not count in the new one. */
  onNewEpoch(): void {
    for (const read of this.#pending) read.refusedBy.clear();
  }

  linkUp(link: ClientLink): void {
    for (const read of this.#pending)
      if (read.asked === null && (read.target ?? link) === link) this.#send(read);
  }

  linkDown(link: ClientLink): void {
    for (const read of this.#pending) if (read.asked === link) this.#send(read);
  }

  tick(nowMs: number): void {
    for (const read of this.#pending)
      if (read.round !== null && isOver(read.round))
        read.caller.giveUp({ type: 'timeout', afterMs: 0 });
      else if (nowMs >= read.resendAtMs) this.#send(read);
  }

  failAll(error: TangaroaError): void {
    for (const read of this.#pending) this.#fail(read, errorOf(read, error));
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
    if (!read.query.sendTo(link)) return;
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
    this.#pending.delete(read);
    read.query.close();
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
