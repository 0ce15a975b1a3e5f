/**
 * Chooses the configuration changes that end a run, so that no change of voters remains in progress and every member's
 * current key is listed.
 */
import { joiningMembers, nextVotingKey } from '../../../../src/consensus/model/change.ts';
import {
  memberOf,
  type Configuration,
  type Member,
} from '../../../../src/consensus/model/configuration.ts';
import {
  changeEpochFirstLeader,
  type ConfigurationChanger,
  type ConfigurationChangeDeps,
} from './next-change.ts';
import { readmitNodesWithLostDisks, cancelVoterChange, hasLostDisk } from './next-node-change.ts';

/** G7: if a change of voters takes longer than this, the administrator changes which voter leads first. */
const READY_MS_MAX = 15_000;

export interface FinalReconfigurationState {
  /** How long the present epoch has lasted. */
  readonly sinceMs: number;
  /** The change to submit last, or null once it is in force. */
  readonly last: ConfigurationChanger | null;
}

/**
 * Returns the next change that is needed to finish the run, `wait` while a change of voters is in progress, or `done`.
 */
export function nextFinalReconfiguration(
  present: Configuration,
  { sinceMs, last }: FinalReconfigurationState,
  { candidates }: Pick<ConfigurationChangeDeps, 'candidates'>,
): ConfigurationChanger | 'wait' | 'done' {
  if (present.target !== null) {
    // A joining node can become ready only if it is honest and holds the key with which it is to vote.
    const canBecomeReady = joiningMembers(present).every((id) => {
      const joins = candidates.find((candidate) => candidate.id === id);
      const key = nextVotingKey(memberOf(present, id) as Member);
      return joins?.isHonest === true && joins.keys.pairOf(key) !== null;
    });
    if (!canBecomeReady) return cancelVoterChange;
    return sinceMs < READY_MS_MAX ? 'wait' : changeEpochFirstLeader;
  }
  if (candidates.some((candidate) => hasLostDisk(present, candidate)))
    return readmitNodesWithLostDisks;
  return last ?? 'done';
}
