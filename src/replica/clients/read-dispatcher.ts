/** Answers a client's verified read from the source that its query names: the state machine, the disk or the status. */
import { unreachable } from '../../base/assert.ts';
import { reportBug } from '../../base/bug.ts';
import { limits } from '../../base/limits.ts';
import type { ClientId, Hash, LogIndex, Epoch } from '../../consensus/model/ids.ts';
import type { RefusalCode } from '../../consensus/model/message.ts';
import { encodeError } from '../../machine/error-result.ts';
import type { RequestingClient } from '../../machine/raw.ts';
import type { MinIndexQuery } from '../../wire/min-index-query.ts';
import { messageIdForRefusal } from '../../wire/client.ts';
import { decodeQueuedReadQuery, type ReadQuery } from '../../wire/read-query.ts';
import { answerIdOf, type ClientResponder, type ReceivedRead } from './client-responder.ts';
import { DeferredReads } from './deferred-reads.ts';
import { MinIndexReadQueue } from './min-index-reads.ts';
import type { ClientFairScheduler } from './client-scheduler.ts';
import { ReplicaHostFailure } from '../failure.ts';
import { countRejectedCommands } from '../node-metrics.ts';
import type { ClientConnection, DiskQueryResult } from '../ports.ts';
import { ReadIndexQueue } from './read-index-queue.ts';
import type { ReadQueue } from './read-queue.ts';
import type { ReceiptHandler } from './receipt-handler.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';
import { answerEvidenceQuery, answerStatusQuery, type LocalNodeStatus } from './status.ts';
import { WatchSubscriptions } from './watch-subscriptions.ts';
import { WORK_COST_US } from '../work.ts';

export interface ReadDispatcherDeps
  extends
    Pick<ReplicaComponentDeps, 'context' | 'epoch' | 'roleOf' | 'replyModes' | 'links'>,
    Pick<ReplicaComponentDeps, 'machine' | 'answerSnapshot' | 'answerNextKey'>,
    Pick<ReplicaComponentDeps, 'log' | 'counters' | 'refusals' | 'nowMs'> {
  readonly responder: ClientResponder;
  readonly scheduler: ClientFairScheduler;
  /**
   * G6: whether this node has applied its epoch's last entry, but a crash has lost the proof that starts the next
   * epoch.
   */
  readonly isPastEpoch: () => boolean;
  /** The index of this node's highest-ranked prepare certificate. */
  readonly prepared: () => LogIndex;
  readonly receipts: Pick<ReceiptHandler, 'answer'>;
  readonly requestReadIndex: () => void;
  readonly status: () => LocalNodeStatus;
}

const PAST_EPOCH =
  'this node has not yet confirmed the current epoch with its peers; ask another node';
const MANY_READS = `this client has reached the limit of ${limits.readsPerClientMax} pending reads; wait for their answers`;
/** After any error, the client orders its read in the log. */
const NO_READ_INDEX: Uint8Array = encodeError('busy');

/** The reason for refusing a client that only a later epoch lists. */
export function describeStaleEpoch(epoch: Epoch): string {
  return `this node is still in epoch ${epoch}, which does not list this client; ask another node`;
}

export class ReadDispatcher {
  readonly #deps: ReadDispatcherDeps;
  readonly #reads: DeferredReads;
  readonly #isStopping: () => boolean;
  readonly #awaited: MinIndexReadQueue;
  readonly #linearizable: ReadIndexQueue;
  readonly #watched: WatchSubscriptions;
  /** C5: the last index for which a poll has waited in vain. */
  #overdue = 0;

