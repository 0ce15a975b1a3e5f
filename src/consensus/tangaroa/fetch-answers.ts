/**
 * Handles the answers to fetches (F3, F4, M6). Headers link an answer's last entry to a proven position, so a node never
 * holds unproven entries.
 */
import { maxOf } from '../../base/collections.ts';
import { certifiedPosition } from '../model/certificate.ts';
import {
  endsEpoch,
  payloadBytesOf,
  positionOf,
  parentPosition,
  type Entry,
} from '../model/entry.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';
import type { FetchedEntriesMessage, FetchedEntriesBody } from '../model/message.ts';
import type { Position } from '../model/position.ts';
import type { AppendEntriesStatement, Signed } from '../model/statement.ts';
import type { Verified } from '../model/verified.ts';
import { storeEntries, uncertifiedIndexLimit, recordLeaderHeadIfStored } from './accept.ts';
import { recordLeaderStatement } from './append.ts';
import { addPendingCommit, haltOnFork } from './commit.ts';
import { hashedHeadersIn } from './equivocation.ts';
import {
  fetchTargets,
  nextStart,
  provenPositions,
  setNextStart,
  type FetchTarget,
} from './fetch.ts';
import { knownCommitIndex, type TangaroaState } from './state.ts';
import { accuseIfLeader } from './suspicion.ts';
import { designatedLeader } from './term.ts';

/**
 * M6: whether an Entries message is worth verifying. The answer to the fetch in flight always is. A late answer must
 * bring something new, because otherwise a peer that was asked once could keep this node verifying indefinitely.
 */
export function isRelevantFetchAnswer(
  s: TangaroaState,
  { body }: FetchedEntriesMessage,
  from: NodeId,
): boolean {
  const { asked, turns } = s.fetching;
  if (!asked.has(from)) return false;
  return turns?.awaited === from || hasNewData(s, body) || isOvertakenAnswer(s, body, from);
}

/**
 * F1: whether this answers a fetch whose entries have arrived meanwhile. It still shows how slow the link is. Each fetch
 * allows one such answer.
 */
function isOvertakenAnswer(s: TangaroaState, body: FetchedEntriesBody, from: NodeId): boolean {
  const [first] = body.entries;
  if (first === undefined || s.fetching.turns?.owes(from, first.header.index) !== true)
    return false;
  return first.header.index <= s.chain.committed.index || s.chain.entry(first.hash) !== null;
}

function hasNewData(s: TangaroaState, body: FetchedEntriesBody): boolean {
  const known = s.leader.statement?.statement.head.index ?? 0;
  if ((leaderOf(s, body)?.statement.head.index ?? 0) > known) return true;
  const { entries, commit } = body;
  if (commit !== null && certifiedPosition(commit).index > knownCommitIndex(s)) return true;
  const first = entries.find(
    ({ header, hash }) => header.index > s.chain.committed.index && s.chain.entry(hash) === null,
  );
  if (first === undefined || !s.chain.holds(parentPosition(first.header))) return false;
  return first.header.index <= highestIndex(proofsOf(s, body));
}

/**
 * M6: an answer without the entries that this node cannot use: committed ones, those that lead to no proven position,
 * and all from a second end of the epoch on. To refuse the answer would charge a peer that may be honest (L2).
 */
export function trimFetchAnswer(
  s: TangaroaState,
  message: FetchedEntriesMessage,
): FetchedEntriesMessage {
  const { body } = message;
  const [first] = body.entries;
  const proven = highestIndex(proofsOf(s, body));
  const secondEnd = body.entries.filter(endsEpoch)[1]?.header.index ?? Infinity;
  const last = Math.min(proven, secondEnd - 1);
  const { committed } = s.chain;
  // V1: another entry at the commit index may convict the leader.
  const isNew = ({ header: { index }, hash }: Entry): boolean =>
    index >= committed.index && hash !== committed.hash;
  const entries = body.entries.filter((entry) => isNew(entry) && entry.header.index <= last);
  if (first === undefined || entries.length === body.entries.length) return message;
  const above = body.entries.map(({ header }) => header).filter(({ index }) => index > last);
  // Without entries, one header remains, which shows the answer's epoch (M5).
  const headers = entries.length === 0 ? [first.header] : [...above, ...body.headers];
  return { ...message, body: { ...body, entries, headers }, untrimmed: extentOf(body) };
}

