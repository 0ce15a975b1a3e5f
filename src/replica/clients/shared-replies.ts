/** C10: answers the requests of a committed entry under one signature, if their clients want that. */
import type { Entry } from '../../consensus/model/entry.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { RequestOutcome } from '../../machine/machine.ts';
import type { ClientResponder, SharedReplyItem } from './client-responder.ts';
import { requestsOfEntry } from '../machine-entry.ts';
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
  readonly responder: Pick<ClientResponder, 'shared'>;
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
   * further reply from this node, because they got such a reply or because other voters answer them.
   */
  send(entry: Entry, outcomes: readonly RequestOutcome[]): ReadonlySet<Hash> {
    const { responder, replyModes, replyPolicy } = this.#deps;
    // Plain Raft signs nothing, so there is nothing to share.
    if (replyPolicy !== undefined) return new Set();
    const requests = requestsOfEntry(entry);
    const done = new Set<Hash>();
    const shared: SharedReplyItem[] = [];
    for (const [at, request] of requests.entries()) {
      const { digest, statement } = request;
      const isDirect = this.#direct.repliesTo(digest);
      const { index, results } = outcomes[at] as RequestOutcome;
      // A request that this entry did not newly execute gets a usual reply.
      if (index !== entry.header.index || results === null) continue;
      const kind = replyModes.of(request, requests);
      if (kind !== 'shared' && kind !== 'spared') continue;
      const mustReply = kind === 'shared' || isDirect;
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
