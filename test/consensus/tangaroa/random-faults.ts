/** Random faults for cores of either protocol, drawn from a seed: loss, reordering, crashes and slow disks. */
import type { Core } from '../../../src/consensus/core.ts';
import type { Random } from '../../../src/base/random.ts';
import type { Hash } from '../../../src/consensus/model/ids.ts';
import type { CoreHarness } from '../../../scripts/lib/cores/cores.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';

/**
 * Runs rounds of faults, and calls `everyRound` after each. Then it ends all faults. Every node must then execute
 * everything that any node has executed, and a new request from each node.
 */
export function runRandomFaults<M extends { readonly kind: string }, C extends Core<M>>(
  cluster: CoreHarness<M, C> & { propose(to: number): Hash },
  random: Random,
  everyRound: (some: () => TestNode<M, C>) => void,
): void {
  const size = cluster.nodes.length;
  const some = (): TestNode<M, C> => cluster.node(random.between(1, size));
  const executed = new Set<Hash>();
  const lossPercent = random.below(30);
  cluster.run(random.below(3_000));
  for (let round = 0; round < 30; round++) {
    const cut = random.chance(1, 3) ? some().id : null;
    cluster.passes = ({ from, to }) =>
      from !== cut && to !== cut && !random.chance(lossPercent, 100);
    const crashed = random.chance(1, 3) ? some() : null;
    const slow = random.chance(1, 3) ? some() : null;
    if (slow !== null) cluster.hold(slow.id);
    for (let i = random.below(8); i > 0; i--) cluster.propose(random.between(1, size));
    if (random.chance(1, 2)) shuffle(cluster.queue, random);
    cluster.run(random.pick([20, 40, 100, 500]));
    crashed?.crash(random.below(4));
    cluster.run(random.pick([20, 100, 500, 1_500]));
    everyRound(some);
    if (slow !== null && slow !== crashed) cluster.sync(slow.id);
    if (crashed !== null) cluster.restart(crashed.id);
    for (const { ordered } of cluster.nodes) for (const digest of ordered) executed.add(digest);
  }
  cluster.heal();
  cluster.run(40_000);
  for (const number of cluster.nodes.keys()) executed.add(cluster.propose(number + 1));
  cluster.run(20_000);
  for (const { id, halted, ordered, core } of cluster.nodes) {
    if (halted !== null) throw new Error(`${id} halted`);
    const lacking = [...executed].filter((digest) => !ordered.includes(digest));
    if (lacking.length > 0) throw new Error(`${id} lacks ${lacking.length} requests`);
    if (core.status().pending > 0) throw new Error(`${id} keeps requests`);
  }
}

function shuffle(items: unknown[], random: Random): void {
  for (let i = items.length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    [items[i], items[j]] = [items[j], items[i]];
  }
}