  constructor(deps: ReadDispatcherDeps, reads: ReadQueue, isStopping: () => boolean) {
    this.#deps = deps;
    this.#reads = new DeferredReads({ links: deps.links, reads });
    this.#isStopping = isStopping;
    const { machine, context, responder, replyModes, roleOf, nowMs } = deps;
    const answer = (read: ReceivedRead): void => {
      const { prepared = 0 } = read;
      if (prepared > machine.applied.index) this.#overdue = prepared;
      this.dispatch(read, decodeQueuedReadQuery(read.query));
    };
    this.#awaited = new MinIndexReadQueue({ replyModes, nowMs, answer });
    this.#linearizable = new ReadIndexQueue({
      applied: () => machine.applied.index,
      request: deps.requestReadIndex,
      answer: (read) => this.#enqueue(read),
      fail: (read) => this.#reply(read, NO_READ_INDEX),
    });
    this.#watched = new WatchSubscriptions({
      machine,
      context,
      responder,
      roleOf,
      nowMs,
      charge: (client, us) => this.#charge(client, us),
      enqueueRead: (client, read) => reads.add(client, 0, read),
    });
    machine.onItem((key) => this.#watched.wrote(key));
  }

  applied(index: LogIndex): void {
    this.#awaited.onApplied(index);
    this.#linearizable.onApplied(index);
    this.#watched.applied();
  }

  onReadIndex(index: LogIndex | null): void {
    this.#linearizable.onReadIndex(index);
  }

  /** Called after each pass over the clients' frames, so that the reads of one pass share a read index. */
  flush(): void {
    this.#linearizable.flush();
  }

  tick(): void {
    this.#awaited.tick();
    this.#watched.tick();
  }

  /** Drops a connection's deferred reads, long-polling queries (C8) and watch subscriptions (C9). */
  drop(ended: ClientConnection): void {
    this.#reads.drop(ended);
    this.#awaited.drop(ended);
    this.#watched.drop(ended);
  }

  /** Does the same for all connections, and fails reads that need a read index. */
  clear(): void {
    this.#reads.clear();
    this.#awaited.clear();
    this.#linearizable.close();
    this.#watched.clear();
  }

  dispatch(read: ReceivedRead, query: ReadQuery): void {
    const { context, status, replyModes, receipts, answerSnapshot, answerNextKey } = this.#deps;
    const { nonce } = read.statement;
    switch (query.type) {
      case 'status':
        return this.#report(read, () => answerStatusQuery(status(), context));
      case 'evidence':
        return this.#report(read, () => answerEvidenceQuery(query.id, status(), context));
      case 'reply-mode':
        replyModes.set(read.from, nonce.slice(0, nonce.length / 2), query.mode);
        return this.#reply(read, new Uint8Array());
      case 'awaited':
        return this.#await(read, query.awaited);
      case 'read-index':
        if (this.#isStopping()) return this.#reply(read, NO_READ_INDEX);
        return this.#linearizable.add({ ...read, query: query.query });
      case 'poll':
        return this.#poll(read);
      case 'watch':
        return this.#watched.subscribe(read, query.watch);
      case 'receipt':
        return this.#enqueue(read, (requester) => receipts.answer(query.request, requester, nonce));
      case 'snapshot':
        return this.#enqueue(read, (requester) => answerSnapshot?.(query.snapshot, requester));
      case 'next-key':
        return this.#enqueue(read, (requester) => answerNextKey?.(requester, nonce));
      case 'machine':
        return this.#enqueue(read);
      default:
        return unreachable(query);
    }
  }

  /**
   * C8: answers the inner query once entry `since` is applied. The reply still carries the digest of the outer query,
   * which covers that index.
   */
  #await(read: ReceivedRead, { since, query }: MinIndexQuery): void {
    const inner = { ...read, query };
    const isWaiting =
      since > this.#deps.machine.applied.index &&
      !this.#isStopping() &&
      this.#awaited.add(inner, since, limits.awaitedReadMs);
    if (!isWaiting) this.dispatch(inner, decodeQueuedReadQuery(query));
  }

  /**
   * C5: answers a poll once this node has applied what it has prepared now, so that the client need not ask again. A
   * node that cannot keep up answers at once, because its prepared index may be all that the client lacks.
   */
  #poll({ kind, statement, signature, query, from }: ReceivedRead): void {
    const prepared = this.#deps.prepared();
    const poll = { kind, statement, signature, query, from, prepared };
    const { index } = this.#deps.machine.applied;
    const isWaiting =
      prepared > index &&
      index >= this.#overdue &&
      !this.#isStopping() &&
      this.#awaited.add(poll, prepared, limits.pollWaitMs);
    if (!isWaiting) this.#enqueue(poll);
  }

  /** Queues a read. `readDisk` answers it if that returns a result; otherwise the state machine does. */
  #enqueue(
    read: ReceivedRead,
    readDisk?: (requester: RequestingClient) => Promise<DiskQueryResult> | undefined,
  ): void {
    const { machine, responder, roleOf } = this.#deps;
    const { client } = read.statement;
    if (roleOf(client) === null)
      return this.#refuse(read, 'stopping', describeStaleEpoch(this.#deps.epoch));
    // C5: refuse reads once this epoch has ended, because the next epoch's voters may have committed newer entries.
    if (this.#deps.isPastEpoch()) return this.#refuse(read, 'stopping', PAST_EPOCH);
    const run = async (): Promise<void> => {
      const requester = { id: client, role: roleOf(client) ?? '' };
      const fromDisk = readDisk?.(requester);
      if (fromDisk !== undefined) {
        const { result, digest } = await fromDisk.catch((error: unknown): DiskQueryResult => ({
          result: this.#contain(read, error),
        }));
        return this.#reply(read, result, digest);
      }
      const { applied, result, work } = await machine.query(read.query, requester);
      this.#charge(client, work * WORK_COST_US.operation);
      countRejectedCommands(this.#deps, client, [read.query], [result], this.#deps.nowMs());
      responder.readReply(read, applied as LogIndex, result);
    };
    const refuse = (): void => this.#refuse(read, 'overloaded', MANY_READS);
    const answerId = answerIdOf(read, this.#deps.epoch);
    this.#reads.add({ from: read.from, answerId, queryBytes: read.query.length, run, refuse });
  }

  /** Answers a query from the node's status. */
  #report(read: ReceivedRead, answer: () => Uint8Array): void {
    this.#charge(read.statement.client, WORK_COST_US.statusReport);
    let result: Uint8Array;
    try {
      result = answer();
    } catch (error) {
      result = this.#contain(read, error);
    }
    this.#reply(read, result);
  }

  /** A2: the result of a query that has thrown. @throws ReplicaHostFailure if the log or the state is unreadable */
  #contain({ statement }: ReceivedRead, error: unknown): Uint8Array {
    if (error instanceof ReplicaHostFailure) throw error;
    reportBug(this.#deps.log, `a query of client ${statement.client}`, error);
    return encodeError('command-failed');
  }

  #reply(read: ReceivedRead, result: Uint8Array, digest?: Hash): void {
    const { machine, responder } = this.#deps;
    responder.readReply(read, machine.applied.index as LogIndex, result, digest);
  }

  #refuse(read: ReceivedRead, code: RefusalCode, detail: string): void {
    const first = messageIdForRefusal(read);
    this.#deps.responder.refuse(read.from, { code, first, detail });
  }

  #charge(client: ClientId, us: number): void {
    this.#deps.scheduler.charge(client, us, this.#deps.nowMs());
  }
}
