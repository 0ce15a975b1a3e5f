/**
 * W19: determines what the answers of several nodes prove. Each node answers from its current state, and up to f nodes
 * may lie. An answer counts for a revision only if it shows that revision's data on its own. So no result mixes several
 * states.
 */
import { compareBytes, equalBytes } from '../../base/bytes.ts';
import type { VoterResult } from '../../client/reads/polls.ts';
import { agreeingAnswers } from '../../client/reads/voter-answers.ts';
import {
  answerBytesAfterState,
  type EtcdAnswer,
  type RangeQuery,
  type RevisionState,
} from '../machine/query.ts';
import { endOfRevision, isEarlierWrite, requiredRevision, type WriteId } from '../machine/write.ts';
import {
  decodeVoterAnswers,
  highestProvenValue,
  longestAgreedPrefix,
  type AnswerOfType,
  type UnverifiedAnswer,
} from './claims.ts';

export interface ProvenState extends RevisionState {
  /** The index of an entry that an honest node has applied. Nodes that have applied it usually have this state, too. */
  readonly index: number;
}

/**
 * The newest state that is both proven and fresh. At least f+1 nodes claim to have reached it, so an honest node has.
 * At least f+1 claim no later one, so it is not older than the oldest honest answer.
 */
export function agreedState(results: readonly VoterResult[], faults: number): ProvenState | null {
  const claims = decodeVoterAnswers(results);
  const reached = (of: keyof RevisionState | 'applied'): number =>
    highestProvenValue(
      claims.map((claim) => claim[of]),
      faults,
    );
  const revision = reached('revision');
  if (countUpTo(revision, claims, 'revision') <= faults) return null;
  const compacted = Math.min(reached('compacted'), revision);
  const swept = Math.min(reached('swept'), compacted);
  return { revision, compacted, swept, index: reached('applied') };
}

/** Like `agreedState`, but faulty nodes cannot make `compacted` or `swept` too low either. */
export function agreedFullState(
  results: readonly VoterResult[],
  faults: number,
): ProvenState | null {
  const state = agreedState(results, faults);
  if (state === null) return null;
  const claims = decodeVoterAnswers(results);
  const isRecent = (of: keyof RevisionState): boolean => countUpTo(state[of], claims, of) > faults;
  return isRecent('compacted') && isRecent('swept') ? state : null;
}

function countUpTo(
  most: number,
  claims: readonly RevisionState[],
  of: keyof RevisionState,
): number {
  return claims.filter((claim) => claim[of] <= most).length;
}

/**
 * The answer that f+1 nodes gave in the same state. Data without a history, such as leases, can only be proven this
 * way.
 */
export function agreedCurrentAnswer(
  results: readonly VoterResult[],
  faults: number,
): EtcdAnswer | null {
  const [same] = agreeingAnswers(decodeVoterAnswers(results), faults, (a, b) =>
    equalBytes(a.bytes, b.bytes),
  );
  return same?.answer ?? null;
}

/** The writes with these ids. A write never changes, so every node that has reached its revision counts. */
export function agreedWrites(
  ids: readonly WriteId[],
  results: readonly VoterResult[],
  faults: number,
): EtcdAnswer | null {
  const needed = Math.max(0, ...ids.map(({ revision }) => revision));
  const claims = decodeVoterAnswers(results).filter(({ revision }) => revision >= needed);
  return agreeingAnswers(claims, faults, hasSameContent)[0]?.answer ?? null;
}

function hasSameContent(a: UnverifiedAnswer, b: UnverifiedAnswer): boolean {
  return (
    a.bytes[0] === b.bytes[0] &&
    equalBytes(answerBytesAfterState(a.bytes), answerBytesAfterState(b.bytes))
  );
}

/** A single key, at the latest revision for which f+1 answers agree on it. */
export function agreedKey(
  results: readonly VoterResult[],
  faults: number,
): AnswerOfType<'range'> | null {
  const claims = decodeVoterAnswers(results);
  for (const { revision } of claims.toSorted((a, b) => b.revision - a.revision)) {
    if (countUpTo(revision, claims, 'revision') <= faults) return null;
    const shown = claims.filter((claim) => showsKeyAt(revision, claim));
    const answer = agreeingAnswers(shown, faults, hasSameContent)[0]?.answer;
    if (answer?.type === 'range') return { ...answer, revision };
  }
  return null;
}

/** The last write to a key also gives the key's value at all later revisions that the node has reached. */
function showsKeyAt(revision: number, { revision: newest, answer }: UnverifiedAnswer): boolean {
  if (newest <= revision) return newest === revision;
  return answer?.type === 'range' && answer.writes.some((write) => write.revision <= revision);
}

