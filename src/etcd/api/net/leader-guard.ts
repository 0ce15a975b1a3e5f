/**
 * Clients set the metadata `hasleader` so that a call fails if this node has no leader, and they can try another node.
 * The node counts as leaderless while the cluster does not answer its queries.
 */
import { etcdError, type EtcdError } from '../errors.ts';
import type { Committed } from '../state/committed.ts';

const LOOK_MS = 1_000;
/** Longer than an election takes, so that an election ends no call. */
const PATIENCE_MS = 5_000;

export class LeaderGuard {
  readonly #committed: Pick<Committed, 'silentMs' | 'probe'>;
  /** The functions that end the calls which require a leader. */
  readonly #guarded = new Set<(error: EtcdError) => void>();
  #timer: NodeJS.Timeout | undefined;

  constructor(committed: Pick<Committed, 'silentMs' | 'probe'>) {
    this.#committed = committed;
  }

  get #isLed(): boolean {
    this.#committed.probe(LOOK_MS);
    return this.#committed.silentMs < PATIENCE_MS;
  }

  /** @throws EtcdError if this node has no leader */
  require(): void {
    if (!this.#isLed) throw etcdError('no-leader');
  }

  /** Settles like `call`, but rejects early if the node loses its leader. */
  async whileLed<T>(call: Promise<T>): Promise<T> {
    let end: (error: EtcdError) => void = () => undefined;
    const lost = new Promise<never>((_, reject) => (end = reject));
    if (this.#guarded.size === 0) this.#timer = setInterval(() => this.#look(), LOOK_MS);
    this.#guarded.add(end);
    if (!this.#isLed) end(etcdError('no-leader'));
    try {
      return await Promise.race([call, lost]);
    } finally {
      this.#guarded.delete(end);
      if (this.#guarded.size === 0) clearInterval(this.#timer);
    }
  }

  #look(): void {
    if (this.#isLed) return;
    for (const end of this.#guarded) end(etcdError('no-leader'));
  }
}
