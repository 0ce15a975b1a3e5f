/** W25: checks the locks and elections that servers grant, against the history of all writes. */
import { InvariantViolation } from './checker.ts';
import type { EtcdHistoryChecker } from './etcd-history.ts';

export interface LockGrant {
  readonly who: string;
  readonly name: string;
  readonly key: string;
  readonly lease: bigint;
  /** The revision in the response's header, at which the key existed. */
  readonly revision: number;
}

export class EtcdLockChecker {
  readonly name = 'etcd locks';
  readonly tallies = { 'etcd locks': 0 };
  readonly #history: Pick<EtcdHistoryChecker, 'model'>;
  readonly #held = new Set<LockGrant>();
  /** Why each of these leases must end up without a key. */
  readonly #left = new Map<bigint, string>();

  constructor(history: Pick<EtcdHistoryChecker, 'model'>) {
    this.#history = history;
  }

  /** Returns the function that the program calls before it releases the lock. */
  granted(grant: LockGrant): () => void {
    this.tallies[this.name]++;
    this.#held.add(grant);
    this.executed();
    return () => void this.#held.delete(grant);
  }

  /** A program has left the queue, and keeps its lease. */
  expectNoKey(lease: bigint, how: string): void {
    this.#left.set(lease, how);
  }

  /** The keys that servers have yet to remove. A run fails if one stays. */
  get leftovers(): readonly string[] {
    return [...this.#history.model.newest.values()].flatMap(({ key, lease }) => {
      const how = this.#left.get(lease);
      return how === undefined ? [] : [`${key} is left, although ${how}`];
    });
  }

  /** Each holder with a live lease must have the oldest key of its queue. So there is only one. */
  executed(): void {
    const { model } = this.#history;
    for (const { who, name, key, lease, revision } of this.#held) {
      // C7: a program may see a revision before the model does.
      if (model.revision < revision || !model.leases.has(lease)) continue;
      const [first] = [...model.newest.values()]
        .filter((item) => item.key.startsWith(`${name}/`))
        .sort((a, b) => a.created - b.created);
      if (first?.key !== key)
        throw new InvariantViolation(
          this.name,
          `${who} holds ${key} with a live lease, but at revision ${model.revision} the lock belongs to ${first?.key ?? 'nobody'}`,
        );
    }
  }
}