/**
 * The keys of a range before the query's write `at`. A node ends a page after a certain amount of work, which includes
 * skipping later writes. So pages may end at different keys. The result is then their common prefix, or `apart` if the
 * nodes counted keys that they did not list. This needs 2f+1 answers, so that a faulty node that always ends at the
 * first key cannot stall the listing.
 */
export function agreedRange(
  { at, keys, withValues, isCounting }: RangeQuery & { readonly at: WriteId },
  results: readonly VoterResult[],
  faults: number,
): AnswerOfType<'range'> | 'apart' | null {
  const claims = decodeVoterAnswers(results).filter(
    ({ revision }) => revision >= requiredRevision(at),
  );
  const same = agreeingAnswers(claims, faults, hasSameContent)[0]?.answer;
  if (same?.type === 'range') return same;
  if (claims.length <= 2 * faults) return null;
  const answers = claims.flatMap(({ answer }) => {
    if (answer?.type !== 'range') return [];
    // Without values, a node fills in `previous` only for writes that are not its newest, so the field is ignored.
    const writes = withValues
      ? answer.writes
      : answer.writes.map((one) => ({ ...one, previous: null }));
    return [{ ...answer, writes, revision: 0, compacted: 0, swept: 0, resume: null }];
  });
  const start = keys.isRange ? keys.start : keys.key;
  // A node may also end within the history of a key, where only that node can continue.
  const ends = answers
    .map(({ next }) => next)
    .filter((next) => next === null || compareBytes(next, start) > 0);
  const shared = longestAgreedPrefix(answers, faults, ends.sort(byEnd), truncatePage);
  return shared ?? (isCounting ? 'apart' : null);
}

/** Sorts page ends in descending order. Null is the end of the range, and comes first. */
function byEnd(a: Uint8Array | null, b: Uint8Array | null): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null);
  return compareBytes(b, a);
}

function truncatePage(
  answer: AnswerOfType<'range'>,
  end: Uint8Array | null,
): AnswerOfType<'range'> | null {
  const order = byEnd(answer.next, end);
  if (order === 0) return answer;
  if (order > 0 || end === null || answer.count !== answer.writes.length) return null;
  const writes = answer.writes.filter(({ key }) => compareBytes(key, end) < 0);
  return { ...answer, writes, count: writes.length, next: end };
}

/** A part of the history on which f+1 nodes agree. */
export interface AgreedHistory {
  readonly history: AnswerOfType<'history'>;
  /**
   * The log index up to which the history contains all writes. Null if the answers prove no such index, because some
   * nodes are ahead.
   */
  readonly followed: number | null;
}

/** Honest nodes that answer at the same time usually differ by at most this many revisions or entries. */
const NEARBY = 16;

/**
 * The history up to the latest end that f+1 answers share. An answer proves nothing beyond its own revision. If some
 * answers go much further, 2f+1 are required, so that a faulty node cannot delay the result.
 */
export function agreedHistory(
  results: readonly VoterResult[],
  faults: number,
): AgreedHistory | null {
  const claims = decodeVoterAnswers(results);
  const isEnough = claims.length > 2 * faults;
  const answers = claims.flatMap(({ answer }) => (answer?.type === 'history' ? [answer] : []));
  const ends = answers.map(historyPageEnd).sort((a, b) => (isEarlierWrite(a, b) ? 1 : -1));
  const history = longestAgreedPrefix(answers, faults, ends, truncateHistory);
  if (history === null) return null;
  const { revision } = history;
  if (!isEnough && (ends[0] as WriteId).revision - revision > NEARBY) return null;
  const compacted = claims.map((claim) => claim.compacted);
  const applied = claims
    .filter((claim) => claim.revision <= revision)
    .map((claim) => claim.applied);
  // If this index is too high, the gateway waits for the next entry although it lacks writes. If it is too low, the
  // gateway sends useless queries. So a faulty node must not determine it.
  const followed = highestProvenValue(applied, faults);
  const isSure = isEnough || Math.max(...applied) - followed <= NEARBY;
  return {
    history: { ...history, compacted: Math.min(highestProvenValue(compacted, faults), revision) },
    followed: applied.length > faults && isSure ? followed : null,
  };
}

/** The write before which an answer ends: at the latest, the first write after its state. */
export function historyPageEnd({ next, revision }: AnswerOfType<'history'>): WriteId {
  return next !== null && next.revision <= revision ? next : endOfRevision(revision);
}

function truncateHistory(
  answer: AnswerOfType<'history'>,
  end: WriteId,
): AnswerOfType<'history'> | null {
  if (isEarlierWrite(historyPageEnd(answer), end)) return null;
  const isWhole = end.place === 0;
  return {
    type: 'history',
    revision: isWhole ? end.revision - 1 : end.revision,
    compacted: 0,
    swept: 0,
    writes: answer.writes.filter((write) => isEarlierWrite(write, end)),
    next: isWhole ? null : end,
  };
}
