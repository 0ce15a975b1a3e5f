/** A leader that signs invalid entries (N2, S1 `rogue`), and continues after them. */
import type { NodeId } from '../../../../consensus/model/ids.ts';
import type { AttackKind } from '../attack.ts';
import type { Traitor } from '../traitor.ts';
import type { Rewrite } from './leader-chain.ts';
import { Equivocation, forking, type Plan } from './leader-equivocation.ts';
import { FIRST_ENTRY, LATER_ENTRIES, MANGLES, nowAndThen } from './leader-mangled-entries.ts';

function planOf(me: Traitor, what: string, told: readonly NodeId[], common: number): Plan {
  const rewrite = nowAndThen(MANGLES.get(what) as Rewrite);
  return forking(me, told, { what: `an entry with ${what}`, common, rewrite });
}

function drawMangle(me: Traitor): Plan {
  const { random, coordinator } = me;
  const first = random.chance(1, 4);
  const what = random.pick(first ? FIRST_ENTRY : LATER_ENTRIES);
  const everybody = random.chance(1, 2);
  const one = random.pick(coordinator.honest);
  const told = coordinator.honest.filter(
    (peer) => everybody || peer === one || random.chance(1, 2),
  );
  return planOf(me, what, told, first ? 0 : random.pick([1, 1, 2, 4, 10]));
}

/** Like the attack `mangle`, but sends all voters the same invalid entry, as early as possible. */
export function mangling(what: string): AttackKind['make'] {
  return (me) => new Equivocation(me, () => planOf(me, what, me.coordinator.honest, 0));
}

const mangle: AttackKind = {
  name: 'mangle',
  tries:
    'signs entries with forged requests or wrong terms, times, bundles or kinds, and continues above them (N2)',
  make: (me) => new Equivocation(me, drawMangle),
};

export const LEADER_MANGLE: readonly AttackKind[] = [mangle];
