/**
 * Fetches missing entries (N2, F1 to F4), from one peer at a time and in ascending order. Headers link an answer's last
 * entry to a proven position, so a node never holds unproven entries.
 */
import { maxOf } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import { emitSendEffect } from '../core-state.ts';
import { certifiedPosition, type CommitCertificate } from '../model/certificate.ts';
import { positionOf, parentPosition, type Entry } from '../model/entry.ts';
import type { EntryHeader } from '../model/header.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';
import type { FetchedEntriesMessage, FetchedEntriesBody } from '../model/message.ts';
import type { Position } from '../model/position.ts';
import type { AppendEntriesStatement, Signed } from '../model/statement.ts';
import type { Verified } from '../model/verified.ts';
import { storeEntries, uncertifiedIndexLimit, recordLeaderHeadIfStored } from './accept.ts';
import { recordLeaderStatement } from './append.ts';
import { addPendingCommit, haltOnFork } from './commit.ts';
import {
  knownCommitIndex,
  newestPosition,
  type EntryFetchStart,
  type TangaroaState,
} from './state.ts';
import { accuseIfLeader } from './suspicion.ts';
import { designatedLeader } from './term.ts';
import { hashedHeadersIn } from './equivocation.ts';

/** A known position whose entries are missing. */
interface FetchTarget {
  readonly head: Position;
  /** The peer that has the entries, if it is honest. */
  readonly peer: NodeId | null;
  /** How this node knows that `head` is genuine. Entries that lead to a proven head need no further proof. */
  readonly proof: 'commit' | 'certificate' | 'leader' | 'none';
  /**
   * Only for a committed head: the commit certificate for `head` or a later entry, and the headers from `head` to the
   * certified entry (G5).
   */
  readonly certificate?: CommitCertificate;
  readonly headers?: readonly EntryHeader[];
}

function fetchTargets(s: TangaroaState): readonly FetchTarget[] {
  const known: FetchTarget[] = [];
  const target = s.committable.at(-1);
  if (target !== undefined) {
    const { position: head, certificate, headers } = target;
    known.push({ head, peer: null, proof: 'commit', certificate, headers });
  }
  if (s.role.type === 'candidate')
    for (const [peer, { position: head }] of s.role.refusals)
      known.push({ head, peer, proof: 'certificate' });
  const leader = s.leader.statement;
  if (leader !== null)
    known.push({ head: leader.statement.head, peer: leader.signer, proof: 'leader' });
  const beyond = s.starved ? s.tally.beyond(s.chain, ignoredVoters(s)) : null;
  if (beyond !== null)
    known.push({ head: beyond.statement.accepted, peer: beyond.signer, proof: 'none' });
  return known.filter(({ head }) => head.index > s.chain.committed.index && !s.chain.holds(head));
}

/**
 * The voters whose Responses do not trigger a fetch. This node is one, because its own Responses may name positions on
 * a chain that it has left. The leader is one while a request waits to be ordered (S5).
 */
function ignoredVoters(s: TangaroaState): readonly NodeId[] {
  return s.timing.isRequestWaiting ? [s.self, designatedLeader(s, s.term)] : [s.self];
}

/**
 * N2: positions that a quorum has accepted: certified positions that this node lacks, and the base of the current
 * leader. Honest voters have already checked the clients' signatures up to these positions.
 */
export function provenPositions(s: TangaroaState): readonly Position[] {
  const certified = fetchTargets(s).filter(
    ({ proof }) => proof === 'commit' || proof === 'certificate',
  );
  const positions = certified.map(({ head }) => head);
  return s.leader.base === null ? positions : [...positions, s.leader.base];
}

/**
 * Decides, once per tick, whether this node fetches entries that other voters' Responses name. It does so if its
 * accepted position has not advanced for a heartbeat interval (N2). It also does so while a request waits to be ordered
 * (S5). Otherwise a leader could withhold entries from this voter, which would inflate the latency that the voter
 * tolerates.
 */