function extentOf({
  entries,
}: FetchedEntriesBody): NonNullable<FetchedEntriesMessage['untrimmed']> {
  return { from: entries[0]?.header.index ?? 0, bytes: payloadBytesOf(entries) };
}

export function onFetchedEntries(
  s: TangaroaState,
  from: NodeId,
  { body, untrimmed = extentOf(body) }: Verified<FetchedEntriesMessage>,
): void {
  const f = s.fetching;
  if (!f.asked.has(from)) return;
  f.pacer.onAnswer(
    from,
    untrimmed.from,
    untrimmed.bytes,
    s.now.monotonicMs,
    s.configuration.voters,
  );
  const isAnswer = f.turns?.isAwaited(from, untrimmed.from) === true;
  const leader = leaderOf(s, body);
  const proofs = proofsOf(s, body);
  if (leader !== null) recordLeaderStatement(s, leader);
  const usable = body.entries.filter(({ header }) => header.index <= highestIndex(proofs));
  const certified = highestIndex(proofs.filter(({ proof }) => proof !== 'leader'));
  const before = s.ticket;
  const ceiling = certified > 0 ? certified : uncertifiedIndexLimit(s);
  const last = storeEntries(s, usable, ceiling, certified > 0);
  const start = nextStart(s, from);
  const reached = typeof start === 'object' ? start.index : 0;
  const isUseful = last !== null && (s.ticket !== before || last.header.index > reached);
  f.turns?.onAnswer(from, untrimmed.from, isUseful, s.now.monotonicMs);
  if (!isUseful) {
    // Only the answer to the fetch in flight counts as useless, so that a flood of other answers delays nothing.
    if (isAnswer) onUselessFetchAnswer(s, from);
    return checkExtendsCommitted(s, usable, proofs);
  }
  // F3: skips the further entries of this answer's chain that other peers have served.
  const held = body.headers.map(parentPosition).findLast((position) => s.chain.holds(position));
  const next = held ?? positionOf(last);
  setNextStart(s, from, next);
  if (leadsToAllProven(s, body)) setOtherStarts(s, next);
  if (leader !== null) recordLeaderHeadIfStored(s, leader);
  // E7: a term can have two competing chains, so a commit certificate for a higher index may belong to the other chain,
  // and prove nothing about these entries. They commit only if a chain of hashes links them to the certified entry.
  // `proofs` has only the certificates for which this answer shows that link.
  const { head, certificate, headers: beyond = [] } = highestProof(proofs, 'commit') ?? {};
  if (head === undefined || certificate === undefined) return;
  const linked = usable.findLast(
    ({ header }) => header.index <= Math.min(head.index, last.header.index),
  );
  if (linked === undefined) return;
  // Collects the headers from the last stored entry to the certified entry. The answer has them up to `head`, and the
  // rest came with the certificate (G5).
  const served = [...body.entries.map(({ header }) => header), ...body.headers];
  const upToHead = served.filter(({ index }) => index <= head.index);
  const end = certifiedPosition(certificate).index;
  const headers = [...upToHead, ...beyond].filter(
    ({ index }) => index > linked.header.index && index < end,
  );
  addPendingCommit(s, { position: positionOf(linked), certificate, headers });
}

/**
 * F3: lets all peers continue at `next`, so that no turn repeats what another has brought. The awaited peer keeps its
 * start, because otherwise a peer that overtakes its answer could end its turn (F6).
 */
