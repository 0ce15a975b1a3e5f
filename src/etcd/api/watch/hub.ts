/**
 * Serves all watches (W12). Most watches are synced: they follow the newest writes, which are read once for all of
 * them. A watch is behind if it begins at an earlier revision or its stream is slow. Such a watch reads older history
 * until it has caught up, together with the others that need the same part (W22).
 */
import { limits } from '../../../base/limits.ts';
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import { EtcdError, etcdErrorMessage } from '../errors.ts';
import type { ResponseHeaderBuilder } from '../headers.ts';
import { GRPC_STATUS } from '../status.ts';
import { toProtoInt64 } from '../messages/numbers.ts';
import type { EtcdLogger } from '../ports.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import { lacksSealingKey, unsealErrorOf } from '../state/sealing.ts';
import { sleepOnClock, yieldToEventLoop, type ServerClock } from '../state/clock.ts';
import { WatchGroup } from './group.ts';
import { readHistoryBatch, type HistoryBatch } from './history.ts';
import { LaggingWatches } from './lagging.ts';
import { sendWatchEvents } from './sender.ts';
import type { WatchOutbox } from './outbox.ts';
import { UnfinishedBatches } from './unfinished-batches.ts';
import type { EtcdWatch } from './watch.ts';

/** The interval between progress notifications for an idle watch that has requested them. */
const PROGRESS_MS = 5_000;
const RETRY_MS = 100;
const SEALING_KEY_RETRY_MS = 1_000;
/** W22: while so many lagging watches arrive in each turn, the hub lets them gather, but only for so many turns. */
const BURST = { watchesMin: 64, turnsMax: 256 } as const;
export const NO_WATCH_ID = -1n;

export interface WatchHubDeps {
  readonly state: EtcdStateReader;
  readonly headers: ResponseHeaderBuilder;
  readonly log: EtcdLogger;
  readonly time: ServerClock;
}

interface StreamState {
  /** The watches that wait until the stream's outbox is no longer full. */
  readonly blocked: Set<EtcdWatch>;
  /** Includes all watches that are behind or ahead, so that a progress request need not examine the others. */
  readonly unsettled: Set<EtcdWatch>;
}

function keyBytesOf(keys: KeySelector): number {
  return keys.isRange ? keys.start.length + (keys.end?.length ?? 0) : keys.key.length;
}

export class WatchHub {
  readonly #deps: WatchHubDeps;
  readonly #watches = new Set<EtcdWatch>();
  /**
   * While the batch at `#head` is being read and sent: the lowest revision at which a new watch can join the synced
   * watches without missing events. Otherwise 0.
   */
  #reading = 0;
  readonly #synced: WatchGroup;
  readonly #lagging: LaggingWatches;
  readonly #unfinished = new UnfinishedBatches();
  readonly #streams = new WeakMap<WatchOutbox, StreamState>();
  /** W21: the watches that wait for a sealing key, each with the function that cancels its retry timer. */
  readonly #held = new Map<EtcdWatch, () => void>();
  readonly #wantProgress = new Set<EtcdWatch>();
  /** For each stream that has requested progress, the revision that all its watches must reach first. */
  readonly #progressRequests = new Map<WatchOutbox, number>();
  readonly #stop: () => void;
  #stopProgressTimer: (() => void) | null = null;
  #keyBytes = 0;
  #isDue = false;
  #newLagging = 0;
  #burstTurns = 0;
  /** W13: the node replaced its state by one from its peers, so earlier events may have been wrong. */
  #isReplaced = false;
  #isClosed = false;
  #wake: () => void = () => undefined;

