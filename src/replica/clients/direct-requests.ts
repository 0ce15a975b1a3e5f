/** Plain Raft: only the node that received a request answers it, and the client trusts this node. */
import type { ClientRequest } from '../../consensus/model/request.ts';

/** How many requests that clients sent directly to this node are remembered until their execution. */
export const TRACKED_REQUESTS_MAX = 65_536;

/** Adds a digest, and evicts the oldest one if the set is full. */
export function trackDigest(digests: Set<string>, digest: string): void {
  if (digests.add(digest).size <= TRACKED_REQUESTS_MAX) return;
  for (const oldest of digests) return void digests.delete(oldest);
}

export class DirectRequestTracker {
  readonly #digests = new Set<string>();

  onRequest({ digest }: ClientRequest): void {
    // An evicted request gets no reply. Its client will retry, and get the result from its session.
    trackDigest(this.#digests, digest);
  }

  /** Whether this node sends the result of the request; called once, after it was executed. */
  repliesTo(requestDigest: string): boolean {
    return this.#digests.delete(requestDigest);
  }
}
