/** A node's metrics, which outlive its replicas. They are summarised only on request. */
import { equalBytes } from '../base/bytes.ts';
import { DurationHistogram } from '../base/durations.ts';
import type { EntryHeader } from '../consensus/model/header.ts';
import type { ClientId } from '../consensus/model/ids.ts';
import type { RefusalCode } from '../consensus/model/message.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import {
  describeSlowLeader,
  type SlowLeaderCause,
  type SlowLeaderReport,
} from '../consensus/model/slowness.ts';
import { encodeCommand, EPOCH_PROBE_COMMAND } from '../key-value/command.ts';
import { readErrorCode, RESULT_ERRORS, type ResultCode } from '../machine/error-result.ts';
import { isSnapshotCommand } from '../machine/built-in-query.ts';
import {
  parseStatusReport,
  type ReportCounters,
  type RefusalSummary,
  type StatusReport,
} from '../wire/report.ts';
import type { Logger } from './ports.ts';

export function createReportCounters(): ReportCounters {
  return parseStatusReport({}).counters;
}

/** Why the node refused a message (C3), a command, or a connection (L2). */
type RecordedRefusalCode = RefusalCode | ResultCode | 'too-many-connections';

interface RecordedRefusal {
  readonly code: RecordedRefusalCode;
  readonly detail: string;
}

export class NodeMetrics {
  readonly counters: ReportCounters = createReportCounters();
  /** The duration of each synced write to the log. */
  readonly syncs: DurationHistogram = new DurationHistogram();
  /**
   * The time from an entry's timestamp until its requests were executed. It includes any difference between the
   * leader's clock and this node's.
   */
  readonly commits: DurationHistogram = new DurationHistogram();
  /** For each refusal code, how often it was sent and its last occurrence, so that operators can find the reason. */
  readonly refusals: Map<
    RecordedRefusalCode,
    Omit<RefusalSummary, 'agoMs'> & { readonly atMs: number }
  > = new Map();
  /**
   * S5: the leaders that were replaced after this voter found them slow. For each cause of slowness, it holds their
   * number and the last one.
   */
  readonly slowLeaders: Map<
    SlowLeaderCause,
    SlowLeaderReport & { readonly count: number; readonly atMs: number }
  > = new Map();
}

export type NodeMetricsReport = Pick<
  StatusReport,
  'counters' | 'timings' | 'refused' | 'slowLeaders'
>;

export function recordRefusal(
  { counters, refusals }: Pick<NodeMetrics, 'counters' | 'refusals'>,
  client: ClientId,
  body: RecordedRefusal,
  atMs: number,
): void {
  counters.refusals++;
  remember(refusals, client, body, atMs);
}

/**
 * Counts the commands and reads that the state machine refused, for example for lack of a permission or of space. It
 * skips the client library's epoch query and the snapshot command (B1), whose normal results look like refusals.
 */
export function countRejectedCommands(
  { refusals }: Pick<NodeMetrics, 'refusals'>,
  client: ClientId,
  commands: readonly Uint8Array[],
  results: readonly Uint8Array[],
  atMs: number,
): void {
  results.forEach((result, at) => {
    const code = readErrorCode(result);
    const command = commands[at];
    if (code === null || (command !== undefined && isInternalCommand(command))) return;
    remember(refusals, client, { code, detail: RESULT_ERRORS[code] }, atMs);
  });
}

const EPOCH_QUERY_COMMAND = encodeCommand(EPOCH_PROBE_COMMAND);

function isInternalCommand(command: Uint8Array): boolean {
  return isSnapshotCommand(command) || equalBytes(command, EPOCH_QUERY_COMMAND);
}

function remember(
  refusals: NodeMetrics['refusals'],
  client: ClientId,
  { code, detail }: RecordedRefusal,
  atMs: number,
): void {
  const count = (refusals.get(code)?.count ?? 0) + 1;
  refusals.set(code, { code, count, client, detail, atMs });
}

/** S5: logs and counts that a slow leader was replaced. */
export function recordSlowLeader(
  { slowLeaders }: NodeMetrics,
  slowness: SlowLeaderReport,
  atMs: number,
  log: Logger,
): void {
  const count = (slowLeaders.get(slowness.cause)?.count ?? 0) + 1;
  slowLeaders.set(slowness.cause, { ...slowness, count, atMs });
  const text = `leader ${slowness.leader} was replaced for being slow: ${describeSlowLeader(slowness)}`;
  log('warn', 'slow-leader-replaced', text, { ...slowness });
}

export function recordExecution(
  { counters, commits }: NodeMetrics,
  { timestamp }: EntryHeader,
  requests: readonly ClientRequest[],
  wallMs: number,
): void {
  if (requests.length === 0) return;
  commits.add(wallMs - timestamp, requests.length);
  for (const { statement } of requests) counters.commands += statement.count;
}

export function summarizeMetrics(
  { counters, syncs, commits, refusals, slowLeaders }: NodeMetrics,
  nowMs: number,
): NodeMetricsReport {
  const slow = [...slowLeaders.values()].map(({ atMs, ...last }) => ({
    ...last,
    agoMs: Math.round(nowMs - atMs),
  }));
  return {
    ...(slow.length > 0 && { slowLeaders: slow }),
    counters: { ...counters },
    timings: { syncs: syncs.read(), commits: commits.read() },
    // The newest come first, because readers of the report keep only the start of the list.
    refused: [...refusals.values()]
      .sort((a, b) => b.atMs - a.atMs)
      .map(({ atMs, ...refusal }) => ({ ...refusal, agoMs: Math.round(nowMs - atMs) })),
  };
}
