/** C9, C18: waits until the nodes report that a range has changed. */
import type { KeyInterval } from '../../base/role.ts';
import {
  encodeRecentChangesAnswer,
  encodeRecentChangesQuery,
} from '../../key-value/recent-changes-query.ts';
import { resultDigestPrefix } from '../../wire/watch-query.ts';
import type { AbortSignalLike } from '../ports.ts';
import { WatchWaiter } from '../reads/watch-iterator.ts';
import type { FeedDeps } from './deps.ts';

/** C18: a quiet cursor moves this often, so that it stays within the nodes' recent changes. */
export const PROGRESS_MS = 8_000;
/** It moves sooner if a node has connected, which may have restarted. A faulty one can wake a feed this often. */
const RECONNECT_MS = 1_000;
const NO_CHANGES = encodeRecentChangesAnswer({ type: 'peek', hasChanges: false });

export interface FeedWait {
  readonly range: KeyInterval;
  readonly after: number;
  readonly replacedOf?: number;
  readonly signal: AbortSignalLike | undefined;
  readonly isStale?: () => boolean;
  /** False if the caller shows no cursor, and reads the range again after `history-lost`; default: true. */
  readonly needsProgress?: boolean;
}

export class FeedWaiter extends WatchWaiter {
  readonly #deps: FeedDeps;
  /** The client's count of connections before the last read. */
  #connections: number;

  constructor(deps: FeedDeps) {
    super(deps.engine.watches);
    this.#deps = deps;
    this.#connections = deps.engine.watches.connections;
  }

  /** C9: waits until the range may have changed, or the cursor should move. */
  async untilChanged(wait: FeedWait): Promise<void> {
    const { range, after, replacedOf, signal, isStale, needsProgress = true } = wait;
    const { clock, watches } = this.#deps.engine;
    const { start, end } = range;
    const peek = { type: 'peek', start, end, after, replacedOf: replacedOf ?? null } as const;
    const seen = resultDigestPrefix(this.#deps.digest(NO_CHANGES));
    const beganMs = clock.monotonicMs();
    const quietMs = needsProgress ? PROGRESS_MS : Infinity;
    const isDue = (): boolean => {
      const pauseMs = watches.connections === this.#connections ? quietMs : RECONNECT_MS;
      return clock.monotonicMs() >= beganMs + pauseMs || isStale?.() === true;
    };
    await this.changed(
      { query: encodeRecentChangesQuery(peek), start, end, seen },
      after,
      signal,
      isDue,
    );
    this.#connections = watches.connections;
  }
}
