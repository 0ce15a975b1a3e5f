/**
 * W19: determines what the answers of several nodes prove. Each node answers from its current state, and up to f nodes
 * may lie. An answer counts towards a revision only if that answer alone shows the data at that revision. So no result
 * mixes data of several revisions.
 */
import { compareBytes, equalBytes } from '../../base/bytes.ts';
import { maxOf } from '../../base/collections.ts';
import type { VoterQueryResult } from '../../client/reads/polls.ts';
import { findAgreeingAnswers } from '../../client/reads/poll-answer-collector.ts';
import {
  stripRevisionCounters,
  type EtcdAnswer,
  type RangeQuery,
  type RevisionCounters,
  type EtcdAnswerOfType,
} from '../machine/query.ts';
import {
  endOfRevision,
  FIRST_REVISION,
  isEarlierWrite,
  minRevisionForWriteId,
  type WriteId,
} from '../machine/write.ts';
import {
  decodeVoterAnswers,
  highestConfirmedClaim,
  longestAgreedPrefix,
  type SingleNodeAnswer,
} from './claims.ts';

export interface ProvenRevisionCounters extends RevisionCounters {
  /**
   * A log index that at least one honest node has applied. Nodes that have applied it usually have reached this
   * revision, too.
   */
  readonly index: number;
}

/**
 * Returns the highest revision that f+1 nodes claim to have reached, so that an honest node has reached it. Returns
 * null unless f+1 nodes also claim no later revision, which ensures that it is not older than every honest answer.
 */
export function agreedRevision(
  results: readonly VoterQueryResult[],
  faults: number,
): ProvenRevisionCounters | null {
  const claims = decodeVoterAnswers(results);
  const reached = (of: keyof RevisionCounters | 'applied'): number =>
    highestConfirmedClaim(
      claims.map((claim) => claim[of]),
      faults,
    );
  const revision = reached('revision');
  if (countUpTo(revision, claims, 'revision') <= faults) return null;
  const compacted = Math.min(reached('compacted'), revision);
  const swept = Math.min(reached('swept'), compacted);
  return { revision, compacted, swept, index: reached('applied') };
}

/** Like `agreedRevision`, but also ensures that faulty nodes cannot make `compacted` or `swept` too low. */
export function agreedRevisionCounters(
  results: readonly VoterQueryResult[],
  faults: number,
): ProvenRevisionCounters | null {
  const state = agreedRevision(results, faults);
  if (state === null) return null;
  const claims = decodeVoterAnswers(results);
  const isRecent = (of: keyof RevisionCounters): boolean =>
    countUpTo(state[of], claims, of) > faults;
  return isRecent('compacted') && isRecent('swept') ? state : null;
}

function countUpTo(
  most: number,
  claims: readonly RevisionCounters[],
  of: keyof RevisionCounters,
): number {
  return claims.filter((claim) => claim[of] <= most).length;
}

/**
 * The answer that f+1 nodes gave in the same state. Data without a history, such as leases, can only be proven this
 * way.
 */
export function agreedSameStateAnswer(
  results: readonly VoterQueryResult[],
  faults: number,
): EtcdAnswer | null {
  const [same] = findAgreeingAnswers(decodeVoterAnswers(results), faults, (a, b) =>
    equalBytes(a.bytes, b.bytes),
  );
  return same?.answer ?? null;
}

/**
 * The writes with these ids, as f+1 nodes report them. A write never changes, so the answer of any node that has
 * reached its revision counts.
 */
export function agreedWritesById(
  ids: readonly WriteId[],
  results: readonly VoterQueryResult[],
  faults: number,
): EtcdAnswer | null {
  const needed = maxOf(
    ids.map(({ revision }) => revision),
    0,
  );
  const claims = decodeVoterAnswers(results).filter(({ revision }) => revision >= needed);
  return findAgreeingAnswers(claims, faults, hasSameContent)[0]?.answer ?? null;
}

function hasSameContent(a: SingleNodeAnswer, b: SingleNodeAnswer): boolean {
  return (
    a.bytes[0] === b.bytes[0] &&
    equalBytes(stripRevisionCounters(a.bytes), stripRevisionCounters(b.bytes))
  );
}

/** A single key, at the latest revision for which f+1 answers agree on it. */
export function agreedKeyValue(
  results: readonly VoterQueryResult[],
  faults: number,
): EtcdAnswerOfType<'range'> | null {
  const claims = decodeVoterAnswers(results);
  for (const { revision } of claims.toSorted((a, b) => b.revision - a.revision)) {
    if (countUpTo(revision, claims, 'revision') <= faults) return null;
    const shown = claims.filter((claim) => showsKeyAt(revision, claim));
    const answer = findAgreeingAnswers(shown, faults, hasSameContent)[0]?.answer;
    if (answer?.type === 'range') return { ...answer, revision };
  }
  return null;
}

/**
 * Whether this answer gives the key's value at `revision`. An answer from a later revision does, too, if the key was
 * not written after `revision`.
 */
function showsKeyAt(revision: number, { revision: newest, answer }: SingleNodeAnswer): boolean {
  if (newest <= revision) return newest === revision;
  return answer?.type === 'range' && answer.writes.some((write) => write.revision <= revision);
}

/**
 * The page of a range on which f+1 nodes agree, as it was just before the write `at`. Honest nodes may end their pages
 * at different keys, because a page ends after a fixed amount of work, which includes skipping later writes. The result
 * is then the longest agreed prefix, or `apart` if a counting query has none. A prefix needs 2f+1 answers, so that a
 * faulty node cannot stall the listing by always ending at the first key.
 */
