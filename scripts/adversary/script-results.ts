/** Finds the results in a traitor's replies, and the command or query that each one answers, for `mapResults`. */
import type { Entry } from '../../src/consensus/model/entry.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type { Reply } from '../../src/library/attack-script.ts';
import {
  decodeBuiltInQuery,
  decodeBuiltInQueryResult,
  encodeBuiltInQueryResult,
} from '../../src/machine/built-in-query.ts';
import { decodeClientMessage } from '../../src/wire/client.ts';
import type { WireContext } from '../../src/wire/context.ts';
import {
  decodeEarlyReply,
  EARLY_REPLIES_QUERY,
  encodeEarlyReply,
} from '../../src/wire/early-reply.ts';
import { answeredQueryDigest } from '../../src/wire/read-nonce.ts';
import { decodeReadQuery } from '../../src/wire/read-query.ts';

/** `command` is undefined if the traitor has not seen it. */
export type ResultMapper = (result: Uint8Array, command: Uint8Array | undefined) => Uint8Array;

/** A reply follows its request or read within far fewer others, even under the lab's highest load. */
const REMEMBERED_MAX = 16_384;

export class ReplyResults {
  readonly #context: WireContext;
  readonly #earlyQueryDigest: string;
  /** The commands of recent requests and the queries of recent reads, by the digest that a reply names. */
  readonly #commands = new Map<string, readonly Uint8Array[]>();

  constructor(context: WireContext) {
    this.#context = context;
    this.#earlyQueryDigest = context.digest(EARLY_REPLIES_QUERY);
  }

  noteClientFrame(frame: Uint8Array): void {
    const decoded = decodeClientMessage(frame, this.#context);
    if (!decoded.ok) return;
    const message = decoded.value;
    if (message.kind === 'client-request') this.#noteRequest(message.request);
    if (message.kind === 'read')
      this.#remember(
        answeredQueryDigest(message.statement, this.#context.digest),
        machineQueriesOf(message.query),
      );
  }

  /** A follower also answers requests that it knows only from the log. */
  noteEntry({ content }: Entry): void {
    if (content.kind === 'batch')
      for (const request of content.requests) this.#noteRequest(request);
  }

  #noteRequest({ digest, commands }: ClientRequest): void {
    this.#remember(digest, commands);
  }

  #remember(digest: string, commands: readonly Uint8Array[]): void {
    this.#commands.delete(digest);
    this.#commands.set(digest, commands);
    if (this.#commands.size > REMEMBERED_MAX)
      this.#commands.delete(this.#commands.keys().next().value as string);
  }

  /** Replaces each result of the reply in place. */
  map(reply: Reply, change: ResultMapper): void {
    const mapAll = (results: readonly Uint8Array[], digest: string): Uint8Array[] =>
      results.map((result, at) => change(result, this.#commands.get(digest)?.[at]));
    if (reply.kind === 'client-reply')
      reply.results = mapAll(reply.results, reply.signed.statement.requestDigest);
    if (reply.kind === 'shared-reply') reply.results = mapAll(reply.results, reply.requestDigest);
    if (reply.kind !== 'read-reply') return;
    const { queryDigest } = reply.signed.statement;
    // C7: an early reply to a write has the form of an answer to this query.
    const early = queryDigest === this.#earlyQueryDigest ? decodeEarlyReply(reply.result) : null;
    const batch = decodeBuiltInQueryResult(reply.result);
    if (early?.ok === true) {
      const { results, requestDigest } = early.value;
      reply.result = encodeEarlyReply({ ...early.value, results: mapAll(results, requestDigest) });
    } else if (batch.ok && batch.value.type === 'all') {
      const results = mapAll(batch.value.results, queryDigest);
      reply.result = encodeBuiltInQueryResult({ type: 'all', results });
    } else reply.result = change(reply.result, this.#commands.get(queryDigest)?.[0]);
  }
}

/** The queries of the state machine that a Read carries, in the order of their results. */
function machineQueriesOf(bytes: Uint8Array): readonly Uint8Array[] {
  const query = decodeReadQuery(bytes);
  if (query.type === 'awaited') return machineQueriesOf(query.awaited.query);
  if (query.type === 'read-index') return machineQueriesOf(query.query);
  if (query.type === 'machine') return [bytes];
  const batch = decodeBuiltInQuery(bytes);
  return batch.ok && batch.value.type === 'all' ? batch.value.queries : [];
}
