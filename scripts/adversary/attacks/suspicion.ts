/** Attacks on the counting of Suspects: the traitor asks for absurd terms, and joins every suspicion. */
import { limits } from '../../../src/base/limits.ts';
import { SUSPECT_REASONS, type SuspectReason } from '../../../src/consensus/model/statement.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';

const WANT_EVERY_MS = 75;

/** Picks a random term that is too far ahead. Terms never decrease, so a node that entered it could not return. */
function absurdTerm(me: Traitor): number {
  const { term } = me.status;
  return me.random.pick([term + 2, term + 5, term + 64, 1_000_000, 2 ** 40, limits.termMax]);
}

/** Keeps asking for the next term, with random reasons, and sometimes for an absurd term. */
const wantTerms: TangaroaAttackDescriptor = {
  name: 'want-terms',
  tries:
    'asks for term after term for every reason, joins every request for a new leader, and demands absurd terms (S1, S2)',
  make: (me) => {
    const absurd = me.random.chance(1, 2);
    let wanted = 0;
    const sendSuspect = (term: number, reason: SuspectReason): void => {
      me.log(`asks for term ${term}: ${reason}`);
      me.send('all', me.forge.suspect(me.id, term, reason));
    };
    return {
      // Drop the core's Suspects, so that only those of the attack are sent.
      onSend: (message) => (message.kind === 'suspect' ? [] : [message]),
      onOverhear: (_, __, message) => {
        if (message.kind !== 'suspect' || me.coordinator.isTraitor(message.signed.signer)) return;
        const term = message.signed.statement.wanted;
        if (term <= wanted) return;
        wanted = term;
        sendSuspect(term, 'joined');
      },
      onTick: throttle(WANT_EVERY_MS, () => {
        const { term } = me.status;
        const reason = me.random.pick(SUSPECT_REASONS);
        sendSuspect(absurd && me.random.chance(1, 8) ? absurdTerm(me) : term + 1, reason);
      }),
    };
  },
};

export const SUSPICION_ATTACKS: readonly TangaroaAttackDescriptor[] = [wantTerms];
