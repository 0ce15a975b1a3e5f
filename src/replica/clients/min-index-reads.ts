/** C5, C8: holds client reads until this node has applied a given log index. */
import { limits } from '../../base/limits.ts';
import { SharedBudget } from '../../base/shared-budget.ts';
import type { ClientId } from '../../consensus/model/ids.ts';
import type { ClientConnection } from '../ports.ts';
import { readKeyOf, type ReceivedRead } from './client-responder.ts';
import { READ_OVERHEAD_BYTES } from './deferred-reads.ts';
import type { ReplyModeRegistry } from './reply-mode-registry.ts';

interface WaitingRead {
  readonly read: ReceivedRead;
  readonly index: number;
  readonly untilMs: number;
}

export interface MinIndexReadQueueDeps {
  readonly replyModes: Pick<ReplyModeRegistry, 'readsWaiting'>;
  readonly nowMs: () => number;
  /** Answers the read. Called when the entry is applied, the waiting time is over, or the read gives way. */
  readonly answer: (read: ReceivedRead) => void;
}

export class MinIndexReadQueue {
  readonly #deps: MinIndexReadQueueDeps;
  /** The waiting reads by client, and then by `readKeyOf`. */
  readonly #waiting = new Map<ClientId, Map<string, WaitingRead>>();
  readonly #budget = new SharedBudget<ClientId, ReceivedRead>(
    limits.awaitedReadsBytesMax,
    (read) => {
      this.#remove(read);
      this.#deps.answer(read);
    },
  );
  #length = 0;
  /** No waiting read needs an index below this one. */
  #lowest = Infinity;

  constructor(deps: MinIndexReadQueueDeps) {
    this.#deps = deps;
  }

  get length(): number {
    return this.#length;
  }

  /**
   * Holds a read until entry `index` is applied. Returns false if a limit is reached; the caller then answers from the
   * current state, and the client retries later.
   */
  add(read: ReceivedRead, index: number, waitMs: number): boolean {
    const { client } = read.from;
    const key = readKeyOf(read);
    const ofClient = this.#waiting.get(client) ?? new Map<string, WaitingRead>();
    // The client has repeated a read that is already waiting.
    if (ofClient.has(key)) return true;
    if (ofClient.size >= limits.awaitedReadsPerClientMax) return false;
    if (read.query.length > limits.awaitedReadBytesMax) return false;
    if (!this.#budget.add(client, read, read.query.length + READ_OVERHEAD_BYTES)) return false;
    const untilMs = this.#deps.nowMs() + waitMs;
    this.#waiting.set(client, ofClient.set(key, { read, index, untilMs }));
    this.#count(1);
    this.#lowest = Math.min(this.#lowest, index);
    return true;
  }

  onApplied(index: number): void {
    if (index >= this.#lowest) this.#release((waiting) => waiting.index <= index);
  }

  /** Answers the reads that have timed out, from the current state. */
  tick(): void {
    const nowMs = this.#deps.nowMs();
    if (this.#length > 0) this.#release(({ untilMs }) => untilMs <= nowMs);
  }

  drop({ client, connection }: ClientConnection): void {
    for (const { read } of this.#waiting.get(client)?.values() ?? [])
      if (read.from.connection === connection) this.#remove(read);
  }

  #remove(read: ReceivedRead): void {
    const { client } = read.from;
    const ofClient = this.#waiting.get(client);
    ofClient?.delete(readKeyOf(read));
    if (ofClient?.size === 0) this.#waiting.delete(client);
    this.#budget.delete(client, read);
    this.#count(-1);
  }

  clear(): void {
    this.#waiting.clear();
    this.#budget.clear();
    this.#count(-this.#length);
  }

  #release(isDue: (one: WaitingRead) => boolean): void {
    const due: ReceivedRead[] = [];
    this.#lowest = Infinity;
    for (const ofClient of this.#waiting.values())
      for (const one of ofClient.values())
        if (isDue(one)) due.push(one.read);
        else this.#lowest = Math.min(this.#lowest, one.index);
    for (const read of due) this.#remove(read);
    for (const read of due) this.#deps.answer(read);
  }

  #count(delta: number): void {
    this.#length += delta;
    this.#deps.replyModes.readsWaiting = this.#length;
  }
}
