/**
 * C7: sends early replies to clients that want them. An early reply is sent as soon as this voter has prepared and
 * executed the request, before the commit.
 */
import type { Entry } from '../../consensus/model/entry.ts';
import type { Hash, LogIndex, Term } from '../../consensus/model/ids.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { RequestOutcome } from '../../machine/machine.ts';
import { EARLY_REPLIES_QUERY, encodeEarlyReply } from '../../wire/early-reply.ts';
import type { ClientResponder } from './client-responder.ts';
import { classifyRequests, requestsOfEntry } from '../machine-entry.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';

export interface EarlyReplySenderDeps extends Pick<
  ReplicaComponentDeps,
  'context' | 'machine' | 'replyModes'
> {
  readonly responder: Pick<ClientResponder, 'sessionReply'>;
}

interface AnsweredEntry {
  readonly hash: Hash;
  readonly term: Term;
  readonly digests: Set<Hash>;
}

export class EarlyReplySender {
  readonly #deps: EarlyReplySenderDeps;
  readonly #queryDigest: Hash;
  readonly #answered = new Map<LogIndex, AnsweredEntry>();

  constructor(deps: EarlyReplySenderDeps) {
    this.#deps = deps;
    this.#queryDigest = deps.context.digest(EARLY_REPLIES_QUERY);
  }

  get isWanted(): boolean {
    return this.#deps.replyModes.hasEarly;
  }

  /** Sends the early replies for an entry that this voter has prepared in `term`, and has executed. */
  executed(entry: Entry, outcomes: readonly RequestOutcome[], term: Term): void {
    const { responder, replyModes, machine } = this.#deps;
    const { index } = entry.header;
    const digests = new Set<Hash>();
    this.#answered.set(index, { hash: entry.hash, term, digests });
    const requests = requestsOfEntry(entry);
    for (const { request, outcome, kind } of classifyRequests(entry, outcomes)) {
      const { statement, digest } = request;
      const { client, session } = statement;
      // Send no early reply for a request that this entry did not newly execute. Only a committed entry can settle such
      // a request's outcome.
      const results = kind === 'new' ? outcome.results : null;
      if (results === null || session === undefined) continue;
      if (replyModes.of(request, requests) !== 'early') continue;
      digests.add(digest);
      const reply = encodeEarlyReply({ term, index, requestDigest: digest, results });
      const applied = machine.applied.index as LogIndex;
      responder.sessionReply({ client, session }, this.#queryDigest, applied, reply);
    }
  }

  /**
   * Forgets that a request got an early reply, so that it gets a normal reply after the commit. A client repeats a
   * request if it has received too few early replies.
   */
  onRequest({ digest }: Pick<ClientRequest, 'digest'>): void {
    for (const { digests } of this.#answered.values()) digests.delete(digest);
  }

  /**
   * C7: the digests of this committed entry's requests that were already answered before the commit. The set is empty
   * if those replies were for another entry at this index. It is also empty if they named a term other than `term`,
   * because a client combines only replies of one term.
   */
  takeAnswered({ header: { index }, hash }: Entry, term: Term): ReadonlySet<Hash> {
    const answered = this.#answered.get(index);
    this.#answered.delete(index);
    const isFinal = answered?.term === term && answered.hash === hash;
    return isFinal ? answered.digests : new Set();
  }
}
