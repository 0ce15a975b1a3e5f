/** The report of a node about itself. No other node confirms it. */
import type { JsonFields } from '../base/json.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import type { ClusterView, ClusterMembership } from '../health/cluster-view.ts';
import { parseStatusReport, STATUS_OPCODE } from '../wire/report.ts';
import { decodeReportedFields, type ReportedFields } from '../wire/reported-fields.ts';
import { TangaroaError } from './errors.ts';
import { clientError, containBug } from './error-messages.ts';
import type { CallOptions } from './ports.ts';
import { withToJsonMethod } from './readable.ts';
import type { LocalReadOptions, NodeQuerySender, MultiNodeQuery } from './reads/local-reads.ts';

/** Nodes answer status queries at once, so a short timeout suffices. */
export const STATUS_TIMEOUT_MS = 2_000;
/** How long the other voters get if a quorum's reports are inconclusive. A faulty voter may never answer. */
export const STATUS_GRACE_MS = 100;

/** The client returns `NodeStatus<ReportedFields>`. With the default, a program can build one with any fields. */
export interface NodeStatus<Fields = JsonFields> {
  readonly node: NodeId;
  /** The log index that the node had applied when it answered. */
  readonly appliedIndex: bigint;
  /** The node's role, term, indexes, links … A faulty node may report false values. */
  readonly report: Fields;
}

/** One result of `statusAll`: a report, or the error of a node that does not answer. */
export type NodeReport<Fields = JsonFields> =
  | { readonly node: NodeId; readonly ok: true; readonly status: NodeStatus<Fields> }
  | { readonly node: NodeId; readonly ok: false; readonly error: TangaroaError };

export interface StatusOptions extends CallOptions {
  /** If false, the client stops waiting for unreachable nodes once all reachable nodes have answered. Default true. */
  readonly waitForAll?: boolean | undefined;
  /**
   * Without `waitForAll`: how much longer to wait for the other nodes, given the reports that have arrived.
   * @internal
   */
  readonly graceMs?: ((reports: readonly NodeReport<ReportedFields>[]) => number) | undefined;
}

/** The timeout of a status query within a longer call, which keeps half of its time even if a node hangs. */
export function statusTimeoutMs(remainingMs: number): number {
  return Math.max(1, Math.min(STATUS_TIMEOUT_MS, remainingMs / 2));
}

export async function fetchStatus(
  reads: NodeQuerySender,
  node: NodeId,
  options: CallOptions | undefined,
  readOptions: LocalReadOptions = {},
): Promise<NodeStatus<ReportedFields>> {
  const soon = { ...options, timeoutMs: options?.timeoutMs ?? STATUS_TIMEOUT_MS };
  const { index, result } = await reads.ask(node, Uint8Array.of(STATUS_OPCODE), soon, readOptions);
  const report = decodeReportedFields(result);
  if (report === null)
    throw clientError(
      'incompatible',
      `${node} sent a malformed or oversized status report: it is faulty, or of a release that this client cannot read`,
    );
  return withToJsonMethod({ node, appliedIndex: BigInt(index), report });
}

/** Returns the results in the order of `nodes`. */
export function fetchAllStatuses(
  reads: NodeQuerySender,
  nodes: readonly NodeId[],
  { waitForAll = true, graceMs, ...options }: StatusOptions = {},
  isOwn = false,
): Promise<readonly NodeReport<ReportedFields>[]> {
  const round: MultiNodeQuery | null = waitForAll ? null : { waiting: new Set(), hasAnswer: false };
  const arrived: NodeReport<ReportedFields>[] = [];
  return Promise.all(
    nodes.map(async (node): Promise<NodeReport<ReportedFields>> => {
      try {
        const status = await fetchStatus(reads, node, options, { isOwn, round });
        const report = { node, ok: true, status } as const;
        arrived.push(report);
        if (round !== null && graceMs !== undefined) reads.shorten(round, graceMs(arrived));
        return report;
      } catch (error) {
        if (error instanceof TangaroaError) return { node, ok: false, error };
        return { node, ok: false, error: containBug(reads.log, error, 'not-applied') };
      }
    }),
  );
}

export function buildClusterView(
  { configuration, faults, keySince, replacementOf }: ClusterMembership,
  reports: readonly NodeReport[],
): ClusterView {
  return {
    configuration,
    faults,
    keySince,
    replacementOf,
    reports: new Map(
      reports.flatMap((each) =>
        each.ok ? [[each.node, parseStatusReport(each.status.report)]] : [],
      ),
    ),
    unanswered: new Map(reports.flatMap((each) => (each.ok ? [] : [[each.node, each.error]]))),
  };
}
