/**
 * W17: sends a revision whose previous values are too large to hold. A short transaction can replace gigabytes. So each
 * watch reads them in pages, as fast as its caller takes them.
 */
import type { KeyWrite } from '../../machine/write.ts';
import { ChunkedMessage, type MessagePart } from '../chunked-message.ts';
import { readValuesInPages } from '../kv/values.ts';
import { toProtoInt64 } from '../messages/numbers.ts';
import type { ProtoMessage } from '../messages/schema.ts';
import type { ResponseHeaderBuilder } from '../headers.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import type { RevisionView } from '../state/view.ts';
import { toWatchEvent, type WatchEvent } from './events.ts';
import type { WatchMessage } from './outbox.ts';
import { withPreviousValues } from './previous-values.ts';
import type { EtcdWatch } from './watch.ts';

interface LargeRevisionDeps {
  readonly state: EtcdStateReader;
  readonly headers: ResponseHeaderBuilder;
}

/** Identifies writes in little memory, because a watch may wait long for its turn. */
interface WritesOfRevision {
  readonly revision: number;
  readonly places: Uint32Array;
}

export function sendLargeRevision(
  watch: EtcdWatch,
  revision: number,
  writes: readonly KeyWrite[],
  deps: LargeRevisionDeps,
): void {
  const places = Uint32Array.from(writes, ({ place }) => place);
  watch.outbox.sendLong(responsesOf(watch, { revision, places }, deps), deps.state.pool);
}

async function* responsesOf(
  { options: { id, mayFragment } }: EtcdWatch,
  writes: WritesOfRevision,
  { state, headers }: LargeRevisionDeps,
): AsyncGenerator<WatchMessage, void, undefined> {
  const view = state.view('known');
  const first = { header: headers.of(writes.revision), watch_id: toProtoInt64(id) };
  if (!mayFragment)
    return yield new ChunkedMessage(async function* (): AsyncGenerator<MessagePart> {
      yield first;
      for await (const { part } of eventsOf(view, writes)) yield part.message;
    });
  // Plain parts count against the call's memory, so the pool can end a caller that does not read them.
  const parts: ProtoMessage[] = [];
  let bytes = 0;
  for await (const event of eventsOf(view, writes)) {
    if (bytes > 0 && bytes + event.bytes > view.sizes.fragmentBytesMax) {
      yield [{ ...first, fragment: true }, ...parts.splice(0)];
      bytes = 0;
    }
    parts.push(event.part.message);
    bytes += event.bytes;
  }
  yield [first, ...parts];
}

async function* eventsOf(
  view: RevisionView,
  { revision, places }: WritesOfRevision,
): AsyncGenerator<WatchEvent, void, undefined> {
  const ids = Array.from(places, (place) => ({ revision, place }));
  for await (const writes of readValuesInPages(view, ids))
    for await (const [write, previous] of withPreviousValues(view, writes))
      yield toWatchEvent(write, previous);
}
