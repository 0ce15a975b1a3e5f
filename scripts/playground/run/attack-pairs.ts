/** Pairs of simulator attacks, one for each protocol, that attempt the same thing. */
import type { AttackNameByProtocol } from './setup.ts';

export interface EquivalentAttackPair {
  readonly text: string;
  readonly attacks: AttackNameByProtocol;
}

export const EQUIVALENT_ATTACK_PAIRS: readonly EquivalentAttackPair[] = [
  {
    text: 'sends its followers conflicting entries',
    attacks: { raft: 'double-talk', tangaroa: 'equivocate' },
  },
  {
    text: 'keeps asking for elections',
    attacks: { raft: 'vote-flood', tangaroa: 'want-terms' },
  },
  {
    text: 'overwrites what was committed',
    attacks: { raft: 'usurp', tangaroa: 'rewrite-history' },
  },
  {
    text: 'gives clients wrong answers',
    attacks: { raft: 'false-acknowledgement', tangaroa: 'wrong-results' },
  },
  {
    text: 'forges client requests',
    attacks: { raft: 'forged-forward', tangaroa: 'forged-forward' },
  },
  {
    text: 'acknowledges entries that it lacks',
    attacks: { raft: 'yes-man', tangaroa: 'echo' },
  },
];

/** The attacks among these that do nothing to Raft while their node has another role. */
export const RAFT_ROLE_OF_ATTACK: Readonly<Record<string, 'leader' | 'follower'>> = {
  'double-talk': 'leader',
  usurp: 'follower',
  'forged-forward': 'follower',
  'yes-man': 'follower',
};
