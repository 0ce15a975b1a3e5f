/**
 * G10: the rules for replacing a convicted voter, in the form of `rules.ts`. `VoterReplacementChecker` checks every
 * committed replacement against them.
 */
import { specFaultsTolerated, type SigningRule } from './rules.ts';

export interface SpecVoterReplacement {
  /** The node against which there is evidence. */
  readonly convicted: string;
  /** Whether that node has contradicted itself. */
  readonly isTraitor: boolean;
  readonly before: Lists;
  readonly after: Lists;
}

type Lists = Readonly<Record<'voters' | 'standbys' | 'suspended', readonly string[]>>;

interface ExchangeRule extends Pick<SigningRule, 'rule' | 'says'> {
  readonly allows: (exchange: SpecVoterReplacement) => boolean;
}

export const VOTER_REPLACEMENT_RULES: readonly ExchangeRule[] = [
  {
    rule: 'G10 (evidence)',
    says: 'Only a node that has contradicted itself loses its vote.',
    allows: ({ isTraitor }) => isTraitor,
  },
  {
    rule: 'G10 (standby)',
    says: 'A standby takes the place of the convicted voter, and all others keep their votes.',
    allows: ({ convicted, before, after }) => {
      const gone = before.voters.filter((id) => !after.voters.includes(id));
      const fresh = after.voters.filter((id) => !before.voters.includes(id));
      const isOne = gone.length === 1 && fresh.length === 1;
      return isOne && gone[0] === convicted && before.standbys.includes(fresh[0] as string);
    },
  },
  {
    rule: 'G10 (suspended)',
    says: 'A convicted node is suspended, and is not a standby.',
    allows: ({ convicted, after }) =>
      after.suspended.includes(convicted) && !after.standbys.includes(convicted),
  },
  {
    rule: 'G10 (limit)',
    says: 'At most f nodes are suspended.',
    allows: ({ after }) => after.suspended.length <= specFaultsTolerated(after.voters.length),
  },
];
