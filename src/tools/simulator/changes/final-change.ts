/**
 * The last changes of a run. Afterwards no change of voters is in progress, and the configuration lists every member's
 * current key.
 */
import { joiningMembers, keyAfterChange } from '../../../consensus/model/change.ts';
import { memberOf } from '../../../consensus/model/configuration.ts';
import type { Configuration, Member } from '../../../consensus/model/configuration.ts';
import type { ConfigurationChanger, ConfigurationChangeDeps } from './next-change.ts';
import { readmitNodesWithLostDisks, cancelVoterChange, hasLostDisk } from './next-node-change.ts';

/** G7: if a change of voters takes longer than this, the administrator names another first leader. */
const READY_MS_MAX = 15_000;

export interface FinalChangeProgress {
  /** How long the present epoch has lasted. */
  readonly sinceMs: number;
  /** The last change; null once it is in force. */
  readonly last: ConfigurationChanger | null;
}

const changeFirstLeader: ConfigurationChanger = ({ voters }, { random }) => ({
  first: random.pick(voters),
});

/** Returns the next change that is needed to finish the run, or whether to wait. */
export function nextFinalChange(
  present: Configuration,
  { sinceMs, last }: FinalChangeProgress,
  { candidates }: Pick<ConfigurationChangeDeps, 'candidates'>,
): ConfigurationChanger | 'wait' | 'done' {
  if (present.target !== null) {
    // Only an honest node with the key that will vote can become ready.
    const canBecomeReady = joiningMembers(present).every((id) => {
      const joins = candidates.find((candidate) => candidate.id === id);
      const key = keyAfterChange(memberOf(present, id) as Member);
      return joins?.isHonest === true && joins.keys.pairOf(key) !== null;
    });
    if (!canBecomeReady) return cancelVoterChange;
    return sinceMs < READY_MS_MAX ? 'wait' : changeFirstLeader;
  }
  if (candidates.some((candidate) => hasLostDisk(present, candidate)))
    return readmitNodesWithLostDisks;
  return last ?? 'done';
}
