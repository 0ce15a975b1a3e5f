/** Randomly chooses which nodes of a run are traitors, and which of the protocol's attacks each one uses. */
import type { Random } from '../../src/base/random.ts';
import type { AttackPlan, AttackTrigger } from './attack.ts';

export interface TraitorPlan {
  /** The index of the node, from 0. */
  readonly node: number;
  readonly attacks: readonly AttackPlan[];
  /** Whether a second process runs with the same name and key. */
  readonly twin: boolean;
  /** Whether the node sometimes restarts after a crash with an old copy of its disk. */
  readonly rollsBack: boolean;
}

export interface AttackCatalogue {
  readonly attacks: readonly { readonly name: string; readonly tries: string }[];
  /** Attacks that are stronger in combination. In half of all seeds, the traitors get one of these groups. */
  readonly groups: readonly (readonly string[])[];
  readonly hasTwins: boolean;
  /** Attacks on configuration changes, used only in runs with such changes. */
  readonly onEpochs: readonly { readonly name: string; readonly tries: string }[];
  /** Attacks on snapshots, used only in runs with snapshots. */
  readonly onSnapshots: readonly { readonly name: string; readonly tries: string }[];
  /** Attacks on the replies to etcd servers, used only in runs with such servers. */
  readonly onAnswers: readonly { readonly name: string; readonly tries: string }[];
  /** Attacks on watches, used only in runs in which clients watch keys. */
  readonly onWatches: readonly { readonly name: string; readonly tries: string }[];
  /** Attacks that run only by name, or in a mode that names them. */
  readonly variants: readonly { readonly name: string; readonly tries: string }[];
}

export function listAllAttacks({
  attacks,
  onEpochs,
  onSnapshots,
  onAnswers,
  onWatches,
  variants,
}: AttackCatalogue): AttackCatalogue['attacks'] {
  return [...attacks, ...onEpochs, ...onSnapshots, ...onAnswers, ...onWatches, ...variants];
}

export function randomTraitorPlans(
  random: Random,
  fixed: {
    readonly nodes: number;
    readonly traitors: number;
    readonly attacks: readonly string[] | null;
  },
  catalogue: AttackCatalogue,
): readonly TraitorPlan[] {
  const nodes = Array.from({ length: fixed.nodes }, (_, i) => i);
  // The node with the lowest name leads first. In half of all seeds it is a traitor.
  const chosen = fixed.traitors > 0 && random.chance(1, 2) ? nodes.splice(0, 1) : [];
  while (chosen.length < fixed.traitors)
    chosen.push(nodes.splice(random.below(nodes.length), 1)[0] as number);
  // All traitors get the same group of attacks, because they coordinate.
  const group = random.chance(1, 2) ? random.pick(catalogue.groups) : [];
  return chosen
    .sort((a, b) => a - b)
    .map((node) => ({
      node,
      attacks: (fixed.attacks ?? drawNames(random, group, catalogue)).map((name) => ({
        name,
        trigger: fixed.attacks === null ? randomAttackTrigger(random) : { type: 'always' },
      })),
      twin: fixed.attacks === null && random.chance(1, 4) && catalogue.hasTwins,
      rollsBack: fixed.attacks === null && random.chance(1, 4),
    }));
}

function drawNames(
  random: Random,
  group: readonly string[],
  { attacks }: AttackCatalogue,
): readonly string[] {
  const names = new Set(group);
  const more = random.between(group.length === 0 ? 1 : 0, 3);
  for (let i = 0; i < more; i++) names.add(random.pick(attacks).name);
  return [...names];
}

export function randomAttackTrigger(random: Random): AttackTrigger {
  switch (random.below(6)) {
    case 0:
      return { type: 'chance', perMille: random.pick([50, 300, 800]) };
    case 1:
      return { type: 'terms', every: random.between(2, 4), rest: random.below(2) };
    case 2:
      return { type: 'indexes', length: random.between(2, 20) };
    case 3:
      return {
        type: 'spells',
        onMs: random.between(200, 5_000),
        offMs: random.between(200, 5_000),
      };
    default:
      return { type: 'always' };
  }
}
