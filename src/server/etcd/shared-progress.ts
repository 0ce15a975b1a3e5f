/** Shares a node's progress with its etcd API thread through shared memory, which saves most messages between them. */
import type { Progress, NodeProgressFeed } from '../progress.ts';

const APPLIED = 0;
const IS_AWAITED = 1;
const STATES_REPLACED = 2;
const COUNT = 3;

export class SharedMemoryProgress {
  readonly buffer: SharedArrayBuffer;
  readonly #numbers: BigInt64Array;

  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(8 * COUNT)) {
    this.buffer = buffer;
    this.#numbers = new BigInt64Array(buffer);
  }

  /** The log index of the last entry that the node has applied. */
  get applied(): number {
    return Number(Atomics.load(this.#numbers, APPLIED));
  }

  set applied(index: number) {
    Atomics.store(this.#numbers, APPLIED, BigInt(index));
  }

  /**
   * K6: how often the node has replaced its state since this buffer was created. The count only increases while no
   * state can be read. So if it is unchanged across several queries, the state was not replaced between them.
   */
  get statesReplaced(): number {
    return Number(Atomics.load(this.#numbers, STATES_REPLACED));
  }

  countReplacedState(): void {
    Atomics.add(this.#numbers, STATES_REPLACED, 1n);
  }

  /**
   * Whether the node must notify the API when it applies further entries. After setting this, the API reads `applied`
   * again, so that it misses nothing.
   */
  get isAwaited(): boolean {
    return Atomics.load(this.#numbers, IS_AWAITED) === 1n;
  }

  set isAwaited(isAwaited: boolean) {
    Atomics.store(this.#numbers, IS_AWAITED, isAwaited ? 1n : 0n);
  }
}

/**
 * Publishes the applied index until the returned function is called. It calls `notify` when another field has changed,
 * or when the API is waiting.
 */
export function publishProgressToThread(
  progress: NodeProgressFeed,
  shared: SharedMemoryProgress,
  notify: (now: Progress) => void,
): () => void {
  let reported = '';
  const stopCounting = progress.watchEmptying(() => shared.countReplacedState());
  const stopNotifying = progress.watch((now) => {
    shared.applied = now.applied;
    const { applied: _, ...others } = now;
    const text = JSON.stringify(others);
    if (text === reported && !shared.isAwaited) return;
    reported = text;
    notify(now);
  });
  return () => {
    stopCounting();
    stopNotifying();
  };
}
