/** C5: the result of a linearizable read is the one that f+1 voters give. */
import { equalBytes } from '../../base/bytes.ts';
import { minOf } from '../../base/collections.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { EncodedVoterResult } from './poll-round.ts';
import { findAgreeingAnswers } from './poll-answer-collector.ts';

/** The result on which f+1 voters agree, and an index that all of them have applied. */
export interface QuorumReadResult {
  readonly index: number;
  readonly result: Uint8Array;
  /** One of these voters. */
  readonly voter: NodeId;
}

/** Finds a result that more than `faults` voters gave, so that one of them is honest. */
export function agreedResult(
  answers: readonly EncodedVoterResult[],
  faults: number,
): QuorumReadResult | null {
  const group = findAgreeingAnswers(answers, faults, (a, b) => equalBytes(a.bytes, b.bytes));
  if (group[0] === undefined) return null;
  return {
    index: minOf(group.map(({ applied }) => applied)),
    result: group[0].bytes,
    voter: group[0].voter,
  };
}
