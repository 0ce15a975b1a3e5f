/** Asks for missing entries (N2, F1 to F3, F6), from one peer at a time and in ascending order. */
import { limits } from '../../base/limits.ts';
import { PeerTurns } from '../../base/peer-turns.ts';
import { emitSendEffect } from '../core-state.ts';
import type { CommitCertificate } from '../model/certificate.ts';
import type { EntryHeader } from '../model/header.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';
import type { Position } from '../model/position.ts';
import { highestValueOfBlockingSet } from '../model/quorum.ts';
import {
  knownCommitIndex,
  newestPosition,
  type EntryFetchStart,
  type TangaroaState,
} from './state.ts';
import { designatedLeader } from './term.ts';

/** F1: the shortest and the longest timeout of a fetch while no peer answers, in heartbeat intervals. */
const TIMEOUT_HEARTBEATS = { min: 2, max: 16 } as const;

/** A known position whose entries are missing. */
export interface FetchTarget {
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

export function fetchTargets(s: TangaroaState): readonly FetchTarget[] {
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
  s.starved = checkLag(s, index) || isStuck || s.timing.isRequestWaiting;
}

/**
 * F6: whether this node, at `index`, still lacks what f+1 voters had accepted an election timeout ago. Otherwise a
 * leader could keep it behind by sending it one entry in each heartbeat interval.
 */
function checkLag(s: TangaroaState, index: number): boolean {
  const { voters, parameters } = s.configuration;
  const f = s.fetching;
  if (index >= f.othersAt.index) {
    const others = highestValueOfBlockingSet(voters, (voter) => s.tally.highestAccepted(voter));
    f.othersAt = { index: others, atMs: s.now.monotonicMs };
  }
  return s.now.monotonicMs - f.othersAt.atMs >= parameters.electionTimeoutMs;
}

/** Sends the next fetch, unless one is in flight and still worth waiting for. */
export function fetchMissingEntries(s: TangaroaState): void {
  if (s.chain.committed.index - s.applied > limits.applyLagMax) return;
  const f = s.fetching;
  const nowMs = s.now.monotonicMs;
  if (f.turns !== null && f.turns.awaited !== null) {
    const peer = f.turns.awaited;
    if (!f.turns.isOverdue(connectedPeers(s), nowMs) && !isLeftOutBy(s, peer)) return;
    const start = nextStart(s, peer);
    setNextStart(s, peer, start === 'commit index' ? start : 'own head');
    f.turns.fail();
  }
  if (nowMs < f.notBeforeMs) return;
  if (f.pacer.isPaused(nowMs, designatedLeader(s, s.term), s.configuration.voters)) return;
  const targets = fetchTargets(s);
  if (targets.length === 0) {
    f.starts.clear();
    f.turns?.onComplete(nowMs);
    return;
  }
  const { heartbeatIntervalMs } = s.configuration.parameters;
  f.turns ??= new PeerTurns({
    minMs: TIMEOUT_HEARTBEATS.min * heartbeatIntervalMs,
    maxMs: TIMEOUT_HEARTBEATS.max * heartbeatIntervalMs,
  });
  const isReceiving = (peer: NodeId): boolean =>
    s.activity.get(peer)?.isReceiving === true || isBackloggedLeader(s, peer);
  const chosen = chooseFetch(s, targets, f.turns.candidates(connectedPeers(s), nowMs, isReceiving));
  if (chosen === null) return;
  const [peer, target] = chosen;
  f.counts.set(peer, (f.counts.get(peer) ?? 0) + 1);
  f.asked.set(peer, keyOf(target, peer));
  const body = { from: firstMissing(s, target, nextStart(s, peer)), head: target.head };
  f.turns.onRequest(peer, body.from, nowMs);
  f.pacer.onRequest(peer, body.from, nowMs);
  emitSendEffect(s, peer, s.deps.signBody({ kind: 'fetch-entries', body }));
}

/** F1: whether the peer leads, and committed entries still queue on its link. An answer then queues behind them. */
function isBackloggedLeader(s: TangaroaState, peer: NodeId): boolean {
  return peer === designatedLeader(s, s.term) && s.leader.freshIndex < knownCommitIndex(s);
}

function connectedPeers({ peers, activity }: TangaroaState): readonly NodeId[] {
  return peers.filter((peer) => activity.get(peer)?.connected !== false);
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

/**
 * F3: the key under which the progress of a fetch is recorded. It stays the same while the target's head advances. It
 * includes the asked peer, so that a silent or lying peer cannot undo the progress made with other peers.
 */
function keyOf({ proof, peer }: FetchTarget, asked: NodeId): string {
  return `${proof} ${peer ?? ''} ${asked}`;
}

export function nextStart(
  { fetching: { asked, starts } }: TangaroaState,
  peer: NodeId,
): EntryFetchStart {
  return starts.get(asked.get(peer) ?? '') ?? 'own head';
}

/** Records where the next fetch from this peer starts. `next` is a position if the peer's answer was useful. */
export function setNextStart(
  { fetching }: TangaroaState,
  peer: NodeId,
  next: EntryFetchStart,
): void {
  fetching.starts.set(fetching.asked.get(peer) ?? '', next);
}

/**
 * F2: chooses a peer and a target. The peer that showed a target is asked for it first, once. After that, each peer is
 * asked for the targets in turn, so a position that no node serves cannot block the others.
 */
function chooseFetch(
  { fetching: { starts, counts } }: TangaroaState,
  targets: readonly FetchTarget[],
  candidates: readonly NodeId[],
): readonly [NodeId, FetchTarget] | null {
  for (const target of targets) {
    const { peer } = target;
    if (peer !== null && candidates.includes(peer) && !starts.has(keyOf(target, peer)))
      return [peer, target];
  }
  const [peer] = candidates;
  if (peer === undefined) return null;
  return [peer, targets[(counts.get(peer) ?? 0) % targets.length] as FetchTarget];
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
