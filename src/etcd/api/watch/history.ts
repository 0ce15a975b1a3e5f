/** Reads the history of writes in whole revisions. Watches get all their events from this history (W12). */
import type { EtcdAnswerOfType } from '../../machine/query.ts';
import type { KeyWrite } from '../../machine/write.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';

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
    // A revision of several pages is sent alone, because further ones could push it over a client's limit.
    if (at.place > 0 && next?.revision !== from) return { ...upTo(from + 1, writes), newest };
    if (next === null) return { writes, to: Math.max(from, newest + 1), newest };
    if (next.revision > from) return { ...upTo(next.revision, writes), newest };
    at = next;
  }
}

function upTo(to: number, writes: readonly KeyWrite[]): Pick<HistoryBatch, 'writes' | 'to'> {
  return { writes: writes.filter(({ revision }) => revision < to), to };
}
