/** C10: answers the requests of a committed entry under one signature, if their clients want that. */
import type { Entry } from '../../consensus/model/entry.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import { readErrorCode } from '../../machine/error-result.ts';
import type { RequestOutcome } from '../../machine/machine.ts';
import type { ClientResponder, SharedReplyItem } from './client-responder.ts';
import { classifyRequests, requestsOfEntry } from '../machine-entry.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';
import { DirectRequestTracker, trackDigest } from './direct-requests.ts';

/**
 * A result larger than this gets a usual reply with its own signature. With a Merkle path it might not fit into a
 * frame, and sharing would save little of its cost.
 */
const RESULT_BYTES_MAX = 65_536;

export interface SharedReplySenderDeps extends Pick<
  ReplicaComponentDeps,
  'replyModes' | 'replyPolicy'
> {
  readonly responder: Pick<ClientResponder, 'shared'>;
}

export class SharedReplySender {
  readonly #deps: SharedReplySenderDeps;
  readonly #direct = new DirectRequestTracker();
  /** The digests of the superseded requests that have had their one unrequested reply. */
  readonly #superseded = new Set<string>();

  constructor(deps: SharedReplySenderDeps) {
    this.#deps = deps;
  }

  /**
   * Notes that a client sent this request directly to this node, so that this node replies even in the 'spared' mode.
   */
  onRequest(request: ClientRequest): void {
    if (this.#deps.replyPolicy === undefined) this.#direct.onRequest(request);
  }

  /**
   * C10: sends an entry's results to many clients under one signature. Returns the digests of the requests that need no
   * further reply from this node, because they got one, other voters answer them, or their client has not asked (L2).
   */
  send(entry: Entry, outcomes: readonly RequestOutcome[]): ReadonlySet<Hash> {
    const { responder, replyModes, replyPolicy } = this.#deps;
    // Plain Raft signs nothing, so there is nothing to share.
    if (replyPolicy !== undefined) return new Set();
    const requests = requestsOfEntry(entry);
    const done = new Set<Hash>();
    const shared: SharedReplyItem[] = [];
    for (const { request, outcome, kind } of classifyRequests(entry, outcomes)) {
      const { digest, statement } = request;
      const isDirect = this.#direct.repliesTo(digest);
      const { results } = outcome;
      // L2: a leader can order repeated and void requests at will. Replies to all of them would flood their client.
      if (kind === 'skipped' && !isDirect && !this.#noteSuperseded(outcome)) done.add(digest);
      if (kind !== 'new' || results === null) continue;
      const mode = replyModes.of(request, requests);
      if (mode !== 'shared' && mode !== 'spared') continue;
      const mustReply = mode === 'shared' || isDirect;
      if (mustReply && bytesOf(results) > RESULT_BYTES_MAX) continue;
      done.add(digest);
      if (mustReply) shared.push({ statement, requestDigest: digest, results });
    }
    responder.shared(entry.header, shared);
    return done;
  }

  /**
   * C2: returns true the first time that a request is superseded. That is common when processes share a key. Without a
   * reply, the process would wait for its timeout, and then send the whole request to all voters.
   */
  #noteSuperseded({ digest, index, results }: RequestOutcome): boolean {
    const result = results?.[0];
    if (index !== 0 || result === undefined || this.#superseded.has(digest)) return false;
    if (readErrorCode(result) !== 'superseded') return false;
    trackDigest(this.#superseded, digest);
    return true;
  }
}

function bytesOf(results: readonly Uint8Array[]): number {
  return results.reduce((sum, { length }) => sum + length, 0);
}
