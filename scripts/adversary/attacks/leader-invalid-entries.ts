/**
 * A leader that signs invalid entries and appends further entries after them. Voters must reject them (N2) and suspect
 * the leader as `rogue` (S1).
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import type { EntryRewrite } from './leader-chain.ts';
import {
  EquivocationAttack,
  singleForkEquivocation,
  type EquivocationPlan,
} from './leader-equivocation.ts';
import {
  TERM_ENTRY_DEFECTS,
  ORDINARY_ENTRY_DEFECTS,
  INVALID_ENTRY_REWRITES,
  rewriteSomeEntries,
} from './entry-defects.ts';

function planOf(
  me: Traitor,
  what: string,
  victims: readonly NodeId[],
  common: number,
): EquivocationPlan {
  const rewrite = rewriteSomeEntries(INVALID_ENTRY_REWRITES.get(what) as EntryRewrite);
  return singleForkEquivocation(me, victims, { what: `an entry with ${what}`, common, rewrite });
}

function drawMangle(me: Traitor): EquivocationPlan {
  const { random, coordinator } = me;
  const first = random.chance(1, 4);
  const what = random.pick(first ? TERM_ENTRY_DEFECTS : ORDINARY_ENTRY_DEFECTS);
  const everybody = random.chance(1, 2);
  const one = random.pick(coordinator.honest);
  const victims = coordinator.honest.filter(
    (peer) => everybody || peer === one || random.chance(1, 2),
  );
  return planOf(me, what, victims, first ? 0 : random.pick([1, 1, 2, 4, 10]));
}

/** Like the attack `mangle`, but sends all voters the same invalid entry, as early as possible. */
export function invalidEntryAttack(what: string): TangaroaAttackDescriptor['make'] {
  return (me) => new EquivocationAttack(me, () => planOf(me, what, me.coordinator.honest, 0));
}

const mangle: TangaroaAttackDescriptor = {
  name: 'mangle',
  tries:
    'signs entries with forged requests or wrong terms, times, votes or kinds, and continues above them (N2)',
  make: (me) => new EquivocationAttack(me, drawMangle),
};

export const INVALID_ENTRY_ATTACKS: readonly TangaroaAttackDescriptor[] = [mangle];