export function checkReplicationStall(s: TangaroaState): void {
  const index = Math.max(newestPosition(s.acceptance.accepted).index, s.chain.committed.index);
  if (index !== s.starvedAt.index) s.starvedAt = { index, atMs: s.now.monotonicMs };
  const { heartbeatIntervalMs } = s.configuration.parameters;
  const isStuck = s.now.monotonicMs - s.starvedAt.atMs >= heartbeatIntervalMs;
  s.starved = isStuck || s.timing.isRequestWaiting;
}

/**
 * Sends the next fetch, if none is in flight. The missing positions take turns, so a faulty node cannot delay the
 * others by naming a position that no node serves, or by serving one entry at a time (F2). After a timeout the next
 * fetch goes to another peer, with twice the timeout. So an honest answer eventually arrives, however slow the links
 * are (F1).
 */
export function fetchMissingEntries(s: TangaroaState): void {
  if (s.chain.committed.index - s.applied > limits.applyLagMax) return;
  const f = s.fetching;
  if (f.open !== null) {
    const isDue = s.now.monotonicMs - f.open.atMs >= fetchTimeoutMs(s);
    if (!isDue && !isLeftOutBy(s, f.open.peer)) return;
    const start = nextStart(s, f.open.peer);
    setNextStart(s, f.open.peer, start === 'commit index' ? start : 'own head');
    f.open = null;
  }
  if (s.now.monotonicMs < f.notBeforeMs) return;
  const open = fetchTargets(s);
  const fetchTarget = open[f.count % open.length];
  if (fetchTarget === undefined) {
    f.starts.clear();
    f.turn = 0;
    return;
  }
  const peer = peerFor(s, fetchTarget);
  f.open = { peer, atMs: s.now.monotonicMs };
  f.count++;
  f.asked.set(peer, keyOf(fetchTarget, peer));
  const body = { from: firstMissing(s, fetchTarget, nextStart(s, peer)), head: fetchTarget.head };
  emitSendEffect(s, peer, s.deps.signBody({ kind: 'fetch-entries', body }));
}

/**
 * S5: whether `peer` is the leader, and has not sent this voter entries that other voters have, while a request waits
 * to be ordered. This voter then stops waiting for the leader, and fetches from those voters.
 */
function isLeftOutBy(s: TangaroaState, peer: NodeId): boolean {
  if (!s.timing.isRequestWaiting || peer !== designatedLeader(s, s.term)) return false;
  const head = s.tally.beyond(s.chain, ignoredVoters(s))?.statement.accepted;
  return head !== undefined && !s.chain.holds(head);
}

function fetchTimeoutMs(s: TangaroaState): number {
  const doublings = Math.min(s.fetching.turn, limits.backoffMax);
  return 2 * s.configuration.parameters.heartbeatIntervalMs * 2 ** doublings;
}

/**
 * F3: the key under which the progress of a fetch is recorded. It stays the same while the target's head advances. It
 * includes the asked peer, so that a silent or lying peer cannot undo the progress made with other peers.
 */
function keyOf({ proof, peer }: FetchTarget, asked: NodeId): string {
  return `${proof} ${peer ?? ''} ${asked}`;
}

function nextStart({ fetching: { asked, starts } }: TangaroaState, peer: NodeId): EntryFetchStart {
  return starts.get(asked.get(peer) ?? '') ?? 'own head';
}

/**
 * Records where the next fetch from this peer starts. `next` is a position if the peer's answer was useful, which also
 * resets the timeout's backoff.
 */
function setNextStart({ fetching }: TangaroaState, peer: NodeId, next: EntryFetchStart): void {
  fetching.starts.set(fetching.asked.get(peer) ?? '', next);
  fetching.turn = typeof next === 'object' ? 0 : fetching.turn + 1;
}

/**
 * After a useless answer, the next fetch from this peer starts at the commit index. If that is useless too, the node
 * waits for a heartbeat interval.
 */
