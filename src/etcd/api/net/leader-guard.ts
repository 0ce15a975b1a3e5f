/**
 * Clients set the metadata `hasleader` so that a call fails if this node has no leader, and they can try another node.
 * The node counts as leaderless while the cluster does not answer its queries.
 */
import { etcdError, type EtcdError } from '../errors.ts';
import type { CommitIndexReader } from '../state/commit-index.ts';

const PROBE_INTERVAL_MS = 1_000;
/** The timeout is longer than an election takes, so that calls survive an election. */
const LEADER_TIMEOUT_MS = 5_000;

export class RequireLeaderGuard {
  readonly #committed: Pick<CommitIndexReader, 'silentMs' | 'probe'>;
  /** The functions that end the calls which require a leader. */
  readonly #guarded = new Set<(error: EtcdError) => void>();
  #timer: NodeJS.Timeout | undefined;

  constructor(committed: Pick<CommitIndexReader, 'silentMs' | 'probe'>) {
    this.#committed = committed;
  }

  get #hasLeader(): boolean {
    this.#committed.probe(PROBE_INTERVAL_MS);
    return this.#committed.silentMs < LEADER_TIMEOUT_MS;
  }

  /** @throws EtcdError if this node has no leader */
  require(): void {
    if (!this.#hasLeader) throw etcdError('no-leader');
  }

  /** Settles like `call`, but rejects early if the node loses its leader. */
  async whileLeaderExists<T>(call: Promise<T>): Promise<T> {
    let end: (error: EtcdError) => void = () => undefined;
    const lost = new Promise<never>((_, reject) => (end = reject));
    if (this.#guarded.size === 0) this.#timer = setInterval(() => this.#check(), PROBE_INTERVAL_MS);
    this.#guarded.add(end);
    if (!this.#hasLeader) end(etcdError('no-leader'));
    try {
      return await Promise.race([call, lost]);
    } finally {
      this.#guarded.delete(end);
      if (this.#guarded.size === 0) clearInterval(this.#timer);
    }
  }

  #check(): void {
    if (this.#hasLeader) return;
    for (const end of this.#guarded) end(etcdError('no-leader'));
  }
}
