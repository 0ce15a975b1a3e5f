/** C10: answers the requests of a committed entry under one signature, if their clients want that. */
import type { Entry } from '../../consensus/model/entry.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { RequestOutcome } from '../../machine/machine.ts';
import type { ClientResponder, SharedReplyItem } from './client-responder.ts';
import { classifyRequests, requestsOfEntry } from '../machine-entry.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';
import { DirectRequestTracker } from './direct-requests.ts';

/**
 * A result larger than this gets a usual reply with its own signature. With a Merkle path it might not fit into a
 * frame, and sharing would save little of its cost.
 */
const RESULT_BYTES_MAX = 65_536;

export interface SharedReplySenderDeps extends Pick<
  ReplicaComponentDeps,
  'replyModes' | 'replyPolicy'
> {
  readonly responder: Pick<ClientResponder, 'shared' | 'unsolicitedOutcome'>;
}

export class SharedReplySender {
  readonly #deps: SharedReplySenderDeps;
  readonly #direct = new DirectRequestTracker();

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
   * further reply from this node, because they got one or because other voters answer them.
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
      // A request that this entry did not newly execute gets a usual reply, which is free unless its client asked (L2).
      if (kind === 'skipped' && !isDirect) {
        responder.unsolicitedOutcome(request, outcome);
        done.add(digest);
      }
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
}

function bytesOf(results: readonly Uint8Array[]): number {
  return results.reduce((sum, { length }) => sum + length, 0);
}
