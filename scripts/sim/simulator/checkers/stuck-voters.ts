/** M1: no fault leaves a lasting mark on the health of an honest voter. */
import { stuckAfterMs } from '../../../../src/replica/peers/stuck-voters.ts';
import type { SimCluster } from '../cluster.ts';
import { InvariantViolation } from './checker.ts';

/** Nodes judge their peers once a second. */
const MARGIN_MS = 2_000;

/** Lets a healed cluster run for as long as a verdict takes. */
export async function assertNoStuckVoters(world: SimCluster): Promise<void> {
  await world.run(world.scheduler.nowMs + stuckAfterMs(world.history.configuration) + MARGIN_MS);
  for (const observer of world.honestNodes)
    for (const { node, forMs } of observer.poll()?.stuckVoters ?? [])
      if (world.honestNodes.some(({ id }) => id === node))
        throw new InvariantViolation(
          'stuck',
          `${observer.id} reports that the honest voter ${node} has been stuck for ${forMs} ms`,
        );
}
