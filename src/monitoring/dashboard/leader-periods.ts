/** Derives from the recorded events which node was the leader in each period. */
import type { NumberedClusterEvent } from '../../health/events.ts';
import type { PerformanceSample } from '../../health/history.ts';
import type { TimeAxis } from './time-axis.ts';

export interface DashboardHistory {
  readonly samples: readonly PerformanceSample[];
  readonly events: readonly NumberedClusterEvent[];
}

interface LeaderState {
  readonly term: number;
  readonly leader: string | null;
  /** Whether writes succeed. */
  readonly serves: boolean;
}

export interface LeaderPeriod extends TimeAxis, LeaderState {}

const UNKNOWN: LeaderState = { term: 0, leader: null, serves: true };

export function findLeaderPeriods(
  { samples, events }: DashboardHistory,
  axis: TimeAxis,
): readonly LeaderPeriod[] {
  const changes = events.filter(({ type }) => ['term', 'leader', 'writes'].includes(type));
  let current = UNKNOWN;
  return changes.flatMap(({ number, type, detail, timeMs: fromMs }, at) => {
    const next = changes[at + 1];
    current =
      type === 'writes'
        ? { ...current, serves: detail['cause'] === null }
        : { ...current, term: Number(detail['term']), leader: leaderOf(detail) };
    const band = current;
    let toMs = next?.timeMs ?? axis.toMs;
    // A lower event number means that the node has restarted. Nothing is known about its downtime, so this period ends
    // at the last sample before the restart.
    if (next !== undefined && next.number <= number) {
      current = UNKNOWN;
      toMs = samples.findLast(({ timeMs }) => timeMs < next.timeMs)?.timeMs ?? fromMs;
    }
    return toMs <= Math.max(axis.fromMs, fromMs) ? [] : [{ ...band, fromMs, toMs }];
  });
}

function leaderOf({ leader }: NumberedClusterEvent['detail']): string | null {
  return typeof leader === 'string' ? leader : null;
}
