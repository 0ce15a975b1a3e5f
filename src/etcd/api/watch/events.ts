/** Converts writes to the messages of watches. */
import type { Write } from '../../machine/write.ts';
import { keyValue } from '../kv/key-value.ts';
import { int64 } from '../messages/numbers.ts';
import type { Sent } from '../messages/types.ts';
import type { Pool, Share } from '../pool.ts';
import { Shared } from '../portions.ts';
import type { Previous } from './history.ts';
import type { Watch } from './watch.ts';

/** Larger responses are fragmented if the client allows it. The size is etcd's limit for a request. */
const FRAGMENT_BYTES_MAX = 1_572_864;
const EVENT_BYTES = 64;

interface Event {
  readonly part: Shared;
  readonly bytes: number;
}

function eventOf(write: Write, previous: Write | undefined): Event {
  const type = write.value === null ? { type: 1 } : {};
  const before = previous === undefined ? {} : { prev_kv: keyValue(previous) };
  const keysAndValues = [write, ...(previous === undefined ? [] : [previous])];
  const bytes = keysAndValues.reduce(
    (sum, { key, value }) => sum + key.length + (value?.length ?? 0),
    EVENT_BYTES,
  );
  const events: Sent<'WatchResponse'>['events'] = [{ ...type, kv: keyValue(write), ...before }];
  return { part: new Shared({ events }), bytes };
}

/** The events of a batch. All watches share them, so each event is encoded, held and counted only once. */
export class Events {
  readonly #previous: Previous;
  readonly #share: Share;
  /** The number of responses that were not sent yet, plus one until all watches have been served. */
  #unsent = 1;
  readonly #bare = new Map<Write, Event>();
  readonly #withPrevious = new Map<Write, Event>();

  constructor(previous: Previous, pool: Pool) {
    this.#previous = previous;
    // The pool may end a watch whose client does not read, but it must not drop events that other watches share.
    this.#share = pool.open(() => undefined);
  }

  /** Called when all watches have been served. */
  close(): void {
    if (--this.#unsent === 0) this.#share.close();
  }

  #of(write: Write, withPrevious: boolean): Event {
    const previous = withPrevious ? this.#previous.get(write) : undefined;
    const events = previous === undefined ? this.#bare : this.#withPrevious;
    const known = events.get(write);
    if (known !== undefined) return known;
    const event = eventOf(write, previous);
    events.set(write, event);
    this.#share.add(event.bytes);
    return event;
  }

  /** Sends events to a watch. `writes` must not be empty. */
  send(watch: Watch, writes: readonly Write[], header: Sent<'ResponseHeader'>): void {
    const { id, withPrevious, mayFragment } = watch.options;
    const events = writes.map((write) => this.#of(write, withPrevious));
    const parts = mayFragment ? divide(events) : [events];
    for (const [at, some] of parts.entries()) {
      const first = { header, watch_id: int64(id), fragment: at < parts.length - 1 };
      const bytes = some.reduce((sum, event) => sum + event.bytes, 0);
      this.#unsent++;
      void watch.outbox
        .send([first, ...some.map(({ part }) => part)], bytes)
        .then(() => this.close());
    }
  }
}

function divide(events: readonly Event[]): readonly (readonly Event[])[] {
  const parts: Event[][] = [];
  let bytes = Infinity;
  for (const one of events) {
    if (bytes + one.bytes > FRAGMENT_BYTES_MAX) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(one);
    bytes += one.bytes;
  }
  return parts;
}