export function onUselessFetchAnswer(s: TangaroaState, peer: NodeId): void {
  const next = nextStart(s, peer) === 'commit index' ? 'own head' : 'commit index';
  setNextStart(s, peer, next);
  if (next === 'commit index' && !s.chain.isFull) return;
  const { heartbeatIntervalMs } = s.configuration.parameters;
  s.fetching.notBeforeMs = s.now.monotonicMs + heartbeatIntervalMs;
}

/**
 * F2: chooses the peer to fetch from. The first choice is a peer that must have the entries if it is honest, such as
 * the voter that sent their certificate. After that, all peers take turns.
 */
function peerFor(s: TangaroaState, fetchTarget: FetchTarget): NodeId {
  const { count, turn, starts } = s.fetching;
  if (
    fetchTarget.peer !== null &&
    (turn === 0 || !starts.has(keyOf(fetchTarget, fetchTarget.peer)))
  )
    return fetchTarget.peer;
  const others = s.peers;
  // Skips one peer after each full round. Targets also take turns, so otherwise the same peer could always be asked for
  // the same target.
  const turns = count + Math.floor(count / others.length);
  return others[turns % others.length] as NodeId;
}

/**
 * The first index to fetch: after the peer's last answer, or after the node's own chain. If neither leads to the needed
 * position, the fetch starts after the commit index.
 */
function firstMissing(s: TangaroaState, { head }: FetchTarget, start: EntryFetchStart): LogIndex {
  const isOnTheWay = (position: Position): boolean =>
    position.index < head.index && s.chain.holds(position);
  // Skips committed entries that this node has received and is still writing to its disk.
  const served = s.committable.findLast(({ position }) => isOnTheWay(position));
  const committed = Math.max(s.chain.committed.index, served?.position.index ?? 0);
  const tip = typeof start === 'object' && isOnTheWay(start) ? start : s.chain.head;
  const continues = start !== 'commit index' && isOnTheWay(tip);
  return ((continues ? Math.max(tip.index, committed) : committed) + 1) as LogIndex;
}

/**
 * M6: whether an Entries message is worth verifying. The answer to the fetch in flight always is. A late answer must
 * bring something new, because otherwise a peer that was asked once could keep this node verifying indefinitely. The
 * message must come directly from its signer, because other nodes could replay it.
 */
export function isRelevantFetchAnswer(
  s: TangaroaState,
  { signed, body }: FetchedEntriesMessage,
  from: NodeId,
): boolean {
  const { asked, open } = s.fetching;
  if (signed.signer !== from || !asked.has(from)) return false;
  return open?.peer === from || hasNewData(s, body);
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

export function onFetchedEntries(
  s: TangaroaState,
  from: NodeId,
  { body }: Verified<FetchedEntriesMessage>,
): void {
  const f = s.fetching;
  if (!f.asked.has(from)) return;
  const isAnswer = f.open?.peer === from;
  if (isAnswer) f.open = null;
  const leader = leaderOf(s, body);
  const proofs = proofsOf(s, body);
  if (leader !== null) recordLeaderStatement(s, leader);
  const usable = body.entries.filter(({ header }) => header.index <= highestIndex(proofs));
  const certified = highestIndex(proofs.filter(({ proof }) => proof !== 'leader'));
  const before = s.ticket;
  const last = storeEntries(s, usable, certified > 0 ? certified : uncertifiedIndexLimit(s));
  const start = nextStart(s, from);
  const reached = typeof start === 'object' ? start.index : 0;
  if (last === null || (s.ticket === before && last.header.index <= reached)) {
    // Only the answer to the fetch in flight counts as useless, so that a flood of other answers delays nothing.
    if (isAnswer) onUselessFetchAnswer(s, from);
    return checkExtendsCommitted(s, usable, proofs);
  }
  setNextStart(s, from, positionOf(last));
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
