/** Derives events by comparing two successive views of a cluster, so that each change is reported once. */
import { groupDigits } from '../base/text.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import type { ClusterOverview, MemberOverview } from './overview.ts';

/**
 * The kinds of events:
 * - `term`, `leader`: a term has begun, or the leader has changed. There may be no leader.
 * - `member`: a node is up again, stuck, silent or faulty.
 * - `exchange`: a standby has replaced a voter (G9, G10).
 * - `writes`: writes have stalled, or succeed again.
 */
export type ClusterEventType =
  'term' | 'leader' | 'member' | 'exchange' | 'writes' | 'evidence' | 'divergence';

export interface ClusterEvent {
  readonly type: ClusterEventType;
  /** A sentence without the final full stop. */
  readonly text: string;
  /** The event's data for programs. */
  readonly detail: Readonly<Record<string, string | number | null>>;
}

export interface NumberedClusterEvent extends ClusterEvent {
  /** Counts from 1 each time the node starts. */
  readonly number: number;
  /** Milliseconds since 1970. */
  readonly timeMs: number;
}

/**
 * Returns the events that lead from `before` to `now`. For the first view, `before` is null, and the events report the
 * leader and all present problems. `changes` describe how the configuration differs. Each change begins a term.
 */
export function clusterEventsBetween(
  now: ClusterOverview,
  before: ClusterOverview | null,
  changes: readonly string[] = [],
): readonly ClusterEvent[] {
  const members = now.members.flatMap(({ id, fault }): readonly ClusterEvent[] => {
    const [state, was] = [reportedState(now, id), reportedState(before, id)];
    if (state === was) return [];
    const text = state === 'up' ? `${id} is up again` : `${id} ${fault}`;
    return [{ type: 'member', text, detail: { node: id, state } }];
  });
  const exchanges = now.members.flatMap(({ id, replacedBy, standing }): readonly ClusterEvent[] => {
    const was = before?.members.find((member) => member.id === id)?.replacedBy;
    // After a restart, a node reports only replacements that still need an operator's attention.
    const isNew = before === null ? standing === 'suspended' : was !== replacedBy;
    if (replacedBy === null || !isNew) return [];
    const text = `${replacedBy} has replaced ${id} as a voter`;
    return [{ type: 'exchange', text, detail: { node: id, by: replacedBy } }];
  });
  const knownEvidence = new Set(before?.evidence.map(({ id }) => id));
  const evidence = now.evidence
    .filter(({ id }) => !knownEvidence.has(id))
    .map(({ id, culprit, text }) => ({ type: 'evidence', text, detail: { id, culprit } }) as const);
  const diverged = now.diverged
    .filter(({ node }) => before?.diverged.some((known) => known.node === node) !== true)
    .map(({ node, index }): ClusterEvent => {
      const text = `${node} has a different state than a quorum at index ${groupDigits(index)}`;
      return { type: 'divergence', text, detail: { node, index } };
    });
  return [
    ...termEvents(now, before, changes),
    ...members,
    ...exchanges,
    ...writeEvents(reportedStall(now), reportedStall(before)),
    ...evidence,
    ...diverged,
  ];
}

/** A starting node has not reached its peers yet, so their silence means nothing. */
function reportedState(overview: ClusterOverview | null, id: string): MemberOverview['state'] {
  const state = overview?.members.find((member) => member.id === id)?.state ?? 'up';
  return state === 'silent' && overview?.starting === true ? 'up' : state;
}

function reportedStall(overview: ClusterOverview | null): ClusterDiagnosis | null {
  return overview === null || overview.starting ? null : overview.stalled;
}

function writeEvents(
  now: ClusterDiagnosis | null,
  before: ClusterDiagnosis | null,
): readonly ClusterEvent[] {
  if ((now === null) === (before === null)) return [];
  const text = now === null ? 'writes succeed again' : `writes are failing: ${now.text}`;
  return [{ type: 'writes', text, detail: { cause: now?.code ?? null } }];
}

/** One change can add thousands of clients. */
const CHANGES_NAMED_MAX = 5;

function changesSuffix(changes: readonly string[]): string {
  if (changes.length === 0) return '';
  const others = changes.length - CHANGES_NAMED_MAX;
  const named = changes.slice(0, CHANGES_NAMED_MAX).join('; ');
  return ` with a change: ${named}${others > 0 ? `; and ${groupDigits(others)} more` : ''}`;
}

function termEvents(
  now: ClusterOverview,
  before: ClusterOverview | null,
  changes: readonly string[],
): readonly ClusterEvent[] {
  const { epoch, term, leader } = now;
  const isNew = term !== before?.term || epoch !== before.epoch;
  const detail = { epoch, term, leader };
  const events: ClusterEvent[] = [];
  if (isNew)
    events.push({
      type: 'term',
      text:
        before === null
          ? `${now.node} starts in term ${groupDigits(term)}`
          : `term ${groupDigits(term)} began${changesSuffix(changes)}`,
      detail,
    });
  if (!isNew && leader === before.leader) return events;
  if (leader !== null)
    events.push({ type: 'leader', text: `${leader} leads term ${groupDigits(term)}`, detail });
  else if (before !== null && before.leader !== null)
    events.push({ type: 'leader', text: `${before.leader} no longer leads`, detail });
  return events;
}
