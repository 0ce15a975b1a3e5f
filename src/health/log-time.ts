/**
 * N1: detects that the log's time, the timestamp of its entries, is ahead of the nodes' clocks. The log's time never
 * goes back, so if wrong clocks are corrected, it stands still until they have caught up.
 */
import { formatAge, formatUtcTime } from '../base/text.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import { highestConfirmedValue, type ClusterView } from './cluster-view.ts';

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
