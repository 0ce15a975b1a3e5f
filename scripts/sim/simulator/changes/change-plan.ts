/** The configuration changes of a seed. */
import type { Random } from '../../../../src/base/random.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { AttackPlan } from '../../../adversary/attack.ts';
import {
  randomTraitorPlans,
  randomAttackTrigger,
  type AttackCatalogue,
  type TraitorPlan,
} from '../../../adversary/random-plans.ts';

export interface ReconfigurationPlan {
  /** The administrator's longest pause between two changes. */
  readonly pauseMsMax: number;
  /** Nodes that may become members, besides those of the genesis; none if only clients change. */
  readonly newcomers: readonly NodeId[];
  /** Whether honest voters lose their disks, and return with another key. */
  readonly losesDisks: boolean;
  /** The traitors among the newcomers. */
  readonly traitors: readonly TraitorPlan[];
  /** Attacks on configuration changes, which every traitor uses in addition to its own attacks. */
  readonly attacks: readonly AttackPlan[];
  /** G10: whether standbys also replace convicted voters. */
  readonly replacesConvicted: boolean;
}

/** This attack is used only in runs in which standbys replace convicted voters, because it cannot succeed otherwise. */
const FORMER_KEY_ATTACK = 'former-key';

/** The names of nodes that may join later. Some sort before the initial nodes' names, and some after them. */
const NEWCOMERS = ['m1', 'm2', 'p1', 'p2'] as readonly string[] as readonly NodeId[];

export interface ReconfigurationPlanOptions {
  readonly nodes: number;
  /** The number of traitors and their attacks. If a field is null, it is chosen at random. */
  readonly traitors: number | null;
  readonly attacks: readonly string[] | null;
}

export function randomReconfigurationPlan(
  random: Random,
  { nodes, ...fixed }: ReconfigurationPlanOptions,
  catalogue: AttackCatalogue,
): ReconfigurationPlan {
  const pauseMsMax = random.pick([100, 1_000, 3_000]);
  const newcomers = random.chance(1, 5) ? [] : NEWCOMERS;
  const traitors = newcomers.length > 0 && fixed.traitors !== 0 ? random.below(2) : 0;
  const options = { nodes: newcomers.length, traitors, attacks: fixed.attacks };
  const known = fixed.attacks === null ? catalogue.onEpochs.map(({ name }) => name) : [];
  const attacks = known.filter((name) => name !== FORMER_KEY_ATTACK && random.chance(1, 4));
  const plan = {
    pauseMsMax,
    newcomers,
    losesDisks: random.chance(1, 2),
    traitors: randomTraitorPlans(random.fork(), options, catalogue).map((traitor) => ({
      ...traitor,
      node: nodes + traitor.node,
      twin: false,
    })),
    attacks: attacks.map((name) => ({ name, trigger: randomAttackTrigger(random) })),
    replacesConvicted: newcomers.length > 0 && random.chance(3, 4),
  };
  if (!known.includes(FORMER_KEY_ATTACK) || !plan.replacesConvicted || random.chance(1, 2))
    return plan;
  return {
    ...plan,
    attacks: [...plan.attacks, { name: FORMER_KEY_ATTACK, trigger: randomAttackTrigger(random) }],
  };
}
