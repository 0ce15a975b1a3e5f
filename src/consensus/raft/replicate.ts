/** A leader's messages: entries from each follower's nextIndex, and heartbeats. Equal messages are encoded once. */
import { assert } from '../../base/assert.ts';
import type { Entry } from '../model/entry.ts';
import { ALL_PEERS, type LogIndex, type NodeId, type Term } from '../model/ids.ts';
import { entryIdOf, type RaftLog, type RaftEntryId } from './log.ts';
import type { IndexAndTerm, RaftAppendEntries, RaftAppendEntriesResponse } from './message.ts';
import type { FollowerProgress } from './progress.ts';
import type { LeadershipState, RaftState } from './state.ts';
import { emitSendEffect } from '../core-state.ts';

/** Followers that get the same message, and the entry that precedes the message's entries. */
interface Group {
  readonly previous: RaftEntryId;
  readonly peers: NodeId[];
}

/**
 * Groups the followers that continue after the same entry. `previousOf` returns that entry for a follower, or null to
 * skip the follower.
 */
function groupsOf(
  { followers }: LeadershipState,
  previousOf: (progress: FollowerProgress, peer: NodeId) => RaftEntryId | null,
): readonly Group[] {
  const groups = new Map<LogIndex, Group>();
  for (const [peer, progress] of followers) {
    const previous = previousOf(progress, peer);
    if (previous === null) continue;
    const group = groups.get(previous.index) ?? { previous, peers: [] };
    group.peers.push(peer);
    groups.set(previous.index, group);
  }
  return [...groups.values()];
}

/** "If last log index >= nextIndex for a follower: send AppendEntries with log entries starting at nextIndex." */
export function replicate(s: RaftState): void {
  const { role } = s;
  if (role.type !== 'leader') return;
  const ready = (): readonly Group[] =>
    groupsOf(role, (progress, peer) => readyAt(s, peer, progress));
  for (let groups = ready(); groups.length > 0; groups = ready())
    for (const group of groups)
      sendAppend(s, role, group, s.log.chunk((group.previous.index + 1) as LogIndex));
}

/**
 * The entry after which to send more to a follower; null if the leader can send it nothing from memory now. Entries
 * that are on disk only are loaded first.
 */
function readyAt(s: RaftState, peer: NodeId, progress: FollowerProgress): RaftEntryId | null {
  const { previous, next } = progress;
  if (!progress.hasCapacity || next > s.log.last.index) return null;
  if (previous !== null && s.log.entryAt(next) !== null) return previous;
  load(s, peer, progress);
  return null;
}

function sendAppend(
  s: RaftState,
  role: LeadershipState,
  { peers, previous: { index, hash, term } }: Group,
  entries: readonly Entry[],
): void {
  const message: RaftAppendEntries = {
    kind: 'append-entries',
    term: s.term,
    previous: { index, hash },
    previousTerm: term,
    entries,
    committed: s.commitIndex,
  };
  if (peers.length === s.peers.length) emitSendEffect(s, ALL_PEERS, message, s.termTicket);
  else for (const peer of peers) emitSendEffect(s, peer, message, s.termTicket);
  for (const peer of peers) {
    const progress = role.followers.get(peer) as FollowerProgress;
    progress.sentAtMs = s.now.monotonicMs;
    progress.sentCommitIndex = s.commitIndex;
    if (entries.length > 0) progress.sent(entries);
  }
}

/** "Send initial empty AppendEntries (heartbeat) to each server; repeat during idle periods." */
export function sendHeartbeatIfDue(s: RaftState): void {
  const { role } = s;
  if (role.type !== 'leader') return;
  const { heartbeatIntervalMs } = s.configuration.parameters;
  const isDue = ({ sentAtMs }: FollowerProgress): boolean =>
    s.now.monotonicMs - sentAtMs >= heartbeatIntervalMs;
  if (sendEmpty(s, role, isDue)) s.owesResponse = true;
}

/**
 * Sends the commit index in an empty AppendEntries: at once to followers whose clients wait for it, and within a tick
 * to the others. Under load this is seldom needed, because the next entries carry the index.
 */