export function agreedRange(
  { at, keys, withValues, isCounting, resume }: RangeQuery & { readonly at: WriteId },
  results: readonly VoterQueryResult[],
  faults: number,
): EtcdAnswerOfType<'range'> | 'apart' | null {
  // W3: to a node that lacks the write `resume`, that write looks compacted, so the node omits its key.
  const needed = Math.max(minRevisionForWriteId(at), resume?.revision ?? 0);
  const claims = decodeVoterAnswers(results).filter(({ revision }) => revision >= needed);
  const same = findAgreeingAnswers(claims, faults, hasSameContent)[0]?.answer;
  if (same?.type === 'range') return same;
  if (claims.length <= 2 * faults) return null;
  const answers = claims.flatMap(({ answer }) => {
    if (answer?.type !== 'range') return [];
    // Without values, `previous` differs between honest nodes, because each omits it for its newest write to a key. So
    // the comparison ignores it.
    const writes = withValues
      ? answer.writes
      : answer.writes.map((one) => ({ ...one, previous: null }));
    return [{ ...answer, writes, revision: 0, compacted: 0, swept: 0, resume: null }];
  });
  // Only page ends after the first key count. A page may also end within that key's history, but only the node that
  // sent it could continue there. No key follows a single one.
  const ends = answers
    .map(({ next }) => next)
    .filter((next) => next === null || (keys.isRange && compareBytes(next, keys.start) > 0));
  const shared = longestAgreedPrefix(answers, faults, ends.sort(byEnd), truncatePage);
  return shared ?? (isCounting ? 'apart' : null);
}

/** Sorts page ends in descending order. Null is the end of the range, and comes first. */
function byEnd(a: Uint8Array | null, b: Uint8Array | null): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null);
  return compareBytes(b, a);
}

function truncatePage(
  answer: EtcdAnswerOfType<'range'>,
  end: Uint8Array | null,
): EtcdAnswerOfType<'range'> | null {
  const order = byEnd(answer.next, end);
  if (order === 0) return answer;
  if (order > 0 || end === null || answer.count !== answer.writes.length) return null;
  const writes = answer.writes.filter(({ key }) => compareBytes(key, end) < 0);
  return { ...answer, writes, count: writes.length, next: end };
}

/** A part of the history on which f+1 nodes agree. */
export interface AgreedHistory {
  readonly history: EtcdAnswerOfType<'history'>;
  /**
   * The log index up to which the history contains all writes. Null if the answers prove no such index, because some
   * nodes are ahead.
   */
  readonly followed: number | null;
}

/** Honest nodes that answer at the same time usually differ by at most this many revisions, writes or entries. */
const NEARBY = 16;

/**
 * Returns the longest prefix of the history that f+1 answers share. An answer proves nothing beyond its own revision.
 * If some answer goes much further than that prefix, this waits for 2f+1 answers, so that a faulty node cannot keep the
 * prefix short.
 */
export function agreedHistory(
  results: readonly VoterQueryResult[],
  faults: number,
): AgreedHistory | null {
  const claims = decodeVoterAnswers(results);
  const isEnough = claims.length > 2 * faults;
  const answers = claims.flatMap(({ answer }) => (answer?.type === 'history' ? [answer] : []));
  // A page that ends before the first revision describes no state.
  const ends = answers
    .map(historyPageEnd)
    .filter((end) => minRevisionForWriteId(end) >= FIRST_REVISION)
    .sort((a, b) => (isEarlierWrite(a, b) ? 1 : -1));
  const history = longestAgreedPrefix(answers, faults, ends, truncateHistory);
  if (history === null) return null;
  const { revision } = history;
  if (!isEnough && answers.some((answer) => goesMuchFurther(answer, history))) return null;
  const compacted = claims.map((claim) => claim.compacted);
  const applied = claims
    .filter((claim) => claim.revision <= revision)
    .map((claim) => claim.applied);
  // A faulty node must not determine this index. A value too high would make the gateway wait for the next entry while
  // it still lacks writes. A value too low would cause useless queries.
  const followed = highestConfirmedClaim(applied, faults);
  const isSure = isEnough || maxOf(applied) - followed <= NEARBY;
  return {
    history: {
      ...history,
      compacted: Math.min(highestConfirmedClaim(compacted, faults), revision),
    },
    followed: applied.length > faults && isSure ? followed : null,
  };
}

/** F6: a full page counts even if it has only a few more writes, because they are large, and more pages follow. */
function goesMuchFurther(
  answer: EtcdAnswerOfType<'history'>,
  prefix: EtcdAnswerOfType<'history'>,
): boolean {
  const end = historyPageEnd(answer);
  return (
    end.revision - prefix.revision > NEARBY ||
    answer.writes.length - prefix.writes.length > NEARBY ||
    (answer.next !== null && isEarlierWrite(historyPageEnd(prefix), end))
  );
}

/**
 * The id of the first write that this page of history does not cover. It is never beyond the end of the answer's
 * revision.
 */
export function historyPageEnd({ next, revision }: EtcdAnswerOfType<'history'>): WriteId {
  return next !== null && next.revision <= revision ? next : endOfRevision(revision);
}

function truncateHistory(
  answer: EtcdAnswerOfType<'history'>,
  end: WriteId,
): EtcdAnswerOfType<'history'> | null {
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
