/** R1: sends a client the result of its request, as a signed statement that can be part of a receipt. */
import { limits } from '../base/limits.ts';
import type { ClientId, LogIndex } from '../consensus/model/ids.ts';
import type { Entry } from '../consensus/model/entry.ts';
import type { Header } from '../consensus/model/header.ts';
import type { Position } from '../consensus/model/position.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import type { RequestStatement } from '../consensus/model/statement.ts';
import { SESSION_BYTES } from '../consensus/model/signing.ts';
import { encodeError } from '../machine/error-result.ts';
import type { Lookup, Outcome } from '../machine/machine.ts';
import type { Asker } from '../machine/raw.ts';
import { sessionNonce } from '../wire/early-reply.ts';
import { encodeExecution, encodeReceiptQuery } from '../wire/receipt.ts';
import { requestDigest } from '../wire/request.ts';
import type { Answers } from './answers.ts';
import { failedAs } from './failure.ts';
import type { AnswerFromDisk } from './ports.ts';
import type { PartDeps } from './replica-deps.ts';
import { WORK_US } from './work.ts';

type Known = Extract<Lookup, { readonly type: 'known' }>;

export interface ReceiptHandlerDeps extends Pick<
  PartDeps,
  'context' | 'machine' | 'store' | 'replyKinds'
> {
  readonly answers: Pick<Answers, 'readReply'>;
  /** The last entry that the machine was given: committed, and durable on this node. */
  readonly committed: () => Position;
  readonly charge: (client: ClientId, us: number) => void;
}

export class ReceiptHandler {
  readonly #deps: ReceiptHandlerDeps;
  /**
   * The headers of the newest entries. Clients ask for receipts right after execution, and reading the log would take a
   * turn of the event loop.
   */
  readonly #headers = new Map<LogIndex, Header>();

  constructor(deps: ReceiptHandlerDeps) {
    this.#deps = deps;
  }

  /** Caches the header of an executed entry. */
  note({ header }: Entry): void {
    this.#headers.set(header.index, header);
    this.#headers.delete((header.index - limits.recentHeaders) as LogIndex);
  }

  /**
   * R2: sends an unsolicited receipt reply instead of the usual reply, if the session has asked for that. Returns false
   * if the usual reply is still needed.
   */
  tell(request: ClientRequest, { index, results }: Outcome, header: Header): boolean {
    const { statement } = request;
    const { context, machine, replyKinds, answers } = this.#deps;
    const { client, session, count } = statement;
    // A request that was void, or that was executed before, gets no receipt from this entry.
    if (session === undefined || count > 1 || results === null || index !== header.index)
      return false;
    if (replyKinds.of(request, [request]) !== 'receipt') return false;
    const queryDigest = context.digest(encodeReceiptQuery(statement));
    const question = { kind: 'read', client, nonce: sessionNonce(session), queryDigest } as const;
    const answer = encodeExecution({ header, results });
    answers.readReply({ statement: question }, machine.applied.index as LogIndex, answer);
    return true;
  }

  /** R1: answers a query for the receipt of `request`. */
  async answer(request: RequestStatement, asker: Asker, nonce: string): Promise<AnswerFromDisk> {
    const { client } = request;
    if (client !== asker.id) return { result: encodeError('forbidden') };
    const found = await this.#find(request, nonce.slice(0, 2 * SESSION_BYTES));
    if (found === null) return { result: encodeExecution(null) };
    const header = await this.#headerAt(found.index as LogIndex, client);
    const results = found.results();
    const execution = header === null || results === null ? null : { header, results };
    return { result: encodeExecution(execution) };
  }

  /**
   * Finds the request in the process's session, or else in the key's shared session. The query has no session field,
   * but its nonce begins with the session. The digest ensures that the session recorded exactly this request with these
   * commands.
   */
  async #find(request: RequestStatement, process: string): Promise<Known | null> {
    const { context, machine } = this.#deps;
    const { client, first, count } = request;
    for (const session of [process, undefined]) {
      const digest = requestDigest({ ...request, session }, context);
      const found = await machine.lookup({ client, session, first, count, digest });
      if (found.type === 'known' && found.index > 0) return found;
    }
    return null;
  }

  /** Null if the log begins above this entry (K4, K6). */
  async #headerAt(index: LogIndex, client: ClientId): Promise<Header | null> {
    const recent = this.#headers.get(index);
    if (recent !== undefined) return recent;
    const { store, committed, charge } = this.#deps;
    const read = store.readCommitted(index, committed(), 1, 1);
    const [entry] = await read.catch(failedAs('store-failed'));
    if (entry === undefined) return null;
    charge(client, WORK_US.recordServed + entry.payload.length * WORK_US.byteRead);
    return entry.header;
  }
}