export function sendCommitIndex(s: RaftState, whom: 'waitingForCommit' | 'all'): void {
  const { role } = s;
  if (role.type !== 'leader' || s.responses === 'all') return;
  sendEmpty(s, role, (progress, peer) => {
    const isBehind = progress.sentCommitIndex < s.commitIndex && progress.state === 'replicate';
    return isBehind && (whom === 'all' || role.waitingForCommit.has(peer));
  });
  role.waitingForCommit.clear();
}

/** Sends an empty AppendEntries to each follower that `selects` chooses. Returns whether there was any. */
function sendEmpty(
  s: RaftState,
  role: LeadershipState,
  selects: (progress: FollowerProgress, peer: NodeId) => boolean,
): boolean {
  const groups = groupsOf(role, (progress, peer) =>
    selects(progress, peer) ? knownPrevious(s.log, progress) : null,
  );
  for (const group of groups) sendAppend(s, role, group, []);
  return groups.length > 0;
}

/**
 * The `previous` for an empty AppendEntries: the entry that was sent last. While that entry's term is being loaded from
 * disk, an earlier entry that the follower certainly has.
 */
function knownPrevious(log: RaftLog, progress: FollowerProgress): RaftEntryId {
  return progress.previous ?? log.idAt(progress.match) ?? log.genesis;
}

export function updateFollowerProgress(
  s: RaftState,
  role: LeadershipState,
  from: NodeId,
  { matched, hint }: RaftAppendEntriesResponse,
): void {
  const progress = role.followers.get(from);
  if (progress === undefined) return;
  progress.receivedAtMs = s.now.monotonicMs;
  if (matched !== null) {
    // A follower cannot match beyond the end of the leader's log.
    const index = Math.min(matched.index, s.log.last.index) as LogIndex;
    return progress.matched(index, s.log.idAt(index));
  }
  if (hint === null) return;
  const agreeing = highestAgreeing(s.log, hint);
  progress.rejected(agreeing, s.log.idAt(agreeing));
}

/**
 * The highest index, at or below the follower's hint, at which this log's term is no later than the hint's term
 * (section 5.3). The search stops at an entry that is no longer in memory. Such an entry is committed, and is loaded
 * from the store.
 */
function highestAgreeing(log: RaftLog, { index, term }: IndexAndTerm): LogIndex {
  const isLater = (at: number): boolean => (log.idAt(at as LogIndex)?.term ?? (0 as Term)) > term;
  let agreeing = Math.min(index, log.last.index);
  while (agreeing > log.genesis.index && isLater(agreeing)) agreeing--;
  return Math.max(agreeing, log.genesis.index) as LogIndex;
}

/** The link to a follower came up: any message may have been lost. */
export function resumeReplication(s: RaftState, peer: NodeId): void {
  const progress = s.role.type === 'leader' ? s.role.followers.get(peer) : undefined;
  if (progress === undefined) return;
  progress.reconnected(s.log.idAt(progress.match));
  progress.sentAtMs = -Infinity;
}

/** If the term of the entry before `next` is unknown, that entry is loaded too. */
function firstToLoad({ previous, next }: FollowerProgress): LogIndex {
  return previous === null ? ((next - 1) as LogIndex) : next;
}

function load(s: RaftState, peer: NodeId, progress: FollowerProgress): void {
  if (s.loads.has(peer)) return;
  const from = firstToLoad(progress);
  s.loads.set(peer, from);
  const { index, hash } = s.log.committed;
  s.effects.push({ type: 'load', peer, from, upTo: { index, hash } });
}

export function onEntriesLoaded(s: RaftState, peer: NodeId, entries: readonly Entry[]): void {
  const { role } = s;
  const from = s.loads.get(peer);
  const first = entries[0];
  assert(first !== undefined && first.header.index === from, 'the requested entries are loaded');
  s.loads.delete(peer);
  const progress = role.type === 'leader' ? role.followers.get(peer) : undefined;
  // The follower's position changed while the entries were loaded; `replicate` starts again.
  if (progress === undefined || !progress.hasCapacity || from !== firstToLoad(progress)) return;
  const following = progress.previous === null ? entries.slice(1) : entries;
  progress.previous ??= entryIdOf(first);
  if (role.type === 'leader' && following.length > 0)
    sendAppend(s, role, { previous: progress.previous, peers: [peer] }, following);
}
