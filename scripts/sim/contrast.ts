/**
 * Attacks of one traitor on plain Raft, in clusters whose size lets Tangaroa tolerate one. Each names the closest
 * attacks on Tangaroa, which tolerates them under the same random faults.
 */
import { NO_PLAN_OVERRIDES, type SimPlanOverrides } from './simulator/plan.ts';

/** Checkers of errors that others can see: two nodes that applied different entries, a forged write, or a wrong answer. */
export const VISIBLE_ERROR_CHECKERS: ReadonlySet<string> = new Set([
  'agreement',
  'state machine safety',
  'state',
  'linearizable',
  'sent requests',
  'exactly once',
  'sessions',
  'answers',
]);

export interface ContrastAttack {
  /** An attack on plain Raft. */
  readonly name: string;
  readonly nodes: number;
  /** How many seeds the attack needs to cause a visible error. */
  readonly seeds: number;
  /** Attacks on Tangaroa. */
  readonly counterparts: readonly string[];
}

export const CONTRAST_ATTACKS: readonly ContrastAttack[] = [
  { name: 'usurp', nodes: 4, seeds: 6, counterparts: ['rush-in', 'false-leader', 'low-base'] },
  { name: 'equivocate', nodes: 4, seeds: 6, counterparts: ['equivocate', 'commit-early'] },
  { name: 'contradict', nodes: 5, seeds: 12, counterparts: ['echo', 'phantom', 'vote-all'] },
  { name: 'forged-forward', nodes: 4, seeds: 6, counterparts: ['forged-forward', 'mangle'] },
  { name: 'false-acknowledgement', nodes: 4, seeds: 4, counterparts: ['wrong-results'] },
];

const STORM_MS = 4_000;

export function raftPlanOverrides({ name, nodes }: ContrastAttack): SimPlanOverrides {
  return {
    ...NO_PLAN_OVERRIDES,
    protocol: 'raft',
    nodes,
    traitors: 1,
    attacks: [name],
    stormMs: STORM_MS,
  };
}

export function tangaroaPlanOverrides({ nodes, counterparts }: ContrastAttack): SimPlanOverrides {
  return { ...NO_PLAN_OVERRIDES, nodes, traitors: 1, attacks: counterparts, stormMs: STORM_MS };
}
