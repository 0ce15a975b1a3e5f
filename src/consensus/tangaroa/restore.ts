/** The state of a node when it starts: new, or restored from its store (D1, E6, V3). */
import type { CoreDeps, ClockReadings } from '../core.ts';
import type { AcceptedPositionRecord, RecoveredState } from '../model/record.ts';
import { CoreState, type TangaroaOptions } from '../core-state.ts';
import { electionBaseOf, certifiedPosition, type ElectionBase } from '../model/certificate.ts';
import { leaderRotation } from '../model/configuration.ts';
import { positionOf } from '../model/entry.ts';
import type { LogIndex, Term } from '../model/ids.ts';
import { acceptCertifiedPosition } from './accept.ts';
import { EntryTree } from './entry-tree.ts';
import { createResponseHistory } from './rollback.ts';
import { EpochState, TermState, type TangaroaState } from './state.ts';
import { applyTermProof, isCommittedEntryOfThisTerm } from './term.ts';

export function createTangaroaState(
  options: TangaroaOptions,
  deps: CoreDeps,
  recovered: RecoveredState,
  now: ClockReadings,
): TangaroaState {
  const { configuration } = options;
  const { commit } = recovered;
  const { epoch } = configuration;
  // G2: the entry that begins an epoch belongs to the last term of the previous one.
  const { index, term: genesisTerm } = recovered.genesis.header;
  const genesis: ElectionBase = {
    rank: { epoch, term: genesisTerm, index },
    position: positionOf(recovered.genesis),
    certificate: null,
  };
  const firstTerm = (genesisTerm + 1) as Term;
  const s: TangaroaState = {
    ...new CoreState(options, recovered, now, recovered.term?.term ?? firstTerm),
    ...new EpochState(),
    ...new TermState({ configuration, now }),
    epoch,
    firstTerm,
    leaderOrder: leaderRotation(configuration),
    genesis,
    deps,
    history: createResponseHistory(options, recovered, now),
    proof: recovered.term?.proof ?? { type: 'genesis' },
    lock: recovered.term?.lock ?? genesis,
    best: recovered.prepared === null ? genesis : electionBaseOf(recovered.prepared),
    chain: new EntryTree(recovered.committed, recovered.recent, recovered.tail),
    newestCommit: commit,
    storedCommit: commit === null ? (0 as LogIndex) : certifiedPosition(commit).index,
    isSettled: commit !== null,
    committedAtMs: now.monotonicMs,
    startedAtMs: now.monotonicMs,
    evidence: [...recovered.evidence],
    evidenceQueuedAtMs: now.monotonicMs,
    starvedAt: { index: 0, atMs: now.monotonicMs },
    starved: false,
    repeatAtMs: now.monotonicMs,
    resentAtMs: now.monotonicMs,
  };
  if (recovered.accepted?.term === s.term) restoreAcceptance(s, recovered.accepted);
  // A committed entry of this term counts as accepted (N2), even if its certificate was lost and only the state machine
  // shows that it committed.
  if (isCommittedEntryOfThisTerm(s)) {
    acceptCertifiedPosition(s, s.chain.committed);
    s.leader.proven = true;
  }
  // E5: restores the proof of the leader's election from the term's first entry, because the term record may lack it.
  for (const { content } of recovered.tail)
    if (content.kind === 'term') applyTermProof(s, { type: 'bundle', bundle: content.bundle });
  // A voter that is far behind lacks that entry, but may have entered the term by its bundle.
  if (!s.leader.proven) applyTermProof(s, s.proof);
  return s;
}

function restoreAcceptance(
  s: TangaroaState,
  { position, highestAbandonedIndex }: AcceptedPositionRecord,
): void {
  s.leader.proven = true;
  s.acceptance.highestAbandonedIndex = highestAbandonedIndex;
  if (s.chain.isCommitted(position) === false && !s.chain.follow(position)) {
    // The stored accepted position conflicts with the committed chain, so a certificate must have moved this node to
    // another chain. To avoid contradicting itself, the node names no index up to that position again in this term
    // (V3).
    s.acceptance.highestAbandonedIndex = Math.max(
      highestAbandonedIndex,
      position.index,
    ) as LogIndex;
    s.acceptance.certifiedOnly = true;
    return;
  }
  s.acceptance.accepted.push({ ticket: 0, position });
  if (s.best.rank.term !== s.term) return;
  s.acceptance.prepared.push({ ticket: 0, position: s.best.position });
  // D4: below an installed snapshot, the node cannot see that its accepted position covers the prepared one. Accepting
  // that one again would lower the stored position.
  if (s.best.position.index > s.chain.committed.index) acceptCertifiedPosition(s, s.best.position);
}
