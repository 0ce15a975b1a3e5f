/** N1: the log's time never goes back. So after the clocks were ahead, it stands still until they have caught up. */
import { age } from '../../base/text.ts';
import type { Cause } from './cause.ts';
import { reachedBy } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';

export interface LogAhead {
  readonly aheadMs: number;
  /** The log's time, in milliseconds since 1970. */
  readonly untilMs: number;
}

/** Null unless f+1 nodes report that the log is further ahead of their clocks than the allowed drift. */
export function logAheadIn(view: ClusterView): LogAhead | null {
  const aheadMs = reachedBy(view, ({ core: { timeMs = 0 }, clockMs }) => timeMs - clockMs);
  if (aheadMs <= view.configuration.parameters.clockDriftMs) return null;
  return { aheadMs, untilMs: reachedBy(view, ({ core }) => core.timeMs ?? 0) };
}

export function logAheadText({ aheadMs, untilMs }: LogAhead): string {
  // The Swedish locale formats dates as ISO 8601 does.
  const style = { timeZone: 'UTC', dateStyle: 'short', timeStyle: 'medium' } as const;
  const until = `${new Intl.DateTimeFormat('sv', style).format(untilMs)} UTC`;
  return `the log's time is ${age(aheadMs)} ahead of the clocks, and stands still until ${until}: no value expires before then, and one with an earlier expiresAtMs is gone at once`;
}

export const LOG_AHEAD_ADVICE =
  'if the clocks are right now, wait, or restore a new backup: the new cluster begins at the present time';

export function whyLogAhead(view: ClusterView): Cause | null {
  const ahead = logAheadIn(view);
  if (ahead === null) return null;
  return {
    code: 'log-ahead',
    text: `${logAheadText(ahead)}; ${LOG_AHEAD_ADVICE}`,
    detail: { ...ahead },
  };
}
