/** Reads the values that writes have replaced, for watches with `prev_kv`. */
import type { KeyWrite } from '../../machine/write.ts';
import { unsealErrorOf } from '../state/sealing.ts';
import type { RevisionView } from '../state/view.ts';

/** Maps a write to the write that it replaced. A write is missing if its previous value was compacted. */
export type PreviousValuesByWrite = ReadonlyMap<KeyWrite, KeyWrite>;

export interface PreviousValuesOfBatch {
  readonly previous: PreviousValuesByWrite;
  /** The revision before which the batch must end; Infinity if all values fit. */
  readonly to: number;
  /** Writes of the revision before `to` whose previous values are too large to hold at once. */
  readonly unread: ReadonlySet<KeyWrite>;
}

function replacedValue({ value, created, revision, previous }: KeyWrite): boolean {
  return previous !== null && (value === null || created !== revision);
}

/** Yields each write with the one that it replaced, and holds one page at a time. */
export async function* withPreviousValues(
  view: RevisionView,
  writes: readonly KeyWrite[],
): AsyncGenerator<readonly [write: KeyWrite, previous: KeyWrite | undefined], void, undefined> {
  // As in etcd, a write at or before the compacted revision has no previous value, even if that value is not deleted
  // yet.
  const { compacted } = await view.ask({ type: 'state' });
  const hasPrevious = (write: KeyWrite): boolean =>
    replacedValue(write) && write.revision > compacted;
  const ids = writes.filter(hasPrevious).flatMap(({ previous }) => previous ?? []);
  let page: (KeyWrite | null)[] = [];
  for (const write of writes) {
    if (hasPrevious(write) && page.length === 0) {
      const answer = await view.ask({ type: 'writes', ids: ids.slice(0, view.sizes.writeIdsMax) });
      page = answer.writes.toReversed();
      ids.splice(0, page.length);
    }
    const previous = hasPrevious(write) ? page.pop() : null;
    // W21: a value that cannot be opened is left out, like a compacted one.
    yield [write, previous && unsealErrorOf(previous) === null ? previous : undefined];
  }
}

/**
 * W17: reads as many previous values as a batch may hold. The first revision may hold more, because it must be sent. It
 * then ends the batch (W12).
 */
export async function readPreviousValues(
  view: RevisionView,
  wanted: Iterable<KeyWrite>,
): Promise<PreviousValuesOfBatch> {
  const writes = [...wanted].sort((a, b) => a.revision - b.revision);
  const replacing = writes.filter(replacedValue);
  const previous = new Map<KeyWrite, KeyWrite>();
  const whole = { previous, to: Infinity, unread: new Set<KeyWrite>() };
  if (replacing.length === 0) return whole;
  let bytes = 0;
  let to = Infinity;
  for await (const [write, found] of withPreviousValues(view, replacing)) {
    const { revision } = write;
    const isFirst = revision === writes[0]?.revision;
    bytes += found?.value?.length ?? 0;
    if (bytes > view.sizes.previousBytesMax) to = Math.min(to, isFirst ? revision + 1 : revision);
    if (revision >= to) break;
    if (isFirst && bytes > view.sizes.revisionPreviousBytesMax) {
      const unread = new Set(replacing.slice(replacing.indexOf(write)));
      return { previous, to: revision + 1, unread };
    }
    if (found !== undefined) previous.set(write, found);
  }
  return { ...whole, to };
}
