/**
 * C5: the rules for reads, in the form of `rules.ts`. Reads need rules, because a query may be in flight while the
 * epoch changes. `explore-reads.ts` model-checks them, and the checker `specification` checks every read of the client
 * library.
 */
import { specFaultsTolerated, specQuorumSize, type SigningRule } from './rules.ts';

/** C5: a voter's reply to a read. */
export interface SpecReadReply {
  readonly voter: string;
  readonly epoch: number;
  /** The index of the last entry in the state that the voter read. */
  readonly applied: number;
  /** The index of the last entry that the voter has prepared. */
  readonly prepared: number;
}

/** A linearizable read that is answered from the voters' states, without going through the log. */
export interface SpecQuorumRead {
  /**
   * The index of a committed entry that the reader already knows to be recent enough for this read, or null if it knows
   * none.
   */
  readonly since: number | null;
  /** The replies whose prepared indexes give an upper bound for what was committed before the read began. */
  readonly heard: readonly SpecReadReply[];
  /** The replies that carry the result. */
  readonly counted: readonly SpecReadReply[];
  /** How many voters the epoch has. */
  readonly voters: number;
}

export interface SpecReadRule extends Pick<SigningRule, 'rule' | 'says'> {
  readonly allows: (read: SpecQuorumRead) => boolean;
}

export const QUORUM_READ_RULES: readonly SpecReadRule[] = [
  {
    rule: 'C5 (epoch)',
    says: 'A read counts only replies from a single epoch.',
    allows: ({ heard, counted }) =>
      new Set([...heard, ...counted].map(({ epoch }) => epoch)).size === 1,
  },
  {
    rule: 'C5 (voters)',
    says: 'More than f voters return the result.',
    allows: ({ counted, voters }) => votersIn(counted) > specFaultsTolerated(voters),
  },
  {
    rule: 'C5 (bound)',
    says: 'The result comes from states that include every entry that a quorum had prepared before the read.',
    allows: ({ since, heard, counted, voters }) => {
      const least = Math.min(...counted.map(({ applied }) => applied));
      if (since !== null) return least >= since;
      return votersIn(heard.filter(({ prepared }) => prepared <= least)) >= specQuorumSize(voters);
    },
  },
];

/** The rule for a voter's reply to a read. */
export const READ_REPLY_RULE: Pick<SigningRule, 'rule' | 'says'> & {
  /** `end` is the index of the entry that ends the epoch. */
  readonly allows: (answer: SpecReadReply, end: number) => boolean;
} = {
  rule: 'C5 (end)',
  says: "A voter's replies in an epoch come only from states before the end of that epoch.",
  allows: ({ applied }, end) => applied < end,
};

function votersIn(answers: readonly SpecReadReply[]): number {
  return new Set(answers.map(({ voter }) => voter)).size;
}
