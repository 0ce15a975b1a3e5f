/** What a seed draws for all its schedules: the voters, the minority, the pending operation, a twin and restarts. */
import type { Random } from '../../../../src/base/random.ts';
import type { EntryContent } from '../../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { quorumSize } from '../../../../src/consensus/model/quorum.ts';
import { addRandomClient, type ConfigurationChanger } from '../changes/next-change.ts';
import { addNodeAsStandby, replaceVoters, rotateVoterKeys } from '../changes/next-node-change.ts';
import { FREQUENT_SNAPSHOTS, reconfigurationPlanWith, withoutFaults } from '../faultless-plan.ts';
import { NO_NETWORK_FAULTS } from '../network.ts';
import { genesisNodeNames, type SimPlan, type SimPlanOverrides } from '../plan.ts';

export const NEWCOMER = 'm1' as NodeId;

export interface PendingOperation {
  /** The kind of the entry with which the rules begin. */
  readonly entry: EntryContent['kind'];
  /** How many such entries the operation has. */
  readonly steps: 1 | 2;
  readonly change?: (subject: NodeId) => ConfigurationChanger;
}

function change(steps: 1 | 2, of: (subject: NodeId) => ConfigurationChanger): PendingOperation {
  return { entry: 'configuration', steps, change: of };
}

export const OPERATIONS: Readonly<Record<string, PendingOperation>> = {
  write: { entry: 'batch', steps: 1 },
  'add a client': change(1, () => addRandomClient),
  'rotate a key': change(2, (id) => rotateVoterKeys([id])),
  checkpoint: { entry: 'checkpoint', steps: 2 },
  'replace a voter': change(2, (id) => replaceVoters([id], [NEWCOMER])),
  'transfer the leadership': change(1, (id) => () => ({ first: id })),
  'add a voter': change(2, () => replaceVoters([], [NEWCOMER])),
  'remove a voter': change(2, (id) => replaceVoters([id], [])),
  // G9: in the second step, the standby replaces the subject, which has crashed.
  'promote a standby': change(2, () => (present, deps) => ({
    ...addNodeAsStandby(NEWCOMER)(present, deps),
    deadAfterMs: 1_000,
  })),
};

/** Consecutive seeds take the operations in turn. */
export function toTermsPlan(
  drawn: SimPlan,
  seed: number,
  fixed: Pick<SimPlanOverrides, 'nodes' | 'traitors' | 'snapshots'>,
  random: Random,
): SimPlan {
  const all = Object.entries(OPERATIONS);
  const [operation, { entry, steps }] = all[seed % all.length] as [string, PendingOperation];
  const nodes = fixed.nodes ?? random.pick([4, 4, 4, 4, 4, 4, 5, 7]);
  const voters = genesisNodeNames(nodes);
  // A twin leads one of the first two terms, but not the writes before a checkpoint. The remaining voters must tolerate it.
  const isSpare = operation !== 'remove a voter' || nodes > 4;
  const hasTwin = (fixed.traitors ?? Number(random.chance(1, 3))) > 0 && isSpare;
  const twin = hasTwin ? random.pick(entry === 'checkpoint' ? [1] : [0, 1]) : null;
  const honest = voters.filter((_, at) => at !== twin);
  const first = random.below(honest.length);
  const minority = [...honest, ...honest].slice(first, first + nodes - quorumSize(nodes));
  const hasSnapshots = random.chance(1, 2) || fixed.snapshots || entry === 'checkpoint';
  return {
    ...withoutFaults(drawn),
    nodes,
    // With constant delays, the processes of a twin stay equal until their clocks differ.
    network: { ...NO_NETWORK_FAULTS, delayMsMin: 2, delayMsMax: 2 },
    syncMsMax: hasTwin ? 0 : 1,
    thinkMsMax: 25,
    sharesKeys: false,
    expiry: false,
    watches: null,
    traitors: twin === null ? [] : [{ node: twin, attacks: [], twin: true, rollsBack: false }],
    changes: reconfigurationPlanWith(NEWCOMER),
    snapshots: hasSnapshots ? FREQUENT_SNAPSHOTS : null,
    terms: {
      operation,
      step: hasTwin ? 1 : random.pick([1, steps, steps]),
      subject: random.pick(random.chance(2, 3) ? minority : honest),
      minority,
      restarts: random.chance(1, 3),
    },
  };
}
