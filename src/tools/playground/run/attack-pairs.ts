/** Pairs of simulator attacks, one for each protocol, that attempt the same thing. */
import type { AttackNameByProtocol } from './setup.ts';

export interface EquivalentAttackPair {
  readonly text: string;
  readonly attacks: AttackNameByProtocol;
}

export const EQUIVALENT_ATTACK_PAIRS: readonly EquivalentAttackPair[] = [
  {
    text: 'tells its followers different things',
    attacks: { raft: 'double-talk', tangaroa: 'equivocate' },
  },
  {
    text: 'wants elections all the time',
    attacks: { raft: 'vote-flood', tangaroa: 'want-terms' },
  },
  {
    text: 'overwrites what was committed',
    attacks: { raft: 'usurp', tangaroa: 'rewrite-history' },
  },
  {
    text: 'tells clients wrong answers',
    attacks: { raft: 'false-acknowledgement', tangaroa: 'wrong-results' },
  },
  {
    text: 'invents requests of clients',
    attacks: { raft: 'forged-forward', tangaroa: 'forged-forward' },
  },
  {
    text: 'claims to hold what it does not',
    attacks: { raft: 'yes-man', tangaroa: 'echo' },
  },
];
