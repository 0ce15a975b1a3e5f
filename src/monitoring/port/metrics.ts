/** The metrics for Prometheus, read from the node at each scrape. Each metric's help text is its documentation. */
import type { ClusterOverview } from '../../health/overview.ts';
import { HISTOGRAM_BUCKETS_MS } from '../../base/durations.ts';
import { SLOW_LEADER_CAUSES } from '../../consensus/model/slowness.ts';
import type { ReportCounters, StatusReport } from '../../wire/report.ts';
import {
  formatMetrics,
  histogramSamples,
  unlabeledSample,
  type MetricLabels,
  type Metric,
  type MetricSample,
} from './exposition.ts';
import { ProcessMetrics } from './process-metrics.ts';

export interface MetricsInput {
  readonly report: StatusReport;
  readonly overview: ClusterOverview;
  readonly connections: { readonly clients: number; readonly unauthenticated: number };
}

type Values = readonly MetricSample[];

/** The help text of each gauge, and its values. Times are in seconds, as usual for Prometheus. */
const GAUGES: Readonly<
  Record<string, readonly [help: string, read: (of: MetricsInput) => Values]>
> = {
  ready: [
    'Whether clients are served here (/readyz): 1 or 0',
    ({ overview }) => unlabeledSample(Number(overview.notReady.length === 0)),
  ],
  build_info: [
    'The release that this node runs, as a label; always 1',
    ({ report: { release } }) => (release === undefined ? [] : [[{ version: release }, 1]]),
  ],
  leader: [
    'Whether this node leads: 1 or 0',
    ({ report }) => unlabeledSample(Number(report.core.role === 'leader')),
  ],
  has_leader: [
    'Whether this node knows a leader that is up: 1 or 0',
    ({ overview: { leader, members } }) =>
      unlabeledSample(Number(members.some(({ id, state }) => id === leader && state === 'up'))),
  ],
  epoch: [
    'Epoch (version number) of the current configuration',
    ({ report }) => unlabeledSample(report.core.epoch),
  ],
  term: ['Term of this node', ({ report }) => unlabeledSample(report.core.term)],
  log_index: [
    'How far the log is accepted, prepared, committed and applied here',
    ({ overview: { accepted, prepared, committed, applied } }) =>
      Object.entries({ accepted, prepared, committed, applied }).map(([phase, index]) => [
        { phase },
        index,
      ]),
  ],
  voters: [
    'Voters: all, the size of a quorum, and those that can help a quorum and are not known to be faulty',
    ({ overview: { reserve } }) => [
      [{ kind: 'all' }, reserve.voters],
      [{ kind: 'quorum' }, reserve.quorum],
      [{ kind: 'healthy' }, reserve.healthy],
    ],
  ],
  member_up: [
    'Whether a member is reachable, not stuck, and not known to be faulty: 1 or 0',
    ({ overview }) =>
      overview.members.map(({ id, state }) => [{ member: id }, Number(state === 'up')]),
  ],
  member_accepted_index: [
    'Highest log index that a member has signed as accepted in this term',
    ({ overview }) =>
      overview.members.flatMap(({ id, accepted }) =>
        accepted === null ? [] : [[{ member: id }, accepted]],
      ),
  ],
  member_heard_seconds: [
    'Time since the last message from a member',
    ({ overview }) =>
      overview.members.flatMap(({ id, heardAgoMs }) =>
        heardAgoMs === null ? [] : [[{ member: id }, heardAgoMs / 1_000]],
      ),
  ],
  member_suspended: [
    'Whether a member lost its vote because of evidence: 1 or 0; `by` names the standby that votes in its place',
    ({ overview }) =>
      overview.members.map(({ id, standing, replacedBy }) => {
        const isSuspended = standing === 'suspended';
        return [{ member: id, by: isSuspended ? (replacedBy ?? '') : '' }, Number(isSuspended)];
      }),
  ],
  evidence: [
    'Pieces of evidence that a member signed contradictions',
    ({ overview: { members, evidence } }) =>
      members.map(({ id }) => [
        { member: id },
        evidence.filter(({ culprit }) => culprit === id).length,
      ]),
  ],
  diverged: [
    'Voters that signed a different state than a quorum did',
    ({ overview }) => unlabeledSample(overview.diverged.length),
  ],
  certificate_end_timestamp_seconds: [
    'When this node\'s certificate expires, and that of its client (owner="client"), in seconds since 1970; only with TLS',
    ({ overview: { certificateEndMs, clientCertificateEndMs } }) => [
      ...endOf({}, certificateEndMs),
      ...endOf({ owner: 'client' }, clientCertificateEndMs),
    ],
  ],
  log_ahead_seconds: [
    "How far the log's time is ahead of this node's clock; 0 within the allowed drift",
    ({ overview: { logAhead } }) => unlabeledSample((logAhead?.aheadMs ?? 0) / 1_000),
  ],
  pending_requests: [
    'Requests that wait to be executed',
    ({ report }) => unlabeledSample(report.core.pending),
  ],
  pending_bytes: [
    'Bytes of the requests that wait to be executed',
    ({ report }) => unlabeledSample(report.core.pendingBytes),
  ],
  queue: [
    'Work that is queued in the node, by queue: frames, records, entries, or their bytes',
    ({ report }) => Object.entries(report.queues).map(([queue, size]) => [{ queue }, size]),
  ],
  disk_bytes: [
    'Bytes on the disk: of the log, the state, and its snapshots',
    ({ overview: { disk } }) =>
      Object.entries(disk ?? {}).map(([part, bytes]) => [{ part }, Number(bytes)]),
  ],
  disk_stall_seconds: [
    'For how long a write to the log or the state has been pending; 0 below ten seconds',
    ({ report: { diskStall } }) => unlabeledSample((diskStall?.forMs ?? 0) / 1_000),
  ],
  state_used_bytes: [
    'Bytes used under a key prefix that has a space limit; an empty prefix means all keys',
    ({ overview: { space } }) => space.map(({ prefix, used }) => [{ prefix }, used]),
  ],
  state_limit_bytes: [
    'Space limit of a key prefix, in bytes',
    ({ overview: { space } }) => space.map(({ prefix, bytes }) => [{ prefix }, bytes]),
  ],
  log_first_index: [
    'The lowest entry that the log still has',
    ({ overview: { snapshots } }) => unlabeledSample(snapshots?.logFrom ?? 1),
  ],
  snapshot_index: [
    'Log index of the newest snapshot that a quorum signed; 0 if there is none',
    ({ overview: { snapshots } }) => unlabeledSample(snapshots?.stable?.index ?? 0),
  ],
  snapshot_bytes: [
    'Bytes of the state in that snapshot',
    ({ overview: { snapshots } }) => unlabeledSample(snapshots?.stable?.bytes ?? 0),
  ],
  state_fetched_ratio: [
    'Progress of a snapshot download, from 0 to 1; 1 if there is none',
    ({ overview: { snapshots } }) => unlabeledSample((snapshots?.fetching?.percent ?? 100) / 100),
  ],
  connections: [
    'Open connections: of clients, and unauthenticated ones',
    ({ connections }) => Object.entries(connections).map(([kind, count]) => [{ kind }, count]),
  ],
};

