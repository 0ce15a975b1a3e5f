/** Sends watches their events of one batch of the history (W12). */
import { partitionPoint } from '../../../base/collections.ts';
import type { KeyWrite } from '../../machine/write.ts';
import type { ResponseHeaderBuilder } from '../headers.ts';
import { yieldToEventLoop, type ServerClock } from '../state/clock.ts';
import { unsealErrorOf } from '../state/sealing.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import { SharedWatchEvents } from './events.ts';
import type { WatchMatch } from './group.ts';
import { sendLargeRevision } from './large-revision.ts';
import { readPreviousValues } from './previous-values.ts';
import type { EtcdWatch } from './watch.ts';

/** W22: a response takes as much of a turn as this many events. */
const RESPONSE_COST = 16;

export interface WatchEventSenderDeps {
  readonly state: EtcdStateReader;
  readonly headers: ResponseHeaderBuilder;
  readonly time: ServerClock;
  /** Called for a watch that got none of its events, because its stream is slow or the pool is full. */
  readonly onSkipped: (watch: EtcdWatch) => void;
  /** W21: called for a watch that has stopped before the revision of a value that cannot be opened here. */
  readonly onUnopened: (watch: EtcdWatch, write: KeyWrite) => void;
}

/** The writes whose previous values a watch wants. */
function replacingWrites(matches: readonly WatchMatch[]): ReadonlySet<KeyWrite> {
  const wanted = new Set<KeyWrite>();
  for (const { watches, writes } of matches)
    if (watches.some(({ options }) => options.withPrevious))
      for (const write of writes) wanted.add(write);
  return wanted;
}

/** Returns a function that selects a watch's events. Watches with the same filters share the work of filtering. */
function eventSelector(
  writes: readonly KeyWrite[],
  to: number,
): (watch: EtcdWatch) => readonly KeyWrite[] {
  const byFilters: (readonly KeyWrite[])[] = [];
  return ({ options: { skipsPuts, skipsDeletions }, next }) => {
    const shown = (byFilters[Number(skipsPuts) + 2 * Number(skipsDeletions)] ??= writes.filter(
      ({ revision, value }) => revision < to && !(value === null ? skipsDeletions : skipsPuts),
    ));
    const start = partitionPoint(shown, ({ revision }) => revision < next);
    return start === 0 ? shown : shown.slice(start);
  };
}

/**
 * Sends the events before the revision `end`. Returns the first revision that was not sent, which precedes `end` if the
 * previous values need too much memory.
 */
export async function sendWatchEvents(
  matches: readonly WatchMatch[],
  end: number,
  { state, headers, time, onSkipped, onUnopened }: WatchEventSenderDeps,
): Promise<number> {
  const wanted = replacingWrites(matches);
  const { previous, to: fitting, unread } = await readPreviousValues(state.view('known'), wanted);
  const to = Math.min(end, fitting);
  const header = headers.of(to - 1);
  const events = new SharedWatchEvents(previous, state.pool, state.sizes.fragmentBytesMax);
  const send = (watch: EtcdWatch, due: readonly KeyWrite[]): void => {
    watch.notifiedMs = time.now();
    const unopened = due.find((write) => unsealErrorOf(write) !== null);
    watch.next = unopened?.revision ?? to;
    const isLarge = watch.options.withPrevious && due.some((write) => unread.has(write));
    if (unopened === undefined && isLarge)
      return sendLargeRevision(watch, to - 1, due, { state, headers });
    if (unopened === undefined) return events.send(watch, due, header);
    const whole = due.filter(({ revision }) => revision < unopened.revision);
    if (whole.length > 0) events.send(watch, whole, headers.of(unopened.revision - 1));
    onUnopened(watch, unopened);
  };
  let hasSent = false;
  let cost = 0;
  for (const { watches, writes } of matches) {
    const eventsOf = eventSelector(writes, to);
    for (const watch of watches) {
      const due = watch.isOver ? [] : eventsOf(watch);
      if (due.length === 0) continue;
      cost += RESPONSE_COST;
      if (watch.onWrites !== null) {
        watch.next = to;
        watch.onWrites(due, to - 1);
      } else if (watch.outbox.isFull || (hasSent && !state.pool.hasCapacity)) {
        onSkipped(watch);
      } else {
        hasSent = true;
        cost += due.length;
        send(watch, due);
      }
      if (cost < state.sizes.eventsPerTurn) continue;
      cost = 0;
      await yieldToEventLoop(time);
    }
  }
  events.close();
  return to;
}
