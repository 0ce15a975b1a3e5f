/**
 * The last changes of a run. Afterwards no change of voters is in progress, and the configuration lists every member's
 * current key.
 */
import { joining, keyIn } from '../../../consensus/model/change.ts';
import { memberOf } from '../../../consensus/model/configuration.ts';
import type { Configuration, Member } from '../../../consensus/model/configuration.ts';
import type { NextChange, Means } from './next-change.ts';
import { bringBack, cancel, isLost } from './next-node-change.ts';

/** G7: if a change of voters takes longer than this, the administrator names another first leader. */
const READY_MS_MAX = 15_000;

export interface ChangeProgress {
  /** How long the present epoch has lasted. */
  readonly sinceMs: number;
  /** The last change; null once it is in force. */
  readonly last: NextChange | null;
}

const leadAnother: NextChange = ({ voters }, { random }) => ({ first: random.pick(voters) });

/** Returns the next change that is needed to finish the run, or whether to wait. */
export function finalChange(
  present: Configuration,
  { sinceMs, last }: ChangeProgress,
  { candidates }: Pick<Means, 'candidates'>,
): NextChange | 'wait' | 'done' {
  if (present.target !== null) {
    // Only an honest node with the key that will vote can become ready.
    const isHopeful = joining(present).every((id) => {
      const joins = candidates.find((candidate) => candidate.id === id);
      const key = keyIn(memberOf(present, id) as Member);
      return joins?.isHonest === true && joins.keys.pairOf(key) !== null;
    });
    if (!isHopeful) return cancel;
    return sinceMs < READY_MS_MAX ? 'wait' : leadAnother;
  }
  if (candidates.some((candidate) => isLost(present, candidate))) return bringBack;
  return last ?? 'done';
}
