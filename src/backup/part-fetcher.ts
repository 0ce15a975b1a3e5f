/** B2: downloads the parts of a snapshot from a cluster. Any node may serve a part, because the digest verifies it. */
import { backoffMs } from '../base/backoff.ts';
import { joinBytes } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import type { TangaroaClient } from '../client/client.ts';
import { TangaroaError } from '../client/errors.ts';
import type { Hash, NodeId } from '../consensus/model/ids.ts';
import { nativeDigest } from '../platform/native-crypto.ts';

/** The timeout for one chunk of a part. It doubles with each failure, because the network may be slow. */
const CHUNK_TIMEOUT = { minMs: 10_000, maxMs: 160_000 } as const;

/** Most parts fit into one chunk. A manifest, which lists the digests of all parts, may need several. */
const CHUNKS_MAX = 1 + Math.ceil((32 * limits.snapshotPartsMax) / limits.snapshotPartBytesMax);

/** The bytes of a snapshot part, or `gone` if the node does not have the part, or `failed` if the download failed. */
type PartResponse = Uint8Array | 'gone' | 'failed';

export class SnapshotPartFetcher {
  readonly #client: TangaroaClient;
  readonly #signal: AbortSignal;
  /** How many parts a node has failed to serve since it last served one. */
  readonly #failures = new Map<NodeId, number>();
  #turn = 0;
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
  async read(digest: Hash): Promise<Uint8Array | null> {
    let isGone = false;
    for (const node of this.#nodes()) {
      const answer = await this.#readFrom(node, digest);
      if (typeof answer !== 'string') {
        this.#failures.delete(node);
        return answer;
      }
      isGone ||= answer === 'gone';
      this.#failures.set(node, (this.#failures.get(node) ?? 0) + 1);
    }
    if (isGone) return null;
    throw this.#error;
  }

  /**
   * The order in which to ask the nodes: round robin, but the leader after the followers, because it is the busiest.
   * Nodes that have failed or are unreachable come last.
   */
  #nodes(): readonly NodeId[] {
    const { nodes, leader, missing } = this.#client;
    const first = this.#turn++ % nodes.length;
    const weightOf = (node: NodeId): number =>
      (missing.some((each) => each.node === node) ? 100 : 0) +
      2 * (this.#failures.get(node) ?? 0) +
      (node === leader ? 1 : 0);
    const inTurn = [...nodes.slice(first), ...nodes.slice(0, first)];
    return inTurn.sort((a, b) => weightOf(a) - weightOf(b));
  }

  async #readFrom(node: NodeId, digest: Hash): Promise<PartResponse> {
    const chunks: Uint8Array[] = [];
    const timeoutMs = backoffMs(CHUNK_TIMEOUT, this.#failures.get(node) ?? 0);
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
      this.#error = error;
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
