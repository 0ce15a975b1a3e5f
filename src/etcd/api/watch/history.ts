/** Reads the history of writes in whole revisions. Watches get all their events from this history (W12). */
import type { EtcdAnswerOfType } from '../../machine/query.ts';
import type { KeyWrite } from '../../machine/write.ts';
import { readWritesById } from '../kv/values.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';

const AT_ONCE = 64;

export interface HistoryBatch {
  readonly writes: readonly KeyWrite[];
  /** The first revision after the batch. */
  readonly to: number;
  /** The newest revision when the batch was read. */
  readonly newest: number;
}

/** Reads the writes from revision `from` on, as many as fit into an answer. A revision is never split. */
export async function readHistoryBatch(
  state: EtcdStateReader,
  from: number,
): Promise<HistoryBatch> {
  const writes: KeyWrite[] = [];
  let at = { revision: from, place: 0 };
  for (;;) {
    const answer: EtcdAnswerOfType<'history'> = await state.ask(
      { type: 'history', from: at },
      'known',
    );
    for (const write of answer.writes) writes.push(write);
    const { next, revision: newest } = answer;
    if (next === null) return { writes, to: Math.max(from, newest + 1), newest };
    if (next.revision > from) return { ...upTo(next.revision, writes), newest };
    at = next;
  }
}

function upTo(to: number, writes: readonly KeyWrite[]): Pick<HistoryBatch, 'writes' | 'to'> {
  return { writes: writes.filter(({ revision }) => revision < to), to };
}

/** Maps each write to the write that it replaced. A write is missing if its previous value was compacted. */
export type PreviousValuesByWrite = ReadonlyMap<KeyWrite, KeyWrite>;

function replacedValue({ value, created, revision, previous }: KeyWrite): boolean {
  return previous !== null && (value === null || created !== revision);
}

/**
 * Reads the values that these writes replaced. The returned `to` is the first revision whose previous values exceeded
 * the size limit, or Infinity if all were read.
 */
export async function readPreviousValues(
  state: EtcdStateReader,
  writes: Iterable<KeyWrite>,
): Promise<{ readonly previous: PreviousValuesByWrite; readonly to: number }> {
  const previous = new Map<KeyWrite, KeyWrite>();
  const replaced = [...writes].filter(replacedValue);
  if (replaced.length === 0) return { previous, to: Infinity };
  // As in etcd, a write at or before the compacted revision has no previous value, even if that value is not deleted
  // yet.
  const view = state.view('known');
  const { compacted } = await view.ask({ type: 'state' });
  const replacing = replaced
    .filter(({ revision }) => revision > compacted)
    .toSorted((a, b) => a.revision - b.revision);
  const first = replacing[0]?.revision;
  let bytes = 0;
  for (let start = 0; start < replacing.length; start += AT_ONCE) {
    const some = replacing.slice(start, start + AT_ONCE);
    const revision = some[0]?.revision ?? 0;
    if (bytes > state.sizes.previousBytesMax && revision !== first)
      return { previous, to: revision };
    const ids = some.flatMap((write) => write.previous ?? []);
    for (const [at, found] of (await readWritesById(view, ids)).entries()) {
      const write = some[at];
      if (write === undefined || found === null || found.value === null) continue;
      previous.set(write, found);
      bytes += found.value.length;
    }
  }
  return { previous, to: Infinity };
}