const COUNTERS: Readonly<Record<keyof ReportCounters, readonly [string, string]>> = {
  framesIn: ['frames_received', 'Frames that came from peers and clients'],
  framesOut: ['frames_sent', 'Frames that were sent to peers and clients'],
  framesDropped: ['frames_dropped', 'Frames that were dropped because their queue was full'],
  verified: ['messages_verified', 'Messages whose signatures were checked and valid'],
  rejected: ['messages_rejected', 'Messages that were malformed or wrongly signed'],
  unwanted: [
    'messages_unwanted',
    'Messages that were dropped unverified because they could change nothing',
  ],
  syncs: ['log_syncs', 'Writes to the log, each synced'],
  requests: ['requests', 'Requests that clients sent to this node; one may hold many commands'],
  reads: ['reads', "Reads of this node's own state"],
  replies: ['replies', 'Answers that were signed for clients'],
  signatures: ['signatures', 'Signatures that this node made, for peers and for clients'],
  refusals: ['refusals', 'Messages and connections of clients that were refused'],
  commands: [
    'commands',
    'Commands that were executed, whichever node received them: the same on every node',
  ],
};

const DURATIONS = {
  syncs: ['log_sync_seconds', 'How long a write to the log took until it was synced'],
  commits: [
    'commit_seconds',
    'How long a request took from the timestamp of its entry until it was executed here; clocks that differ distort it',
  ],
} as const;

const PREFIX = 'tangaroa_';

function endOf(labels: MetricLabels, endMs: number | null): Values {
  return endMs === null ? [] : [[labels, endMs / 1_000]];
}

export class PrometheusMetrics {
  readonly #labels: MetricLabels;
  readonly #process = new ProcessMetrics();

  constructor({ node, cluster }: { readonly node: string; readonly cluster: string }) {
    this.#labels = { node, cluster };
  }

  /**
   * Returns all metrics as text. While the node is starting, `scraped` is null, and only the metrics of the process
   * have values.
   */
  async scrape(scraped: MetricsInput | null): Promise<string> {
    return formatMetrics(
      [...(await this.#process.read()), ...metricsOfNode(scraped)],
      this.#labels,
    );
  }

  close(): void {
    this.#process.close();
  }
}

function metricsOfNode(scraped: MetricsInput | null): readonly Metric[] {
  const metric = (
    name: string,
    help: string,
    type: Metric['type'],
    read: (of: MetricsInput) => Values,
  ): Metric => ({
    name: PREFIX + name,
    help,
    type,
    samples: scraped === null ? [] : read(scraped),
  });
  const busy = 'Busy time of the main thread of the node; a rate near 1 means that it is saturated';
  const slow =
    'Leaders that were replaced after this node found them slow, by cause: ping, disk or ordering';
  const bounds = HISTOGRAM_BUCKETS_MS.map((ms) => ms / 1_000);
  return [
    ...Object.entries(GAUGES).map(([name, [help, read]]) => metric(name, help, 'gauge', read)),
    ...Object.entries(COUNTERS).map(([key, [name, help]]) =>
      metric(`${name}_total`, help, 'counter', ({ report }) =>
        unlabeledSample(report.counters[key as keyof typeof COUNTERS]),
      ),
    ),
    metric('thread_busy_seconds_total', busy, 'counter', ({ report }) =>
      unlabeledSample((report.thread?.busyMs ?? 0) / 1_000),
    ),
    metric('slow_leaders_replaced_total', slow, 'counter', ({ report: { slowLeaders = [] } }) =>
      SLOW_LEADER_CAUSES.map((cause) => [
        { cause },
        slowLeaders.find((last) => last.cause === cause)?.count ?? 0,
      ]),
    ),
    ...Object.entries(DURATIONS).map(([key, [name, help]]) =>
      metric(name, help, 'histogram', ({ report }) => {
        const { counts, sumMs } = report.timings[key as keyof typeof DURATIONS];
        return histogramSamples(bounds, { counts, sum: sumMs / 1_000 });
      }),
    ),
  ];
}
