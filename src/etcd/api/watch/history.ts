/** Reads the history in whole revisions. It is the only source of events (W12). */
import type { Write } from '../../machine/write.ts';
import { readWrites } from '../kv/values.ts';
import type { OwnState } from '../state/own-state.ts';
import type { AnswerTo } from '../state/view.ts';

/** The most bytes of previous values that are read for one batch; a single revision may have more. */
const PREVIOUS_BYTES_MAX = 4_194_304;
const AT_ONCE = 64;

export interface Batch {
  readonly writes: readonly Write[];
  /** The first revision after the batch. */
  readonly to: number;
  /** The newest revision when the batch was read. */
  readonly newest: number;
}

/** Reads the writes from revision `from` on, as many as fit into an answer. A revision is never split. */
export async function readBatch(state: OwnState, from: number): Promise<Batch> {
  const writes: Write[] = [];
  let at = { revision: from, place: 0 };
  for (;;) {
    const answer: AnswerTo<'history'> = await state.ask({ type: 'history', from: at }, 'known');
    for (const write of answer.writes) writes.push(write);
    const { next, revision: newest } = answer;
    if (next === null) return { writes, to: Math.max(from, newest + 1), newest };
    if (next.revision > from) return { ...upTo(next.revision, writes), newest };
    at = next;
  }
}

function upTo(to: number, writes: readonly Write[]): Pick<Batch, 'writes' | 'to'> {
  return { writes: writes.filter(({ revision }) => revision < to), to };
}

/** The previous values of writes, without compacted ones. */
export type Previous = ReadonlyMap<Write, Write>;

function hasReplaced({ value, created, revision, previous }: Write): boolean {
  return previous !== null && (value === null || created !== revision);
}

/** `to`: the first revision whose previous values did not fit; Infinity if all did. */
export async function readPrevious(
  state: OwnState,
  writes: Iterable<Write>,
): Promise<{ readonly previous: Previous; readonly to: number }> {
  const previous = new Map<Write, Write>();
  const replaced = [...writes].filter(hasReplaced);
  if (replaced.length === 0) return { previous, to: Infinity };
  // As in etcd, a previous value counts as gone once its revision is compacted, even if no sweep has deleted it yet.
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
    if (bytes > PREVIOUS_BYTES_MAX && revision !== first) return { previous, to: revision };
    const ids = some.flatMap((write) => write.previous ?? []);
    for (const [at, found] of (await readWrites(view, ids)).entries()) {
      const write = some[at];
      if (write === undefined || found === null || found.value === null) continue;
      previous.set(write, found);
      bytes += found.value.length;
    }
  }
  return { previous, to: Infinity };
}
