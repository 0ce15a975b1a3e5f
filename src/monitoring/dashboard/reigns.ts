/** Derives the periods of past leaders from the events that the node or the page has kept. */
import type { NumberedEvent } from '../health/events.ts';
import type { Sample } from '../health/history.ts';
import type { TimeAxis } from './time-axis.ts';

export interface Past {
  readonly samples: readonly Sample[];
  readonly events: readonly NumberedEvent[];
}

interface Reign {
  readonly term: number;
  readonly leader: string | null;
  /** Whether writes succeed. */
  readonly serves: boolean;
}

export interface Band extends TimeAxis, Reign {}

const UNKNOWN: Reign = { term: 0, leader: null, serves: true };

export function bandsIn({ samples, events }: Past, axis: TimeAxis): readonly Band[] {
  const changes = events.filter(({ type }) => ['term', 'leader', 'writes'].includes(type));
  let reign = UNKNOWN;
  return changes.flatMap(({ number, type, detail, timeMs: fromMs }, at) => {
    const next = changes[at + 1];
    reign =
      type === 'writes'
        ? { ...reign, serves: detail['cause'] === null }
        : { ...reign, term: Number(detail['term']), leader: leaderOf(detail) };
    const band = reign;
    let toMs = next?.timeMs ?? axis.toMs;
    // Event numbers restart with the node. Nothing is known about the time for which it was down.
    if (next !== undefined && next.number <= number) {
      reign = UNKNOWN;
      toMs = samples.findLast(({ timeMs }) => timeMs < next.timeMs)?.timeMs ?? fromMs;
    }
    return toMs <= Math.max(axis.fromMs, fromMs) ? [] : [{ ...band, fromMs, toMs }];
  });
}

function leaderOf({ leader }: NumberedEvent['detail']): string | null {
  return typeof leader === 'string' ? leader : null;
}
