/**
 * C3: the client accepts a result when f+1 voters of one epoch replied with the same request digest, index and results.
 * It counts signers, not messages, and checks signatures only once there are enough equal replies (M6). Without faulty
 * nodes (f = 0) the first reply suffices.
 * C7: a voter that has only prepared an entry does not know whether it is committed. But an entry that a quorum has
 * prepared in one term is committed. Voters that know the entry to be committed count towards this quorum, too.
 */
import type { Hash, HashFunction, LogIndex, NodeId, Term } from '../../consensus/model/ids.ts';
import type { ClientReply, ReadReply, SharedReply } from '../../consensus/model/message.ts';
import { isBlockingSet, isQuorum } from '../../consensus/model/quorum.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { ReplyStatement } from '../../consensus/model/statement.ts';
import { encodeResults } from '../../wire/client.ts';
import type { Check, Trust } from '../trust.ts';

export interface NormalizedReply extends ClientReply {
  /** The signed message from which this reply was converted, if the voter did not send an ordinary reply. */
  readonly answer?: ReadReply | SharedReply;
  /**
   * C7: set only for an early reply: the term in which the voter prepared the entry, which may not be committed yet.
   */
  readonly preparedIn?: Term | undefined;
}

/** The result of a request in an early reply (C7), a shared reply (C10), or the answer to a receipt query (R1). */
export interface RepliedRequestResult {
  readonly term?: Term;
  readonly index: LogIndex;
  readonly results: readonly Uint8Array[];
}

/** Converts a reported result to the form of an ordinary reply, so that `countReply` can compare it with others. */
export function toNormalizedReply(
  request: Pick<ClientRequest, 'statement' | 'digest'>,
  { term, index, results }: RepliedRequestResult,
  answer: ReadReply | SharedReply,
  digest: HashFunction,
): NormalizedReply {
  const { signer, signature, statement } = answer.signed;
  const { client, first } = request.statement;
  const reply: ReplyStatement = {
    kind: 'client-reply',
    epoch: statement.epoch,
    client,
    first,
    requestDigest: request.digest,
    index,
    resultsDigest: digest(encodeResults(results)),
  };
  const signed = { signer, signature, statement: reply };
  return { kind: 'client-reply', signed, results, answer, preparedIn: term };
}

/** The replies to a request, at most one from each voter. */
export type ReplyTally = Map<NodeId, { readonly reply: NormalizedReply; verified: boolean }>;

export interface ReplyTallyResult {
  /** A verified reply that f other voters of its epoch confirm; null until there are enough. */
  readonly agreed: NormalizedReply | null;
  /**
   * C4: the term in which the request was ordered: the (f+1)th highest term that the matching replies name. Undefined
   * if fewer replies name a term.
   */
  readonly term?: Term | undefined;
  /** Voters that signed something invalid. */
  readonly invalid: readonly { readonly node: NodeId; readonly reason: string }[];
}

interface ReplyVerifier {
  readonly check: (message: ClientReply | ReadReply | SharedReply) => Check;
  readonly faults: Trust['faults'];
}

const UNDECIDED: ReplyTallyResult = { agreed: null, invalid: [] };

/**
 * Counts a reply whose request digest matches. `check` verifies the signature and that the results match the signed
 * digest. A reply that cannot be checked is not counted, but its signer is not blamed.
 */
export function countReply(
  tally: ReplyTally,
  voters: readonly NodeId[],
  reply: NormalizedReply,
  { check, faults }: ReplyVerifier,
): ReplyTallyResult {
  const { signer, statement } = reply.signed;
  if (!voters.includes(signer)) return UNDECIDED;
  const earlier = tally.get(signer);
  const isRepeated =
    earlier !== undefined && isSameReply(earlier.reply.signed.statement, statement);
  if (isRepeated && termOf(reply) <= termOf(earlier.reply)) return UNDECIDED;
  // A voter may answer again, for example in a new epoch, but counts once.
  tally.set(signer, { reply, verified: false });
  const suffices = (): boolean => provesCommit(agreeing(tally, statement), voters, faults);
  if (!suffices()) return UNDECIDED;

  const invalid: { readonly node: NodeId; readonly reason: string }[] = [];
  for (const [node, counted] of tally) {
    if (counted.verified || !isSameReply(counted.reply.signed.statement, statement)) continue;
    const result = check(counted.reply.answer ?? counted.reply);
    if (result === 'valid') counted.verified = true;
    else tally.delete(node);
    if (typeof result === 'object') invalid.push({ node, reason: result.invalid });
  }
  if (!suffices()) return { agreed: null, invalid };
  const certain = agreeing(tally, statement);
  const terms = certain.flatMap((each) => termNamedIn(each) ?? []).sort((a, b) => b - a);
  return { agreed: certain[0] ?? null, term: terms[faults(voters.length)], invalid };
}

