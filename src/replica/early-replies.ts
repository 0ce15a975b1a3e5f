/** C7: answers requests as soon as this voter has prepared them, if the client wants early replies. */
import type { Entry } from '../consensus/model/entry.ts';
import type { Hash, LogIndex, Term } from '../consensus/model/ids.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import type { RequestOutcome } from '../machine/machine.ts';
import { EARLY_REPLIES_QUERY, encodeEarlyReply, sessionNonce } from '../wire/early-reply.ts';
import type { ClientResponder } from './client-responder.ts';
import { requestsOf } from './machine-entry.ts';
import type { ReplicaComponentDeps } from './replica-deps.ts';

export interface EarlyRepliesDeps extends Pick<
  ReplicaComponentDeps,
  'context' | 'machine' | 'replyKinds'
> {
  readonly answers: Pick<ClientResponder, 'readReply'>;
}

interface AnsweredEntry {
  readonly hash: Hash;
  readonly term: Term;
  readonly digests: Set<Hash>;
}

export class EarlyReplies {
  readonly #deps: EarlyRepliesDeps;
  readonly #queryDigest: Hash;
  readonly #answered = new Map<LogIndex, AnsweredEntry>();

  constructor(deps: EarlyRepliesDeps) {
    this.#deps = deps;
    this.#queryDigest = deps.context.digest(EARLY_REPLIES_QUERY);
  }

  get isWanted(): boolean {
    return this.#deps.replyKinds.hasEarly;
  }

  /** This voter has prepared the entry in `term`, and executed it. */
  executed(entry: Entry, outcomes: readonly RequestOutcome[], term: Term): void {
    const { answers, replyKinds, machine } = this.#deps;
    const { index } = entry.header;
    const digests = new Set<Hash>();
    this.#answered.set(index, { hash: entry.hash, term, digests });
    const requests = requestsOf(entry);
    for (const [at, request] of requests.entries()) {
      const { statement, digest } = request;
      const { client, session } = statement;
      const outcome = outcomes[at];
      // A request that is void here may still be executed, because only a committed entry decides.
      const results = outcome?.index === index ? outcome.results : null;
      if (results === null || session === undefined) continue;
      if (replyKinds.of(request, requests) !== 'early') continue;
      digests.add(digest);
      const reply = encodeEarlyReply({ term, index, requestDigest: digest, results });
      const nonce = sessionNonce(session);
      const read = { kind: 'read', client, nonce, queryDigest: this.#queryDigest } as const;
      answers.readReply({ statement: read }, machine.applied.index as LogIndex, reply);
    }
  }

  /** Called when a client repeats a request, because its early reply was lost or too few voters sent one. */
  onRequest({ digest }: Pick<ClientRequest, 'digest'>): void {
    for (const { digests } of this.#answered.values()) digests.delete(digest);
  }

  /**
   * The requests of a committed entry whose early replies suffice. There are none if the entry was committed in a later
   * term than the early replies name, because early replies of several terms do not count together. There are also none
   * if the early replies were about another entry at this index.
   */
  takeAnswered({ header: { index }, hash }: Entry, term: Term): ReadonlySet<Hash> {
    const answered = this.#answered.get(index);
    this.#answered.delete(index);
    const isFinal = answered?.term === term && answered.hash === hash;
    return isFinal ? answered.digests : new Set();
  }
}
