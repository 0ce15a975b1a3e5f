/** B2: downloads the parts of a snapshot from a cluster. Any node may serve a part, because the digest verifies it. */
import { backoffMs } from '../base/backoff.ts';
import { joinBytes } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import type { TangaroaClient } from '../client/client.ts';
import { TangaroaError } from '../client/errors.ts';
import type { Hash, NodeId } from '../consensus/model/ids.ts';
import { nativeDigest } from '../platform/native-crypto.ts';
import { PART_TIMEOUT_MS } from './download-window.ts';

/** The timeout for one chunk of a part doubles each time it expires, because the network may be slow. */
const CHUNK_TIMEOUT_MS_MAX = 160_000;

/** Most parts fit into one chunk. A manifest, which lists the digests of all parts, may need several. */
const CHUNKS_MAX = 1 + Math.ceil((32 * limits.snapshotPartsMax) / limits.snapshotPartBytesMax);

/** The bytes of a snapshot part, or `gone` if the node does not have the part, or `failed` if the download failed. */
type PartResponse = Uint8Array | 'gone' | 'failed';

/** The time of a failed request counts this many times, and so does the time of the leader, which is the busiest node. */
const PENALTY = 4;
/** A failed request counts as at least this long, so that a node which fails quickly is not always asked first. */
const FAILURE_MS_MIN = 100;

/** The time that the download has spent waiting for one node. */
class NodeTime {
  /** How many requests have timed out since the node last served a part well within the shortest timeout. */
  timeouts = 0;
  #finishedMs = 0;
  readonly #open = new Set<{ readonly sinceMs: number }>();

  get openRequests(): number {
    return this.#open.size;
  }

  spentMs(nowMs: number): number {
    return [...this.#open].reduce((sum, { sinceMs }) => sum + nowMs - sinceMs, this.#finishedMs);
  }

  async measure(response: Promise<PartResponse>): Promise<PartResponse> {
    const request = { sinceMs: performance.now() };
    this.#open.add(request);
    const answer = await response.finally(() => this.#open.delete(request));
    const ms = performance.now() - request.sinceMs;
    this.#finishedMs += typeof answer === 'string' ? PENALTY * Math.max(ms, FAILURE_MS_MIN) : ms;
    if (typeof answer !== 'string' && 2 * ms < PART_TIMEOUT_MS) this.timeouts = 0;
    return answer;
  }
}

/** A part of the largest size needs 1 Mbit/s to arrive within the first timeout. */
function blameLink({ code, message, outcome, retryable, missing }: TangaroaError): TangaroaError {
  const text = `${message}. Or the link is too slow: a backup needs 1 Mbit/s. The copied parts are kept`;
  return new TangaroaError(code, text, { outcome, retryable, missing });
}

export class SnapshotPartFetcher {
  readonly #client: TangaroaClient;
  readonly #signal: AbortSignal;
  readonly #times = new Map<NodeId, NodeTime>();
  #error: unknown = null;

  constructor(client: TangaroaClient, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  /**
   * Fetches a part. Returns null if the nodes that answer have deleted it.
   *
   * @throws TangaroaError if no node answers
   */
  async read(digest: Hash, timeoutMs: number = PART_TIMEOUT_MS): Promise<Uint8Array | null> {
    let isGone = false;
    for (const node of this.#nodes()) {
      const answer = await this.#timeOf(node).measure(this.#readFrom(node, digest, timeoutMs));
      if (typeof answer !== 'string') return answer;
      isGone ||= answer === 'gone';
    }
    if (isGone) return null;
    throw this.#error;
  }

  /**
   * F6: the order in which to ask the nodes. They share the time instead of the parts, so a slow node serves few parts.
   * Unreachable nodes come last.
   */
  #nodes(): readonly NodeId[] {
    const { nodes, leader, missing } = this.#client;
    const nowMs = performance.now();
    const isMissing = (node: NodeId): boolean => missing.some((each) => each.node === node);
    // The added millisecond puts the leader last while no time is spent.
    const weightOf = (node: NodeId): number => {
      const time = this.#timeOf(node);
      // A new request waits behind the open ones, which may have cost no time yet.
      return (time.spentMs(nowMs) + 1) * (time.openRequests + 1) * (node === leader ? PENALTY : 1);
    };
    return nodes.toSorted(
      (a, b) => Number(isMissing(a)) - Number(isMissing(b)) || weightOf(a) - weightOf(b),
    );
  }

  #timeOf(node: NodeId): NodeTime {
    const time = this.#times.get(node) ?? new NodeTime();
    this.#times.set(node, time);
    return time;
  }

  async #readFrom(node: NodeId, digest: Hash, minMs: number): Promise<PartResponse> {
    const chunks: Uint8Array[] = [];
    const timeoutMs = backoffMs(
      { minMs, maxMs: CHUNK_TIMEOUT_MS_MAX },
      this.#timeOf(node).timeouts,
    );
    const call = { timeoutMs, signal: this.#signal };
    try {
      while (chunks.length < CHUNKS_MAX) {
        const from = chunks.length * limits.snapshotPartBytesMax;
        const chunk = await this.#client.snapshots.piece(node, digest, from, call);
        if (chunk.digest === digest) return chunk.result;
        if (from === 0 && chunk.result.length === 0) return 'gone';
        chunks.push(chunk.result);
        if (chunk.result.length < limits.snapshotPartBytesMax) break;
      }
    } catch (error) {
      if (!(error instanceof TangaroaError) || error.code === 'aborted' || error.code === 'closed')
        throw error;
      if (error.code === 'unreachable') this.#timeOf(node).timeouts++;
      const isLate =
        error.code === 'unreachable' && this.#client.missing.every((each) => each.node !== node);
      this.#error = isLate ? blameLink(error) : error;
      return 'failed';
    }
    const all = joinBytes(chunks);
    if (nativeDigest(all) === digest) return all;
    this.#error = new TangaroaError(
      'incompatible',
      `${node} sent snapshot data that does not match its signature`,
      {
        outcome: 'not-applied',
        retryable: true,
      },
    );
    return 'failed';
  }
}
