/**
 * Polls a node's report twice a second, and caches the result. So requests to the admin port cause no work for the node
 * itself.
 */
import { History } from '../health/history.ts';
import { eventsBetween } from '../health/events.ts';
import { overviewOf } from '../health/overview.ts';
import type { Overview } from '../health/overview.ts';
import { ownView } from '../health/cluster-view.ts';
import type { ClusterView, Membership } from '../health/cluster-view.ts';
import type { Report } from '../../wire/report.ts';
import { EventStreams } from './event-streams.ts';
import type { Scraped } from './metrics.ts';

export interface Watched {
  readonly report: () => Report;
  /** The present members, which may change while the node runs. */
  readonly membership: () => Membership;
  readonly connections: () => Scraped['connections'];
  /** Reasons not to send clients to this node, besides those in the report. */
  readonly missing: () => readonly string[];
  /** W21: the sealed prefixes for which this node lacks the key. */
  readonly lacksKeysFor?: () => readonly string[];
  readonly dashboards?: () => Overview['dashboards'];
}

const LOOK_MS = 500;
/** A cluster counts as stalled after this many polls without progress. Commits take less time even under load. */
const STILL_LOOKS = 3;

export type WatchOptions = Pick<Overview, 'cluster' | 'protocol'>;

export class Watch {
  readonly events: EventStreams = new EventStreams(Date.now());
  readonly history: History = new History();
  readonly #options: WatchOptions;
  /** The last data from the node. Null until the node is open, which may take long (D6). */
  seen: Scraped | null = null;
  /** The last views, the oldest first. */
  #views: readonly ClusterView[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  /** Errors go to `onError`, because a monitoring error must not stop the node. */
  begin(watched: Watched, onError: (error: unknown) => void): void {
    const look = (): void => {
      try {
        this.#look(watched);
      } catch (error) {
        onError(error);
      }
    };
    look();
    this.#timer = setInterval(look, LOOK_MS).unref();
  }

  end(): void {
    clearInterval(this.#timer);
    this.events.close();
  }

  #look({
    report: read,
    membership,
    connections,
    missing,
    lacksKeysFor,
    dashboards,
  }: Watched): void {
    const report = read();
    const view = ownView(report, membership());
    this.#views = [...this.#views, view].slice(-STILL_LOOKS);
    const own = overviewOf(report, view, this.#views[0] ?? view, this.#options);
    const overview = {
      ...own,
      lacksKeysFor: lacksKeysFor?.() ?? [],
      dashboards: dashboards?.() ?? [],
      notReady: [...own.notReady, ...missing()],
    };
    const before = this.seen?.overview ?? null;
    for (const news of eventsBetween(overview, before)) this.events.tell(news, overview.timeMs);
    this.seen = { report, overview, connections: connections() };
    this.history.look(report);
  }
}