  constructor(deps: WatchHubDeps) {
    this.#deps = deps;
    const random = (): number => deps.time.random();
    this.#synced = new WatchGroup(0, random);
    this.#lagging = new LaggingWatches(random);
    let { statesInstalled } = deps.state.progress;
    this.#stop = deps.state.watch((progress) => {
      if (progress.statesInstalled !== statesInstalled) this.#isReplaced = true;
      ({ statesInstalled } = progress);
      this.wakeLoop();
    });
    void this.#run();
  }

  /** W17: whether there is space for a watch of these keys. */
  hasSpaceFor(keys: KeySelector): boolean {
    return (
      this.#watches.size < limits.apiWatchesMax &&
      this.#keyBytes + keyBytesOf(keys) <= limits.apiWatchKeysBytesMax
    );
  }

  /** The first revision that the synced watches have not received. */
  get #head(): number {
    return this.#synced.next;
  }

  /** Starts to serve a watch. `newest` is the newest revision that this node has applied. */
  add(watch: EtcdWatch, newest: number): void {
    if (this.#watches.size === 0) {
      if (this.#reading === 0) this.#synced.next = newest + 1;
      this.#deps.state.follow(true);
    }
    this.#watches.add(watch);
    this.#keyBytes += keyBytesOf(watch.options.keys);
    if (watch.options.wantsProgress) {
      this.#wantProgress.add(watch);
      this.#stopProgressTimer ??= this.#deps.time.every(PROGRESS_MS / 5, () => this.#notifyIdle());
    }
    this.#place(watch);
    if (watch.group !== this.#synced) this.#newLagging++;
  }

  /** Puts a watch that has no group into the one for its revision. */
  #place(watch: EtcdWatch): void {
    this.#streamOf(watch.outbox).unsettled.add(watch);
    // A watch may begin at a future revision. It then counts as synced, and receives nothing until that revision.
    if (watch.next < Math.max(this.#head, this.#reading)) this.#lagging.addWatch(watch);
    else this.#synced.add(watch);
    this.wakeLoop();
  }

  #streamOf(outbox: WatchOutbox): StreamState {
    const known = this.#streams.get(outbox);
    if (known !== undefined) return known;
    const stream: StreamState = { blocked: new Set(), unsettled: new Set() };
    this.#streams.set(outbox, stream);
    outbox.onDrain = () => {
      for (const watch of stream.blocked) this.#place(watch);
      stream.blocked.clear();
    };
    return stream;
  }

  remove(watch: EtcdWatch): void {
    if (watch.isOver) return;
    watch.isOver = true;
    if (this.#watches.delete(watch)) this.#keyBytes -= keyBytesOf(watch.options.keys);
    watch.onRemoved?.(watch);
    if (this.#watches.size === 0) {
      this.#deps.state.follow(false);
      this.#unfinished.clear();
    }
    watch.group?.delete(watch);
    const { blocked, unsettled } = this.#streamOf(watch.outbox);
    blocked.delete(watch);
    unsettled.delete(watch);
    this.#held.get(watch)?.();
    this.#held.delete(watch);
    this.#wantProgress.delete(watch);
    if (this.#wantProgress.size === 0) this.#stopTicker();
  }

  #stopTicker(): void {
    this.#stopProgressTimer?.();
    this.#stopProgressTimer = null;
  }

  /** Sends a progress notification on the stream once all its watches have received the events up to `revision`. */
  requestProgress(outbox: WatchOutbox, revision: number): void {
    this.#progressRequests.set(outbox, revision);
    this.wakeLoop();
  }

  /** Removes a stream that has ended. */
  leave(outbox: WatchOutbox, watches: Iterable<EtcdWatch>): void {
    for (const watch of watches) this.remove(watch);
    this.#progressRequests.delete(outbox);
  }

  wakeLoop(): void {
    this.#isDue = true;
    this.#wake();
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      this.#isDue = false;
      try {
        if (this.#isReplaced) await this.#cancelAll();
        if (this.#watches.size > 0) await this.#follow();
        if (this.#awaitsBurst()) this.#isDue = true;
        else await this.#catchUp();
      } catch (error) {
        this.#deps.log('debug', 'etcd-watches-failed', etcdErrorMessage(error));
        await sleepOnClock(this.#deps.time, RETRY_MS);
        this.#isDue = true;
      }
      this.#answerProgress();
      // A gateway reads recent history from memory, so the loop might otherwise never wait for I/O.
      if (this.#isDue) await yieldToEventLoop(this.#deps.time);
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }

  /** Whether a burst of watches is still arriving. Serving each part of it would read the same history for each. */
  #awaitsBurst(): boolean {
    const waits = this.#newLagging >= BURST.watchesMin && this.#burstTurns < BURST.turnsMax;
    this.#burstTurns = waits ? this.#burstTurns + 1 : 0;
    this.#newLagging = 0;
    return waits;
  }

  async #follow(): Promise<void> {
    this.#reading = this.#head;
    try {
      const batch = await this.#read(this.#synced);
      if (batch === null) return;
      this.#reading = batch.to;
      await this.#serve(this.#synced, batch);
      if (this.#head <= batch.newest) this.#isDue = true;
    } finally {
      this.#reading = 0;
    }
  }

  /** Serves one group of watches that are behind, and all others that need the same batch. */
  async #catchUp(): Promise<void> {
    this.#gather(this.#synced, Infinity);
    const group = this.#lagging.takeNext();
    if (group === undefined) return;
    const from = group.next;
    try {
      const batch = group.watches.size === 0 ? null : await this.#read(group);
      // A batch is empty if a gateway has learned of a revision before it has the writes. It wakes this loop when they
      // arrive. Until then, only watches at earlier revisions can be served.
      if (batch?.to === from && this.#lagging.earliest >= from) return;
      this.#isDue = true;
      if (batch === null) return;
      this.#gather(group, batch.to);
      await this.#serve(group, batch);
    } finally {
      this.#lagging.add(group);
    }
    this.#gather(this.#synced, Infinity);
  }

  /** Reads the next batch of a group; null if it was compacted. The watches that needed it are then cancelled. */
  async #read(group: WatchGroup): Promise<HistoryBatch | null> {
    try {
      const { state } = this.#deps;
      const rest = await this.#unfinished.take(state, group.next);
      return rest ?? (await readHistoryBatch(state, group.next));
    } catch (error) {
      if (!(error instanceof EtcdError && error.code === GRPC_STATUS.OUT_OF_RANGE)) throw error;
      const { compacted } = await this.#deps.state.ask({ type: 'state' }, 'known');
      this.#gather(group, compacted);
      if (group.next < compacted)
        for (const watch of group.watches)
          if (watch.next < compacted) this.#cancelCompacted(watch, compacted);
      group.next = Math.max(group.next, compacted);
      this.#isDue = true;
      return null;
    }
  }

  /** Moves the lagging watches that need a revision between the group's and `to` into the group. */
  #gather(group: WatchGroup, to: number): void {
    for (const later of this.#lagging.takeBetween(group.next, to))
      for (const watch of later.watches) group.add(watch);
  }

  /** Sends a group its events of the batch, and advances it. Watches that cannot take their events leave the group. */
  async #serve(group: WatchGroup, batch: HistoryBatch): Promise<void> {
    const { matches, to } = group.match(batch, this.#deps.state.sizes.matchesMax);
    group.next = await sendWatchEvents(matches, to, {
      ...this.#deps,
      onSkipped: (watch) => {
        const stream = this.#detach(watch);
        if (watch.outbox.isFull) stream.blocked.add(watch);
        else this.#place(watch);
      },
      onUnopened: (watch, write) => {
        if (lacksSealingKey(write)) this.#hold(watch, write);
        else this.#refuse(watch, write);
      },
    });
    if (group.next < batch.to && this.#watches.size > 0) this.#unfinished.keep(batch);
  }

  #detach(watch: EtcdWatch): StreamState {
    watch.group?.delete(watch);
    const stream = this.#streamOf(watch.outbox);
    stream.unsettled.add(watch);
    return stream;
  }

  #hold(watch: EtcdWatch, unopened: KeyWrite): void {
    if (watch.heldAt !== unopened.revision)
      this.#deps.log(
        'warn',
        'etcd-watch-waits',
        `a watch is paused: ${unsealErrorOf(unopened)?.message}`,
      );
    watch.heldAt = unopened.revision;
    this.#detach(watch);
    const resume = (): void => {
      this.#held.delete(watch);
      this.#place(watch);
    };
    this.#held.set(watch, this.#deps.time.after(SEALING_KEY_RETRY_MS, resume));
  }

  #refuse(watch: EtcdWatch, unopened: KeyWrite): void {
    this.remove(watch);
    const header = this.#deps.headers.of(unopened.revision);
    const cancel_reason = unsealErrorOf(unopened)?.message;
    const watch_id = toProtoInt64(watch.options.id);
    void watch.outbox.send({ header, watch_id, canceled: true, cancel_reason });
  }

  #cancelCompacted(watch: EtcdWatch, compacted: number): void {
    this.remove(watch);
    const header = this.#deps.headers.of(Math.max(this.#head - 1, compacted));
    const watch_id = toProtoInt64(watch.options.id);
    void watch.outbox.send({ header, watch_id, canceled: true, compact_revision: compacted });
  }

  async #cancelAll(): Promise<void> {
    const { revision } = await this.#deps.state.ask({ type: 'state' }, 'known');
    this.#isReplaced = false;
    this.#synced.next = revision + 1;
    for (const watch of [...this.#watches]) this.#cancelCompacted(watch, revision);
  }

  /**
   * Whether a progress notification may tell this watch the revision `#head - 1`. A client resumes after the notified
   * revision, so the watch must be neither behind it nor ahead of it.
   */
  #isAtHead(watch: EtcdWatch): boolean {
    return watch.next <= this.#head && watch.group === this.#synced;
  }

  #areAllAtHead(outbox: WatchOutbox): boolean {
    const { unsettled } = this.#streamOf(outbox);
    for (const watch of unsettled) {
      if (!this.#isAtHead(watch)) return false;
      unsettled.delete(watch);
    }
    return true;
  }

  #answerProgress(): void {
    for (const [outbox, revision] of this.#progressRequests) {
      if (this.#head <= revision || !this.#areAllAtHead(outbox)) continue;
      this.#progressRequests.delete(outbox);
      const progress = {
        header: this.#deps.headers.of(this.#head - 1),
        watch_id: toProtoInt64(NO_WATCH_ID),
      };
      outbox.reply(progress, this.#deps.state.pool);
    }
  }

  #notifyIdle(): void {
    const now = this.#deps.time.now();
    for (const watch of this.#wantProgress) {
      if (now - watch.notifiedMs < PROGRESS_MS || !this.#isAtHead(watch)) continue;
      // W17: no further notification is due until the caller has taken this one.
      watch.notifiedMs = Infinity;
      const header = this.#deps.headers.of(this.#head - 1);
      void watch.outbox
        .send({ header, watch_id: toProtoInt64(watch.options.id) })
        .then(() => (watch.notifiedMs = now));
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
    this.#stopTicker();
    for (const cancel of this.#held.values()) cancel();
    this.#wake();
  }
}
