/** A watch, and the events that it has received (W12). */
import { includes, type Keys, type Write } from '../../machine/write.ts';
import type { Outbox } from './outbox.ts';

export interface WatchOptions {
  /** Identifies the watch within its stream. The client or the server chooses it. */
  readonly id: bigint;
  readonly keys: Keys;
  readonly skipsPuts: boolean;
  readonly skipsDeletions: boolean;
  readonly withPrevious: boolean;
  readonly mayFragment: boolean;
  readonly wantsProgress: boolean;
}

export class Watch {
  readonly options: WatchOptions;
  readonly outbox: Outbox;
  /** The first revision whose events the watch may still need. */
  next: number;
  /** Whether the watch was cancelled or its stream has ended. */
  isOver = false;
  /** The last revision at which the watch waited for a sealing key. */
  heldAt = 0;
  toldMs: number;

  constructor(options: WatchOptions, outbox: Outbox, next: number, nowMs: number) {
    this.options = options;
    this.outbox = outbox;
    this.next = next;
    this.toldMs = nowMs;
  }

  wants({ revision, key, value }: Write): boolean {
    const { keys, skipsPuts, skipsDeletions } = this.options;
    const isSkipped = value === null ? skipsDeletions : skipsPuts;
    return revision >= this.next && !isSkipped && includes(keys, key);
  }
}
