/** One watch: its options, and how far it has received events (W12). */
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import type { WatchOutbox } from './outbox.ts';

export interface EtcdWatchOptions {
  /** Identifies the watch within its stream. The client or the server chooses it. */
  readonly id: bigint;
  readonly keys: KeySelector;
  readonly skipsPuts: boolean;
  readonly skipsDeletions: boolean;
  readonly withPrevious: boolean;
  readonly mayFragment: boolean;
  readonly wantsProgress: boolean;
}

export class EtcdWatch {
  readonly options: EtcdWatchOptions;
  readonly outbox: WatchOutbox;
  /** The first revision whose events the watch may still need, unless its group is further ahead. */
  next: number;
  /** The watch's `WatchGroup`; null while the watch waits for its stream or for a sealing key. */
  group: { delete(watch: EtcdWatch): void } | null = null;
  /** Set for a watch of the server itself. It gets the writes up to `revision` here, and not as responses. */
  onWrites: ((writes: readonly KeyWrite[], revision: number) => void) | null = null;
  /** Called when the hub has stopped serving the watch. */
  onRemoved: ((watch: EtcdWatch) => void) | null = null;
  /** Whether the watch was cancelled or its stream has ended. */
  isOver = false;
  /** The last revision at which the watch waited for a sealing key. */
  heldAt = 0;
  notifiedMs: number;

  constructor(options: EtcdWatchOptions, outbox: WatchOutbox, next: number, nowMs: number) {
    this.options = options;
    this.outbox = outbox;
    this.next = next;
    this.notifiedMs = nowMs;
  }
}
