/** G3, G7: how nodes receive, forward and propose configuration changes. */
import type { NodeProgress } from '../core.ts';
import {
  leaveJointConfiguration,
  whyNextVotersNotReady,
  type ConfigurationChange,
} from '../model/change.ts';
import type { EntryContent } from '../model/entry.ts';
import type { EntryHeader } from '../model/header.ts';
import { ALL_PEERS, type NodeId, type Recipient } from '../model/ids.ts';
import { compareBySigner } from '../model/certificate.ts';
import type { ForwardChangeMessage, ReadyToVoteMessage } from '../model/message.ts';
import { isQuorum } from '../model/quorum.ts';
import type { Verified } from '../model/verified.ts';
import { emitSendEffect } from '../core-state.ts';
import type { TangaroaState } from './state.ts';
import { findVoterReplacement, statementTimestamp, isStatementFresh } from './standby.ts';
import { designatedLeader } from './term.ts';

/** G3: an administrator asked this node for a change. */
export function onConfigurationChange(
  s: TangaroaState,
  change: Verified<ConfigurationChange>,
): void {
  if (s.pendingChange?.change.digest === change.digest && s.pendingChange.sinceMs !== null) return;
  const sinceMs = s.pendingChange?.sinceMs ?? s.now.monotonicMs;
  s.pendingChange = { change, sinceMs, forwardedAtMs: -Infinity };
}

/** S4: another node forwarded a change. */
export function onForwardChange(s: TangaroaState, { body }: Verified<ForwardChangeMessage>): void {
  if (designatedLeader(s, s.term) !== s.self || s.pendingChange !== null) return;
  s.pendingChange = { change: body, sinceMs: null, forwardedAtMs: -Infinity };
}

/**
 * S4: forwards the pending change to the leader at once, again to every new leader, and periodically until the epoch
 * ends.
 */
export function forwardChange(s: TangaroaState): void {
  const leader = designatedLeader(s, s.term);
  if (s.pendingChange === null || !s.leader.proven || leader === s.self) return;
  const { change, forwardedAtMs } = s.pendingChange;
  const retryMs = s.configuration.parameters.electionTimeoutMs / 2;
  const isNew = forwardedAtMs < s.leader.provenAtMs;
  if (!isNew && s.now.monotonicMs - forwardedAtMs < retryMs) return;
  s.pendingChange.forwardedAtMs = s.now.monotonicMs;
  emitSendEffect(s, leader, s.deps.signBody({ kind: 'forward-change', body: change }));
}

/**
 * The content of the configuration entry that a leader may propose after `tip` to end the epoch; null if no change is
 * justified.
 */
export function nextConfigurationEntryContent(
  s: TangaroaState,
  tip: EntryHeader,
): Extract<EntryContent, { kind: 'configuration' }> | null {
  const kind = 'configuration';
  if (s.pendingChange !== null) {
    const { configuration, digest, signatures } = s.pendingChange.change;
    return { kind, configuration, reason: { type: 'signed', digest, signatures } };
  }
  const at = { index: tip.index + 1, timestamp: Math.max(s.now.wallMs, tip.timestamp) };
  const { target } = s.configuration;
  if (target === null) return findVoterReplacement(s, at);
  const ready = target
    .flatMap((id) => s.readies.get(id) ?? [])
    .filter((each) => isStatementFresh(s, each) && each.isLagging !== true)
    .map(({ signed }) => signed)
    .sort(compareBySigner);
  if (whyNextVotersNotReady(s.configuration, ready, at) !== null) return null;
  return {
    kind,
    configuration: leaveJointConfiguration(s.configuration, s.self),
    reason: { type: 'ready', ready },
  };
}

/**
 * G7: learners and the next voters (`target`) must send Ready. A voter that lacks its next key sends none, so as the
 * leader it cannot count its own, which the other voters would reject.
 */
function mustSendReady({
  self,
  isVoter,
  holdsNextVotingKey,
  configuration,
}: TangaroaState): boolean {
  return !isVoter || (holdsNextVotingKey && configuration.target?.includes(self) === true);
}

/**
 * G7: sends a Ready, which reports this node's commit index, and also serves as a request for later entries. Called
 * once per heartbeat interval.
 */
export function sendReadyToVote(s: TangaroaState, to: Recipient = ALL_PEERS): void {
  if (!mustSendReady(s)) return;
  const { target, voters } = s.configuration;
  const linked = (target ?? voters).filter((id) => id === s.self || isRecentlyActive(s, id));
  const signed = s.deps.sign({
    kind: 'ready',
    epoch: s.epoch,
    committed: s.chain.committed.index,
    // M5: a learner without its key still has to ask for later epochs, which may list it. Such a Ready confirms nothing.
    linked: s.holdsNextVotingKey && isQuorum(target ?? voters, new Set(linked)),
    timeMs: statementTimestamp(s),
  });
  s.readies.set(s.self, { signed, receivedAtMs: s.now.monotonicMs });
  emitSendEffect(s, to, { kind: 'ready', signed });
}

export function learnerProgress({
  readies,
  configuration,
}: TangaroaState): readonly NodeProgress[] {
  return [...readies].flatMap(([node, { signed }]) => {
    const { committed } = signed.statement;
    const isLearner = !configuration.voters.includes(node);
    return isLearner ? [{ node, accepted: committed, prepared: committed }] : [];
  });
}

/**
 * A peer counts as active for this long after this node last received anything from it. A live link has traffic every
 * second, and Ready messages come every heartbeat interval.
 */
const ACTIVE_MS = 3_000;

function isRecentlyActive({ activity, readies, now }: TangaroaState, id: NodeId): boolean {
  const linkMs = activity.get(id)?.lastHeardMs ?? -Infinity;
  const lastMs = Math.max(linkMs, readies.get(id)?.receivedAtMs ?? -Infinity);
  return now.monotonicMs - lastMs < ACTIVE_MS;
}

/** M6: whether a Ready is worth verifying. One per signer and heartbeat interval is enough. */
export function isRelevantReadyToVote(s: TangaroaState, signer: NodeId): boolean {
  const { heartbeatIntervalMs } = s.configuration.parameters;
  const receivedAtMs = s.readies.get(signer)?.receivedAtMs ?? -Infinity;
  return s.now.monotonicMs - receivedAtMs >= heartbeatIntervalMs / 2;
}

export function onReadyToVote(s: TangaroaState, { signed }: Verified<ReadyToVoteMessage>): void {
  const { committed } = signed.statement;
  if (s.role.type === 'leader') s.role.farPeers.onProgress(signed.signer, committed);
  // G7: a node that keeps up still lacks the entries of the last round trip. One that stands still may be cut off.
  const isAdvancing =
    committed > (s.readies.get(signed.signer)?.signed.statement.committed ?? Infinity);
  const transitMs = isAdvancing ? s.configuration.parameters.requestTimeoutMs / 4 : 0;
  // The lag counts at the arrival, because under load every Ready is soon outdated.
  const isLagging = s.recentBytes.isLagging(committed, s.now.monotonicMs - transitMs);
  s.readies.set(signed.signer, { signed, receivedAtMs: s.now.monotonicMs, isLagging });
}
