/** Leaders that resign too early, or in favour of a term other than the next one (S1 `resigned`, S2). */
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';

const RESIGN_EVERY_MS = 150;

/** Picks a random term from two terms ahead up to 2^40. A resignation may only name the next term. */
function absurdTerm(me: Traitor, term: number): number {
  const { length } = me.coordinator.order;
  return me.random.pick([term + 2, term + length - 1, term + length, term + 1_000, 2 ** 40]);
}

/**
 * Sends resignations that ask for wrong terms. It does so for the traitor's own terms, other leaders' terms, and terms
 * that have not begun.
 */
function inflating(drawTraitors: (me: Traitor) => boolean): TangaroaAttackDescriptor['make'] {
  return (me) => {
    // In this variant the traitor orders nothing, and resigns in favour of a later term that a traitor would lead. If
    // nodes obeyed, only traitors would ever lead.
    const choosesTraitors = drawTraitors(me);
    return {
      onInput: (input) => {
        const starves = choosesTraitors && input.type === 'drained';
        return starves && me.status.role === 'leader' ? null : input;
      },
      onTick: throttle(RESIGN_EVERY_MS, () => {
        const term = me.random.pick([me.status.term, me.status.term, me.status.term + 1]);
        const wanted = choosesTraitors
          ? me.coordinator.nextTraitorTerm(term + 2)
          : absurdTerm(me, term);
        me.log(`resigns term ${term} for ${wanted}`);
        me.send('all', me.forge.resignation(me.id, term, wanted));
      }),
    };
  };
}

const inflate: TangaroaAttackDescriptor = {
  name: 'inflate',
  tries:
    'resigns in favour of absurd terms, repeatedly, in its own terms and others (S1, S2: a quorum opens a term)',
  make: inflating((me) => me.random.chance(1, 2)),
};

/** The variant of `inflate` that always names an absurdly high term, instead of aiming for another traitor's term. */
export const inflateTermsAttack: TangaroaAttackDescriptor['make'] = inflating(() => false);

/**
 * Resigns in each term whose designated leader is the traitor. Each such term is wasted, and increases the backoff of
 * S3.
 */
function quitting(drawWaitsMs: (me: Traitor) => number): TangaroaAttackDescriptor['make'] {
  return (me) => {
    let quitted = 0;
    const waitsMs = drawWaitsMs(me);
    let sinceMs = 0;
    let term = 0;
    return {
      onTick: () => {
        if (me.status.term !== term) {
          ({ term } = me.status);
          sinceMs = me.nowMs;
        }
        const mine = me.coordinator.candidateOf(term) === me.id;
        if (!mine || quitted === term || me.nowMs - sinceMs < waitsMs) return;
        quitted = term;
        me.log(`resigns term ${term} as ${me.status.role}`);
        me.send('all', me.forge.resignation(me.id, term, term + 1));
      },
    };
  };
}

const quit: TangaroaAttackDescriptor = {
  name: 'quit',
  tries: 'resigns as soon as it is elected, or before (S1, S3: others still get their terms)',
  make: quitting((me) => me.random.pick([0, 0, 100, 1_000])),
};

export const resignAtOnceAttack: TangaroaAttackDescriptor['make'] = quitting(() => 0);

export const RESIGNATION_ATTACKS: readonly TangaroaAttackDescriptor[] = [inflate, quit];
