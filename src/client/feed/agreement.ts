/** C18: derives the changes of a range from the voters' answers, which may show different applied indexes. */
import { equalBytes } from '../../base/bytes.ts';
import { minOf } from '../../base/collections.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import {
  decodeRecentChangesAnswer,
  type ChangesAnswer,
  type StoredChange,
} from '../../key-value/recent-changes-query.ts';
import { findAgreeingAnswers } from '../reads/poll-answer-collector.ts';
import type { EncodedVoterResult } from '../reads/poll-round.ts';

export interface AgreedChanges extends ChangesAnswer {
  /** Unless `more` is set, the answer has all changes up to this index. */
  readonly index: number;
  /** One of the voters that gave it. */
  readonly voter: NodeId;
}

/**
 * Cuts all answers at their lowest applied index, after which those of honest voters are equal. Only answers that reach
 * C5's bound count, so faulty voters cannot hold that index back. Returns null unless more than `faults` agree.
 */
export function agreedChanges(
  results: readonly EncodedVoterResult[],
  faults: number,
  after: number | null,
): AgreedChanges | null {
  const answers = results.flatMap(({ voter, applied, bytes }) => {
    const answer = applied < (after ?? 0) ? null : decodeRecentChangesAnswer(bytes);
    return answer?.type === 'changes' ? [{ ...answer, voter, index: applied }] : [];
  });
  const index = minOf(answers.map((answer) => answer.index));
  const cut = answers.map((answer) => ({
    ...answer,
    index,
    changes: answer.changes.filter((change) => change.index <= index),
    backlogs: answer.backlogs.filter((backlog) => backlog.index <= index),
    more: answer.more !== null && answer.more <= index ? answer.more : null,
  }));
  const group = findAgreeingAnswers(cut, faults, isSameAnswer);
  return group[0] === undefined ? null : { ...group[0], isDue: group.some(({ isDue }) => isDue) };
}

function isSameAnswer(a: ChangesAnswer, b: ChangesAnswer): boolean {
  return (
    a.more === b.more &&
    isSameList(a.changes, b.changes, isSameChange) &&
    isSameList(a.backlogs, b.backlogs, (x, y) => x.index === y.index && x.timestamp === y.timestamp)
  );
}

function isSameChange(a: StoredChange, b: StoredChange): boolean {
  return (
    a.index === b.index &&
    a.type === b.type &&
    equalBytes(a.key, b.key) &&
    equalBytes(a.record, b.record)
  );
}

function isSameList<T>(a: readonly T[], b: readonly T[], isSame: (x: T, y: T) => boolean): boolean {
  return a.length === b.length && a.every((item, at) => isSame(item, b[at] as T));
}
