/** G3, G7: how nodes receive, forward and propose configuration changes. */
import type { NodeProgress } from '../core.ts';
import type { Change } from '../model/change.ts';
import { configurationAfter, unready } from '../model/change.ts';
import type { Content } from '../model/entry.ts';
import type { Header } from '../model/header.ts';
import type { NodeId } from '../model/ids.ts';
import { bySigner } from '../model/certificate.ts';
import type { ForwardChange, Ready } from '../model/message.ts';
import { isQuorum } from '../model/quorum.ts';
import type { Verified } from '../model/verified.ts';
import { send } from '../effects.ts';
import { isRecent, statementTime } from './state.ts';
import type { State } from './state.ts';
import { exchangeOf } from './standby.ts';
import { candidateOf } from './term.ts';

/** G3: an administrator asked this node for a change. */
export function onChange(s: State, change: Verified<Change>): void {
  if (s.wanted?.change.digest === change.digest && s.wanted.sinceMs !== null) return;
  const sinceMs = s.wanted?.sinceMs ?? s.now.monotonicMs;
  s.wanted = { change, sinceMs, forwardedAtMs: -Infinity };
}

/** S4: another node forwarded a change. */
export function onForwardChange(s: State, { body }: Verified<ForwardChange>): void {
  if (candidateOf(s, s.term) !== s.self || s.wanted !== null) return;
  s.wanted = { change: body, sinceMs: null, forwardedAtMs: -Infinity };
}

/** S4: forwards the pending change at once, to every new leader, and again while the epoch lasts. */
export function forwardChange(s: State): void {
  const leader = candidateOf(s, s.term);
  if (s.wanted === null || !s.leader.proven || leader === s.self) return;
  const { change, forwardedAtMs } = s.wanted;
  const againMs = s.configuration.parameters.electionTimeoutMs / 2;
  const isNew = forwardedAtMs < s.leader.provenAtMs;
  if (!isNew && s.now.monotonicMs - forwardedAtMs < againMs) return;
  s.wanted.forwardedAtMs = s.now.monotonicMs;
  send(s, leader, s.deps.signBody({ kind: 'forward-change', body: change }));
}

/** The configuration with which a leader may end the epoch after `tip`; null if no change is justified. */
export function successorOf(
  s: State,
  tip: Header,
): Extract<Content, { kind: 'configuration' }> | null {
  const kind = 'configuration';
  if (s.wanted !== null) {
    const { configuration, digest, signatures } = s.wanted.change;
    return { kind, configuration, reason: { type: 'signed', digest, signatures } };
  }
  const at = { index: tip.index + 1, timestamp: Math.max(s.now.wallMs, tip.timestamp) };
  if (s.configuration.target === null) return exchangeOf(s, at);
  const ready = [...s.readies.values()]
    .filter((each) => isRecent(s, each))
    .map(({ signed }) => signed)
    .sort(bySigner);
  if (unready(s.configuration, ready, at) !== null) return null;
  return {
    kind,
    configuration: configurationAfter(s.configuration, s.self),
    reason: { type: 'ready', ready },
  };
}

/** G7: learners and members of the target must send Ready. */
function mustSayReady({ self, isVoter, configuration }: State): boolean {
  return !isVoter || configuration.target?.includes(self) === true;
}

/**
 * G7: sends a Ready, once per heartbeat interval: it says how much of the log this node holds, and so asks for the
 * missing entries.
 */
export function sendReady(s: State, to: NodeId | 'all' = 'all'): void {
  if (!mustSayReady(s)) return;
  const { target, voters } = s.configuration;
  const linked = (target ?? voters).filter((id) => id === s.self || isHeard(s, id));
  const signed = s.deps.sign({
    kind: 'ready',
    epoch: s.epoch,
    committed: s.chain.committed.index,
    linked: isQuorum(target ?? voters, new Set(linked)),
    timeMs: statementTime(s),
  });
  s.readies.set(s.self, { signed, heardAtMs: s.now.monotonicMs });
  send(s, to, { kind: 'ready', signed });
}

/** How much of the log each learner holds, according to its last Ready. */
export function learnersIn({ readies, configuration }: State): readonly NodeProgress[] {
  return [...readies].flatMap(([node, { signed }]) => {
    const { committed } = signed.statement;
    const isLearner = !configuration.voters.includes(node);
    return isLearner ? [{ node, accepted: committed, prepared: committed }] : [];
  });
}

/** A peer counts as active for this long. Links show activity each second, and Ready each heartbeat interval. */
const HEARD_MS = 3_000;

function isHeard({ heard, readies, now }: State, id: NodeId): boolean {
  const linkMs = heard.get(id)?.lastHeardMs ?? -Infinity;
  const lastMs = Math.max(linkMs, readies.get(id)?.heardAtMs ?? -Infinity);
  return now.monotonicMs - lastMs < HEARD_MS;
}

/** M6: one Ready per heartbeat interval is enough. */
export function wantsReady(s: State, signer: NodeId): boolean {
  const { heartbeatIntervalMs } = s.configuration.parameters;
  const heardAtMs = s.readies.get(signer)?.heardAtMs ?? -Infinity;
  return s.now.monotonicMs - heardAtMs >= heartbeatIntervalMs / 2;
}

export function onReady(s: State, { signed }: Verified<Ready>): void {
  s.readies.set(signed.signer, { signed, heardAtMs: s.now.monotonicMs });
}