function setOtherStarts({ fetching }: TangaroaState, next: Position): void {
  const peer = fetching.turns?.awaited ?? null;
  const awaited = peer === null ? undefined : fetching.asked.get(peer);
  for (const key of fetching.starts.keys()) if (key !== awaited) fetching.starts.set(key, next);
}

/**
 * After a useless answer, the next fetch from this peer starts at the commit index. If that is useless too, the node
 * waits for a heartbeat interval.
 */
function onUselessFetchAnswer(s: TangaroaState, peer: NodeId): void {
  const next = nextStart(s, peer) === 'commit index' ? 'own head' : 'commit index';
  setNextStart(s, peer, next);
  if (next === 'commit index' && !s.chain.isFull) return;
  const { heartbeatIntervalMs } = s.configuration.parameters;
  s.fetching.notBeforeMs = s.now.monotonicMs + heartbeatIntervalMs;
}

/** F3: whether the answer lies on the chain to every missing position that a quorum has accepted. */
function leadsToAllProven(s: TangaroaState, body: FetchedEntriesBody): boolean {
  const missing = provenPositions(s).filter((position) => !s.chain.holds(position));
  if (missing.length === 0) return false;
  const hashes = new Set(hashedHeadersIn(body, s.deps.digest).map(({ hash }) => hash));
  return missing.every(({ hash }) => hashes.has(hash));
}

/** The leader's statement in an answer, if it is of this term. */
function leaderOf(
  s: TangaroaState,
  { leader }: FetchedEntriesBody,
): Signed<AppendEntriesStatement> | null {
  if (leader === null || leader.signer !== designatedLeader(s, s.term)) return null;
  return leader.statement.epoch === s.epoch && leader.statement.term === s.term ? leader : null;
}

type ProvenTarget = Omit<FetchTarget, 'peer'>;

function proofsOf(s: TangaroaState, body: FetchedEntriesBody): readonly ProvenTarget[] {
  const { commit } = body;
  const hashes = new Set(hashedHeadersIn(body, s.deps.digest).map(({ hash }) => hash));
  const proofs: ProvenTarget[] = fetchTargets(s).filter(({ proof }) => proof !== 'none');
  const leader = leaderOf(s, body);
  if (leader !== null) proofs.push({ head: leader.statement.head, proof: 'leader' });
  if (commit !== null)
    proofs.push({ head: certifiedPosition(commit), proof: 'commit', certificate: commit });
  return proofs.filter(({ head }) => hashes.has(head.hash));
}

function highestIndex(proofs: readonly ProvenTarget[]): LogIndex {
  return maxOf(
    proofs.map(({ head }) => head.index),
    0,
  ) as LogIndex;
}

function highestProof(
  proofs: readonly ProvenTarget[],
  proof: FetchTarget['proof'],
): ProvenTarget | undefined {
  const matching = proofs.filter((one) => one.proof === proof);
  return matching.find(({ head }) => head.index === highestIndex(matching));
}

/**
 * E5: checks that the fetched entry directly above the commit index has the committed entry as its parent. If it has
 * another parent and is proven committed, the log has forked, and the node halts. If only the leader vouches for it,
 * the node accuses the leader.
 */
function checkExtendsCommitted(
  s: TangaroaState,
  entries: readonly Entry[],
  proofs: readonly ProvenTarget[],
): void {
  const { committed } = s.chain;
  const first = entries.find(({ header }) => header.index === committed.index + 1);
  if (first === undefined || first.header.parent === committed.hash) return;
  const { index } = first.header;
  const commit = highestProof(proofs, 'commit');
  if (commit !== undefined && commit.head.index >= index) haltOnFork(s, commit.certificate ?? null);
  else if (highestIndex(proofs.filter(({ proof }) => proof !== 'leader')) < index)
    accuseIfLeader(s, designatedLeader(s, s.term), 'its log conflicts with committed entries');
}
