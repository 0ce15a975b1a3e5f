/**
 * Polls a node's report twice a second, and caches the result. So requests to the admin port cause no work for the node
 * itself.
 */
import { PerformanceHistory } from '../../health/history.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import { listConfigChanges } from '../../health/configuration-changes.ts';
import { clusterEventsBetween } from '../../health/events.ts';
import { buildOverview, type ClusterOverview } from '../../health/overview.ts';
import { initialStall, type Stall } from '../../health/recovery.ts';
import {
  clusterViewFromOneNode,
  type ClusterView,
  type ClusterMembership,
} from '../../health/cluster-view.ts';
import type { StatusReport } from '../../wire/report.ts';
import { ServerSentEventHub } from './event-streams.ts';
import type { MetricsInput } from './metrics.ts';

export interface MonitoredNode {
  readonly report: () => StatusReport;
  /** The present members, which may change while the node runs. */
  readonly membership: () => ClusterMembership;
  readonly connections: () => MetricsInput['connections'];
  /** Reasons not to send clients to this node, besides those in the report. */
  readonly missing: () => readonly string[];
  /** W21: the sealed prefixes for which this node lacks the key. */
  readonly lacksKeysFor?: () => readonly string[];
  readonly dashboards?: () => ClusterOverview['dashboards'];
}

const POLL_MS = 500;
/** A cluster counts as stalled after this many polls without progress. Commits take less time even under load. */
const STALLED_POLLS = 3;
/** Nodes that start together get this many polls to connect and elect a leader. */
const START_POLLS = 20;

export type NodeMonitorOptions = Pick<ClusterOverview, 'cluster' | 'protocol'>;

export class NodeMonitor {
  readonly events: ServerSentEventHub = new ServerSentEventHub(Date.now());
  readonly history: PerformanceHistory = new PerformanceHistory();
  readonly #options: NodeMonitorOptions;
  /** The result of the last poll. Null until the node has opened its data, which may take long (D6). */
  latest: MetricsInput | null = null;
  /** The last views, the oldest first. */
  #views: readonly ClusterView[] = [];
  /** A node may learn of a configuration some polls before its core enters that epoch. */
  #reportedConfiguration: Configuration | null = null;
  #stall: Stall | null = null;
  #startPollsLeft = START_POLLS;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: NodeMonitorOptions) {
    this.#options = options;
  }

  /** Errors go to `onError`, because a monitoring error must not stop the node. */
  begin(watched: MonitoredNode, onError: (error: unknown) => void): void {
    const poll = (): void => {
      try {
        this.#poll(watched);
      } catch (error) {
        onError(error);
      }
    };
    poll();
    this.#timer = setInterval(poll, POLL_MS).unref();
  }

  end(): void {
    clearInterval(this.#timer);
    this.events.close();
  }

  #poll({
    report: read,
    membership,
    connections,
    missing,
    lacksKeysFor,
    dashboards,
  }: MonitoredNode): void {
    const report = read();
    const view = clusterViewFromOneNode(report, membership());
    this.#views = [...this.#views, view].slice(-STALLED_POLLS);
    if (this.latest === null) this.#stall = initialStall(report);
    const own = buildOverview(report, view, this.#views[0] ?? view, this.#options, this.#stall);
    const { sinceMs = report.clockMs } = this.#stall ?? {};
    this.#stall = own.stalled && { diagnosis: own.stalled, sinceMs };
    if (own.notReady.length === 0) this.#startPollsLeft = 0;
    const starting = this.#startPollsLeft > 0;
    if (starting) this.#startPollsLeft--;
    const overview = {
      ...own,
      starting,
      lacksKeysFor: lacksKeysFor?.() ?? [],
      dashboards: dashboards?.() ?? [],
      notReady: [...own.notReady, ...missing()],
    };
    const before = this.latest?.overview ?? null;
    const changes = overview.epoch === before?.epoch ? [] : this.#takeChanges(view.configuration);
    for (const event of clusterEventsBetween(overview, before, changes))
      this.events.publish(event, overview.timeMs);
    this.latest = { report, overview, connections: connections() };
    this.history.record(report);
  }

  #takeChanges(configuration: Configuration): readonly string[] {
    const before = this.#reportedConfiguration;
    this.#reportedConfiguration = configuration;
    return before === null ? [] : listConfigChanges(before, configuration);
  }
}
