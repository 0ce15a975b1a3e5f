/** R1: sends a client the result of its request, as a signed statement that can be part of a receipt. */
import { limits } from '../../base/limits.ts';
import type { ClientId, LogIndex } from '../../consensus/model/ids.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import type { EntryHeader } from '../../consensus/model/header.ts';
import type { Position } from '../../consensus/model/position.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { RequestStatement } from '../../consensus/model/statement.ts';
import { SESSION_ID_BYTES } from '../../consensus/model/signing.ts';
import { encodeError } from '../../machine/error-result.ts';
import type { SessionLookupResult, RequestOutcome } from '../../machine/machine.ts';
import type { RequestingClient } from '../../machine/raw.ts';
import { encodeExecutionRecord, encodeReceiptQuery } from '../../wire/receipt.ts';
import { requestDigest } from '../../wire/request.ts';
import type { ClientResponder } from './client-responder.ts';
import { rethrowAsReplicaFailure } from '../failure.ts';
import type { DiskQueryResult } from '../ports.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';
import { WORK_COST_US } from '../work.ts';

type KnownRequest = Extract<SessionLookupResult, { readonly type: 'known' }>;

export interface ReceiptHandlerDeps extends Pick<
  ReplicaComponentDeps,
  'context' | 'machine' | 'store' | 'replyModes'
> {
  readonly responder: Pick<ClientResponder, 'sessionReply'>;
  /** The last entry that was passed to the state machine. It is committed, and durable on this node. */
  readonly committed: () => Position;
  readonly charge: (client: ClientId, us: number) => void;
}

export class ReceiptHandler {
  readonly #deps: ReceiptHandlerDeps;
  /**
   * A cache of the newest entries' headers. Clients ask for receipts right after execution, and reading the log would
   * delay the answer by a turn of the event loop.
   */
  readonly #headers = new Map<LogIndex, EntryHeader>();

  constructor(deps: ReceiptHandlerDeps) {
    this.#deps = deps;
  }

  cacheHeader({ header }: Entry): void {
    this.#headers.set(header.index, header);
    this.#headers.delete((header.index - limits.recentHeaders) as LogIndex);
  }

  /**
   * R2: if the client's session has asked for receipts, sends a receipt reply in place of the usual reply. Returns
   * false if the usual reply is still needed.
   */
  sendIfRequested(
    request: ClientRequest,
    { index, results }: RequestOutcome,
    header: EntryHeader,
  ): boolean {
    const { statement } = request;
    const { context, machine, replyModes, responder } = this.#deps;
    const { client, session, count } = statement;
    // Only a single-command request that this entry newly executed in a per-process session gets a receipt reply.
    if (session === undefined || count > 1 || results === null || index !== header.index)
      return false;
    if (replyModes.of(request, [request]) !== 'receipt') return false;
    const queryDigest = context.digest(encodeReceiptQuery(statement));
    const answer = encodeExecutionRecord({ header, results });
    responder.sessionReply(
      { client, session },
      queryDigest,
      machine.applied.index as LogIndex,
      answer,
    );
    return true;
  }

  /** R1: answers a query for the receipt of `request`. */
  async answer(
    request: RequestStatement,
    requester: RequestingClient,
    nonce: string,
  ): Promise<DiskQueryResult> {
    const { client } = request;
    if (client !== requester.id) return { result: encodeError('forbidden') };
    const found = await this.#find(request, nonce.slice(0, 2 * SESSION_ID_BYTES));
    if (found === null) return { result: encodeExecutionRecord(null) };
    const header = await this.#headerAt(found.index as LogIndex, client);
    const results = storedResultsOf(found);
    const execution = header === null || results === null ? null : { header, results };
    return { result: encodeExecutionRecord(execution) };
  }

  /**
   * Looks the request up, first in the per-process session `process`, and then in the session that all processes with
   * the client's key share. A receipt query has no session field, so the caller takes `process` from the start of its
   * nonce. The digest ensures that exactly this request is found.
   */
  async #find(request: RequestStatement, process: string): Promise<KnownRequest | null> {
    const { context, machine } = this.#deps;
    const { client, first, count } = request;
    for (const session of [process, undefined]) {
      const digest = requestDigest({ ...request, session }, context);
      const found = await machine
        .lookup({ client, session, first, count, digest })
        .catch(rethrowAsReplicaFailure('machine-failed'));
      if (found.type === 'known' && found.index > 0) return found;
    }
    return null;
  }

  /** The header of the entry at `index`; null if the log no longer has that entry (K4, K6). */
  async #headerAt(index: LogIndex, client: ClientId): Promise<EntryHeader | null> {
    const recent = this.#headers.get(index);
    if (recent !== undefined) return recent;
    const { store, committed, charge } = this.#deps;
    const read = store.readCommitted(index, committed(), 1, 1);
    const [entry] = await read.catch(rethrowAsReplicaFailure('store-failed'));
    if (entry === undefined) return null;
    charge(client, WORK_COST_US.recordServed + entry.payload.length * WORK_COST_US.byteRead);
    return entry.header;
  }
}

function storedResultsOf(request: KnownRequest): readonly Uint8Array[] | null {
  try {
    return request.results();
  } catch (error) {
    return rethrowAsReplicaFailure('machine-failed')(error);
  }
}
