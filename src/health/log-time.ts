/**
 * N1, N2: compares the log's time, the timestamp of its entries, with the nodes' clocks. It never goes back, so if wrong
 * clocks are corrected, it stands still until they have caught up. A leader's slow clock can hold it back.
 */
import { formatAge, formatList, formatUtcTime } from '../base/text.ts';
import { isBlockingSet, isQuorum } from '../consensus/model/quorum.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import {
  confirmedCommitIndex,
  confirmedLeaderAndTerm,
  highestConfirmedValue,
  linkOutageTo,
  type ClusterView,
} from './cluster-view.ts';

export interface LogClockSkew {
  readonly aheadMs: number;
  /** The log's time, in milliseconds since 1970. */
  readonly untilMs: number;
}

/** Null unless f+1 nodes report that the log is further ahead of their clocks than the allowed drift. */
export function findLogClockSkew(view: ClusterView): LogClockSkew | null {
  const aheadMs = highestConfirmedValue(
    view,
    ({ core: { timeMs = 0 }, clockMs }) => timeMs - clockMs,
  );
  if (aheadMs <= view.configuration.parameters.clockDriftMs) return null;
  return { aheadMs, untilMs: highestConfirmedValue(view, ({ core }) => core.timeMs ?? 0) };
}

export function describeLogClockSkew({ aheadMs, untilMs }: LogClockSkew): string {
  return `the log's time is ${formatAge(aheadMs)} ahead of the clocks, and stands still until ${formatUtcTime(untilMs)}: no value expires before then, and a value with an earlier expiresAtMs expires at once`;
}

export const LOG_CLOCK_SKEW_ADVICE =
  'if the clocks are right now, wait, or restore a new backup: the new cluster begins at the present time';

export function diagnoseLogClockSkew(view: ClusterView): ClusterDiagnosis | null {
  const ahead = findLogClockSkew(view);
  if (ahead === null) return null;
  return {
    code: 'log-ahead',
    text: `${describeLogClockSkew(ahead)}; ${LOG_CLOCK_SKEW_ADVICE}`,
    detail: { ...ahead },
  };
}

/** N2: names a leader whose slow clock keeps the log's time behind. `earlier` is an older view. */
export function diagnoseSlowLeaderClock(
  view: ClusterView,
  earlier: ClusterView,
): ClusterDiagnosis | null {
  const { configuration, faults, reports } = view;
  const { voters, parameters } = configuration;
  const { leader } = confirmedLeaderAndTerm(view);
  const own = leader === null ? undefined : reports.get(leader);
  if (own === undefined) return null;
  const later = voters.filter(
    (id) => (reports.get(id)?.clockMs ?? 0) - own.clockMs > parameters.clockDriftMs,
  );
  const behindMs = highestConfirmedValue(view, ({ core, clockMs }) => clockMs - (core.timeMs ?? 0));
  if (!isBlockingSet(voters, new Set(later), faults) || behindMs <= parameters.clockDriftMs)
    return null;
  // An idle log is old under any leader. But a voter may announce another time than it reports, so new entries count more.
  const isIdle = confirmedCommitIndex(view) === confirmedCommitIndex(earlier);
  const linked = later.filter((id) => linkOutageTo(own, id) === undefined);
  if (isIdle && isQuorum(voters, new Set(linked), faults)) return null;
  const slowMs = highestConfirmedValue(view, ({ clockMs }) => clockMs - own.clockMs);
  return {
    code: 'slow-clock',
    text: `values may expire late: ${leader} leads, its clock is behind those of ${formatList(later)}, and no quorum corrects it. The log's time is ${formatAge(behindMs)} behind; correct the clocks that are wrong`,
    detail: { node: leader, slowMs, behindMs },
  };
}
