/**
 * K6: sends peers the entry headers that prove the snapshot which this node offers. Each peer gets one answer at a
 * time.
 */
import { limits } from '../../base/limits.ts';
import type { LogIndex, NodeId } from '../../consensus/model/ids.ts';
import type { Position } from '../../consensus/model/position.ts';
import { encodeSnapshotFrame } from '../../wire/snapshot.ts';
import { WORK_COST_US } from '../work.ts';
import type { SnapshotManagerDeps } from './ports.ts';

type HeaderServerDeps = Pick<SnapshotManagerDeps, 'store' | 'links' | 'charge'>;

export class SnapshotProofServer {
  readonly #deps: HeaderServerDeps;
  readonly #peersBeingServed = new Set<NodeId>();
  /** For each peer, the lowest index whose header it was sent since the log was last truncated. */
  readonly #lowest = new Map<NodeId, number>();

  constructor(deps: HeaderServerDeps) {
    this.#deps = deps;
  }

  /**
   * L2: resets the peers' quotas. For each offered snapshot, a peer may read the headers once for free, and is charged
   * for further reads.
   */
  renew(): void {
    this.#lowest.clear();
  }

  async serve(peer: NodeId, lowest: LogIndex, to: Position): Promise<void> {
    const { store, links, charge } = this.#deps;
    const from = Math.max(lowest, to.index - limits.offerHeadersMax + 1) as LogIndex;
    if (this.#peersBeingServed.has(peer) || from > to.index) return;
    this.#peersBeingServed.add(peer);
    const { headers, bytes } = await store
      .readAncestors(from, to, limits.offerEntryBytesMax)
      .finally(() => this.#peersBeingServed.delete(peer));
    const last = headers.at(-1);
    if (last !== undefined && to.index < (this.#lowest.get(peer) ?? Infinity))
      this.#lowest.set(peer, last.index);
    else
      charge(
        peer,
        (headers.length + 1) * WORK_COST_US.recordServed + bytes * WORK_COST_US.byteAnswered,
      );
    if (last !== undefined)
      links.sendToPeer(peer, encodeSnapshotFrame({ kind: 'headers', headers }));
  }
}