/**
 * Ranks the replies of one voter by their term, because after a restart a voter may prepare the same entry again in a
 * later term. A reply for a committed entry ranks highest.
 */
function termOf({ preparedIn }: NormalizedReply): number {
  return preparedIn ?? Infinity;
}

/**
 * The term that a reply names: the entry's term in a shared reply, or the term of the preparation in an early reply.
 */
function termNamedIn({ preparedIn, answer }: NormalizedReply): Term | undefined {
  return answer?.kind === 'shared-reply' ? answer.signed.statement.term : preparedIn;
}

/**
 * Whether replies prove that their entry is committed. This takes f+1 voters that say so, or a quorum if some
 * have only prepared it.
 */
function provesCommit(
  replies: readonly NormalizedReply[],
  voters: readonly NodeId[],
  faults: Trust['faults'],
): boolean {
  const signersOf = (some: readonly NormalizedReply[]): Set<NodeId> =>
    new Set(some.map(({ signed }) => signed.signer));
  const final = replies.filter(({ preparedIn }) => preparedIn === undefined);
  if (isBlockingSet(voters, signersOf(final), faults)) return true;
  const terms = new Set(replies.flatMap(({ preparedIn }) => preparedIn ?? []));
  return [...terms].some((term) => {
    const ofTerm = replies.filter(({ preparedIn = term }) => preparedIn === term);
    return isQuorum(voters, signersOf(ofTerm), faults);
  });
}

/**
 * C3: voters that executed the request in one committed entry, with different results. The list is empty unless honest
 * voters differ, that is, unless more than f voters contradict each result.
 */
export function findDisagreeingVoters(
  tally: ReplyTally,
  voters: readonly NodeId[],
  { check, faults }: ReplyVerifier,
): readonly NodeId[] {
  const valid = [...tally.values()]
    .filter(({ reply, verified }) => verified || check(reply.answer ?? reply) === 'valid')
    .map(({ reply }) => reply);
  for (const one of valid) {
    const replies = valid.filter((other) => isOfSameEntry(one, other));
    const digests = replies.map(({ signed }) => signed.statement.resultsDigest);
    const isContradicted = (digest: Hash): boolean =>
      digests.filter((other) => other !== digest).length > faults(voters.length);
    if (digests.every(isContradicted) && provesCommit(replies, voters, faults))
      return replies.map(({ signed }) => signed.signer).sort();
  }
  return [];
}

/** A void request names no entry (C2), and each term may prepare another entry at an index (C7). */
function isOfSameEntry(one: NormalizedReply, other: NormalizedReply): boolean {
  const [a, b] = [one.signed.statement, other.signed.statement];
  return (
    a.index > 0 && a.index === b.index && a.epoch === b.epoch && one.preparedIn === other.preparedIn
  );
}

function agreeing(tally: ReplyTally, statement: ReplyStatement): readonly NormalizedReply[] {
  const replies = [...tally.values()].map(({ reply }) => reply);
  return replies.filter(({ signed }) => isSameReply(signed.statement, statement));
}

/** C3: compares all fields that have to agree. */
export function isSameReply(a: ReplyStatement, b: ReplyStatement): boolean {
  return (
    a.epoch === b.epoch &&
    a.client === b.client &&
    a.first === b.first &&
    a.requestDigest === b.requestDigest &&
    a.index === b.index &&
    a.resultsDigest === b.resultsDigest
  );
}
