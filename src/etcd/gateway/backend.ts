/**
 * W19: the backend of an etcd server that runs without a node. While clients watch, it follows the cluster's history.
 */
import { reportBug, type BugLogger } from '../../base/bug.ts';
import { limits } from '../../base/limits.ts';
import type { TangaroaClient } from '../../client/client.ts';
import { TangaroaError } from '../../client/errors.ts';
import type { EtcdAnswer, EtcdDataQuery } from '../machine/query.ts';
import type { EtcdNodeStatus, EtcdBackend, BackendProgress } from '../api/ports.ts';
import { sleepOnClock, type ServerClock } from '../api/state/clock.ts';
import { Rejected } from '../../machine/api.ts';
import { agreedHistory, type AgreedHistory } from './agreement.ts';
import { QuorumStateReader } from './quorum-state-reader.ts';
import { RecentHistoryCache } from './recent-history.ts';

/**
 * The minimum interval between long polls for the next entry. Without it, constant writes would make the gateway poll
 * nonstop, because each poll would be answered at once (L2).
 */
const PACE_MS = 5;
const RETRY_DELAY_MS = 250;

export interface GatewayBackendDeps {
  readonly client: Pick<TangaroaClient, 'polls' | 'known'>;
  readonly status: () => Promise<EtcdNodeStatus>;
  readonly leadership: () => Pick<BackendProgress, 'leader' | 'term'>;
  readonly time: ServerClock;
  readonly log?: BugLogger;
  /** The size of the cache of recent writes. Only tests set it. */
  readonly historyBytesMax?: number;
}

export class GatewayBackend implements EtcdBackend {
  readonly #deps: GatewayBackendDeps;
  readonly #state: QuorumStateReader;
  readonly #listeners = new Set<(progress: BackendProgress) => void>();
  /** The cached recent writes while the gateway follows the history; otherwise null. */
  #recent: RecentHistoryCache | null = null;
  /** The last log entry whose writes `#recent` contains. */
  #followed = 0;
  /** The epoch in which the nodes returned the writes in `#recent`. */
  #epoch = 0;
  #isAwaited = false;
  #isFollowing = false;
  #isClosed = false;

  constructor(deps: GatewayBackendDeps) {
    this.#deps = deps;
    this.#state = new QuorumStateReader({
      polls: deps.client.polls,
      onLearned: () => this.#notify(),
    });
  }

  get applied(): number {
    return this.#state.known.index;
  }

  get progress(): BackendProgress {
    // The gateway only accepts proven answers, so it never has to replace a wrong state (W13).
    return { applied: this.applied, ...this.#deps.leadership(), statesInstalled: 0 };
  }

  status(): Promise<EtcdNodeStatus> {
    return this.#deps.status();
  }

  watch(listener: (progress: BackendProgress) => void): () => void {
    const own = (progress: BackendProgress): void => listener(progress);
    this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }

  #notify(): void {
    const { progress } = this;
    for (const listener of this.#listeners) listener(progress);
  }

  /** Called when the cluster has executed a command, which proves that it has reached this index and revision. */
  wrote(index: number, revision: number): void {
    this.#state.learn({ index, revision });
  }

  newest(query: EtcdDataQuery): Promise<EtcdAnswer> {
    return this.#state.ask(query, null);
  }

  ask(query: EtcdDataQuery): EtcdAnswer | Promise<EtcdAnswer> {
    const { known } = this.#state;
    if (query.type === 'history') return this.#history(query);
    const isFollowed = this.#recent !== null && this.#followed >= known.index;
    if (query.type === 'state' && isFollowed) return { type: 'state', ...known };
    return this.#state.ask(query, known.index);
  }

  /**
   * P2: reads the history, using only answers from the current epoch. Nodes return only the writes that the client's
   * role may read, and a new epoch may change that role. With older answers, a watch could miss writes that it may now
   * read.
   */
  #history(query: EtcdDataQuery & { readonly type: 'history' }): EtcdAnswer | Promise<EtcdAnswer> {
    const { known } = this.#state;
    const { from } = query;
    if (from.revision < known.compacted) throw new Rejected('compacted');
    const { epoch } = this.#deps.client.known;
    const recent = this.#epoch === epoch ? this.#recent?.read(from) : null;
    if (recent) return recent;
    if (from.revision > known.revision) return { ...query, ...known, writes: [], next: null };
    const isPresent = (): boolean => this.#deps.client.known.epoch === epoch;
    return this.#state
      .ask(query, known.index)
      .then((answer) => (isPresent() ? answer : this.#history(query)));
  }

  await(isAwaited: boolean): void {
    this.#isAwaited = isAwaited;
    if (this.#isNeeded && !this.#isFollowing) void this.#follow();
  }

  get #isNeeded(): boolean {
    return !this.#isClosed && this.#isAwaited;
  }

  /** C8: asks for the next writes as long as a caller waits for them. */
  async #follow(): Promise<void> {
    const { time } = this.#deps;
    this.#isFollowing = true;
    while (this.#isNeeded) {
      const sinceMs = time.now();
      const hasAnswer = await this.#next().catch((error: unknown) => {
        if (!(error instanceof Rejected || error instanceof TangaroaError))
          reportBug(this.#deps.log, 'a poll for the history', error);
        // The poll failed, for example because the next writes were compacted. Dropping the cache makes the next poll
        // start from the current state.
        this.#recent = null;
        return false;
      });
      const pauseMs = (hasAnswer ? PACE_MS : RETRY_DELAY_MS) - (time.now() - sinceMs);
      if (pauseMs > 0) await sleepOnClock(time, pauseMs);
    }
    this.#isFollowing = false;
    this.#recent = null;
  }

  /** Waits for the next entry, and gets all writes up to it. Returns false if the cluster did not answer. */
  async #next(): Promise<boolean> {
    const { epoch } = this.#deps.client.known;
    if (this.#recent === null || this.#epoch !== epoch) {
      await this.#state.ask({ type: 'state' }, this.applied);
      this.#epoch = epoch;
      const { historyBytesMax = limits.gatewayHistoryBytesMax } = this.#deps;
      this.#recent = new RecentHistoryCache(this.#state.known, historyBytesMax);
      this.#followed = 0;
    }
    const from = this.#recent.next;
    const judge = (...results: Parameters<typeof agreedHistory>): AgreedHistory | null => {
      const found = agreedHistory(...results);
      const isUseful =
        found !== null && (found.followed !== null || found.history.revision >= from.revision);
      return isUseful ? found : null;
    };
    const found = await this.#state.poll(
      { type: 'history', from },
      this.#followed + 1,
      judge,
      true,
    );
    if (found === null) return false;
    if (this.#deps.client.known.epoch !== epoch) return true;
    const { history, followed } = found;
    this.#state.learn({ revision: history.revision, index: followed ?? 0 });
    // An incomplete answer would leave a gap, so the cache is dropped. Watches then query the cluster directly.
    if (history.next === null) this.#recent.add(history);
    else this.#recent = null;
    this.#followed = followed ?? this.#followed;
    this.#notify();
    return true;
  }

  close(): void {
    this.#isClosed = true;
  }
}
