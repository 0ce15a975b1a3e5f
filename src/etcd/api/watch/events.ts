/** Converts writes to the messages of watches. */
import type { KeyWrite } from '../../machine/write.ts';
import { toKeyValue } from '../kv/key-value.ts';
import { toProtoInt64 } from '../messages/numbers.ts';
import type { OutboundProto } from '../messages/types.ts';
import type { MemoryPool, MemoryReservation } from '../pool.ts';
import { SharedMessagePart } from '../chunked-message.ts';
import type { PreviousValuesByWrite } from './previous-values.ts';
import type { EtcdWatch } from './watch.ts';

const EVENT_BYTES = 64;

export interface WatchEvent {
  readonly part: SharedMessagePart;
  readonly bytes: number;
}

export function toWatchEvent(write: KeyWrite, previous: KeyWrite | undefined): WatchEvent {
  const type = write.value === null ? { type: 1 } : {};
  const before = previous === undefined ? {} : { prev_kv: toKeyValue(previous) };
  const keysAndValues = [write, ...(previous === undefined ? [] : [previous])];
  const bytes = keysAndValues.reduce(
    (sum, { key, value }) => sum + key.length + (value?.length ?? 0),
    EVENT_BYTES,
  );
  const events: OutboundProto<'WatchResponse'>['events'] = [
    { kv: toKeyValue(write), ...type, ...before },
  ];
  return { part: new SharedMessagePart({ events }), bytes };
}

/** The events of a batch. All watches share them, so each event is encoded, held and counted only once. */
export class SharedWatchEvents {
  readonly #previous: PreviousValuesByWrite;
  readonly #fragmentBytesMax: number;
  readonly #memory: MemoryReservation;
  /** A reference count: one for each unsent response, plus one that the hub holds until it has served all watches. */
  #unsent = 1;
  readonly #bare = new Map<KeyWrite, WatchEvent>();
  readonly #withPrevious = new Map<KeyWrite, WatchEvent>();

  constructor(previous: PreviousValuesByWrite, pool: MemoryPool, fragmentBytesMax: number) {
    this.#fragmentBytesMax = fragmentBytesMax;
    this.#previous = previous;
    // The callback does nothing, because the pool must not drop these events for one slow client: other watches share
    // them.
    this.#memory = pool.open(() => undefined);
  }

  /**
   * Drops one reference, and frees the memory after the last. Called after each sent response, and once when all
   * watches have been served.
   */
  close(): void {
    if (--this.#unsent === 0) this.#memory.close();
  }

  #of(write: KeyWrite, withPrevious: boolean): WatchEvent {
    const previous = withPrevious ? this.#previous.get(write) : undefined;
    const events = previous === undefined ? this.#bare : this.#withPrevious;
    const known = events.get(write);
    if (known !== undefined) return known;
    const event = toWatchEvent(write, previous);
    events.set(write, event);
    this.#memory.add(event.bytes);
    return event;
  }

  /** Sends events to a watch. `writes` must not be empty. */
  send(
    watch: EtcdWatch,
    writes: readonly KeyWrite[],
    header: OutboundProto<'ResponseHeader'>,
  ): void {
    const { id, withPrevious, mayFragment } = watch.options;
    const events = writes.map((write) => this.#of(write, withPrevious));
    const parts = mayFragment ? divide(events, this.#fragmentBytesMax) : [events];
    for (const [at, some] of parts.entries()) {
      const first = { header, watch_id: toProtoInt64(id), fragment: at < parts.length - 1 };
      const bytes = some.reduce((sum, event) => sum + event.bytes, 0);
      this.#unsent++;
      void watch.outbox
        .send([first, ...some.map(({ part }) => part)], bytes)
        .then(() => this.close());
    }
  }
}

function divide(
  events: readonly WatchEvent[],
  bytesMax: number,
): readonly (readonly WatchEvent[])[] {
  const parts: WatchEvent[][] = [];
  let bytes = Infinity;
  for (const one of events) {
    if (bytes + one.bytes > bytesMax) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(one);
    bytes += one.bytes;
  }
  return parts;
}
