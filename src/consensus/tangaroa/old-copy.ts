/**
 * B6: detects that a node's data directory was rolled back to an old copy. Each node keeps the highest Response of
 * every other voter, and sends it back if that voter later names a lower position. A voter that does not remember a
 * Response with its own signature has forgotten promises.
 */
import type { Effect, Now } from '../core.ts';
import { halt, send } from '../effects.ts';
import type { CoreOptions } from '../effects.ts';
import type { NodeId } from '../model/ids.ts';
import type { AppendEntriesResponse, PeerMessage } from '../model/message.ts';
import { NONE } from '../model/position.ts';
import { isBlockingSet } from '../model/quorum.ts';
import type { Recovered } from '../model/record.ts';
import type { Verified } from '../model/verified.ts';
import { Memory, saysMore } from './memory.ts';
import type { State } from './state.ts';
import { isDue, noteAction } from './state.ts';
import { signResponse } from './term.ts';

/** Returns null if rollback detection is off. */
export function memoryOf(
  { noticesCopies = false, configuration, votes = true, self }: CoreOptions,
  recovered: Recovered,
  { wallMs }: Now,
): Memory | null {
  if (!noticesCopies) return null;
  const { voters, parameters } = configuration;
  // In an epoch that has just begun, no voter has signed anything that it could have forgotten.
  const ageMs = Math.abs(wallMs - recovered.genesis.header.timestamp);
  const isNew = recovered.term === null && ageMs < parameters.electionTimeoutMs;
  const isSilent = votes && voters.includes(self) && voters.length > 1 && !isNew;
  return new Memory(recovered, isSilent);
}

/** M6: whether a Response bears this node's signature, but the node does not remember it. */
export function isForgotten({ isVoter, memory, epoch }: State, message: PeerMessage): boolean {
  if (!isVoter || memory === null || message.kind !== 'append-entries-response') return false;
  const { statement } = message.signed;
  return statement.epoch === epoch && memory.lacks(statement);
}

/** M6: whether another voter's Response is worth keeping, or shows that the voter has forgotten a later one. */
export function isMemorable(s: State, message: PeerMessage, from: NodeId): boolean {
  if (s.memory === null || message.kind !== 'append-entries-response') return false;
  const { signer } = message.signed;
  const known = s.memory.heard.get(signer);
  if (known === undefined || saysMore(message, known)) return isDue(s, 'keep', signer);
  return signer === from && saysMore(known, message) && isDue(s, 'remind', from);
}

/** Keeps a voter's Response, or sends the voter a higher Response that it signed before. */
export function hearVoter(s: State, from: NodeId, message: Verified<AppendEntriesResponse>): void {
  if (s.memory === null) return;
  const { signer } = message.signed;
  const known = s.memory.heard.get(signer);
  if (known === undefined || saysMore(message, known)) {
    s.memory.heard.set(signer, message);
    noteAction(s, 'keep', signer);
  } else if (signer === from && saysMore(known, message) && isDue(s, 'remind', from)) {
    noteAction(s, 'remind', from);
    send(s, from, known);
  }
}

/** Halts if a peer presents a Response that this node signed and has forgotten. Otherwise it would equivocate. */
export function haltForgotten(s: State, message: Verified<PeerMessage>): void {
  if (!isForgotten(s, message) || message.kind !== 'append-entries-response') return;
  const { term, accepted } = message.signed.statement;
  const text =
    `Other nodes have its signature for entry ${accepted.index} in term ${term}, but its log does not contain that entry: its data directory ` +
    'was restored from an old copy, or another process has its key. This node would contradict its own promises.';
  halt(s, 'restored-copy', text, [message]);
}

/** Called when a link comes up. A node without a Response to send signs one that names no position. */
export function greet(s: State, peer: NodeId): void {
  if (s.memory === null || !s.isVoter) return;
  const { metMs } = s.memory;
  if (s.configuration.voters.includes(peer) && metMs?.has(peer) === false)
    metMs.set(peer, s.now.monotonicMs);
  s.acceptance.response ??= signResponse(s, NONE, NONE);
}

/** Messages other than Responses (see `respondIfDue`) that bind their signer to a promise. */
const BINDING: readonly PeerMessage['kind'][] = [
  ...(['append-entries', 'suspect', 'transfer-leadership'] as const),
  ...(['request-vote', 'vote', 'vote-refusal'] as const),
];

export function isMute({ memory }: State): boolean {
  return memory !== null && memory.metMs !== null;
}

/**
 * During the rollback check after a start, drops the messages that would bind this node. Those that still matter
 * afterwards are repeated (M3).
 */
export function withhold(s: State, effects: readonly Effect[]): readonly Effect[] {
  if (!isMute(s)) return effects;
  return effects.filter(
    (effect) => effect.type !== 'send' || !BINDING.includes(effect.message.kind),
  );
}

/**
 * Ends the check once f+1 other voters, at least one of them honest, have had time to answer. The check also times out.
 * Otherwise a cluster whose nodes all start together might never begin.
 */
export function endSilence(s: State): void {
  if (s.memory === null || s.memory.metMs === null) return;
  const { voters, parameters } = s.configuration;
  const { monotonicMs } = s.now;
  const met = [...s.memory.metMs].filter(
    ([, sinceMs]) => monotonicMs - sinceMs >= parameters.heartbeatIntervalMs,
  );
  const isOver =
    isBlockingSet(voters, new Set(met.map(([voter]) => voter))) ||
    monotonicMs - s.startedAtMs >= parameters.electionTimeoutMs;
  if (!isOver) return;
  s.memory.metMs = null;
  // S1: while this node withheld its votes, an election may have been impossible. So its timeouts start now.
  s.enteredAtMs = monotonicMs;
  s.resentAtMs = -Infinity;
}
