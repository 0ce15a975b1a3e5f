/**
 * Traitors that cause endless elections. Plain Raft accepts terms, vote requests and leadership transfers from any
 * node.
 */
import { limits } from '../../../../src/base/limits.ts';
import type { LogIndex, Term } from '../../../../src/consensus/model/ids.ts';
import { RatePacer } from '../../pace.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../traitor.ts';

const CANDIDACIES_PER_SECOND = 50;
const TRANSFERS_PER_SECOND = 10;
const FAR_PER_SECOND = 2;

function askForVotes(me: RaftTraitor, term: number): void {
  const last = { index: 0 as LogIndex, term: 0 as Term };
  me.log(`asks for votes in term ${term}`);
  me.send('all', {
    kind: 'request-vote',
    term: term as Term,
    isPreVote: false,
    isTransfer: true,
    last,
  });
}

/**
 * Forces endless elections by marking each vote request as a leadership transfer, which bypasses Raft's Pre-Vote and
 * CheckQuorum.
 */
const voteFlood: RaftAttackDescriptor = {
  name: 'vote-flood',
  tries:
    'asks for votes in one term after another, as in a leadership transfer, so that no node refuses (Raft thesis 4.2.3)',
  make: (me) => {
    const pace = new RatePacer(CANDIDACIES_PER_SECOND);
    return {
      onTick: () => {
        for (let due = pace.due(me.nowMs); due > 0; due--) askForVotes(me, me.overheard.term + due);
      },
    };
  },
};

const incite: RaftAttackDescriptor = {
  name: 'suspect-flood',
  tries:
    'tells the others to campaign, as a leader does when it hands over, many times a second (Raft thesis 3.10)',
  make: (me) => {
    const pace = new RatePacer(TRANSFERS_PER_SECOND);
    return {
      onTick: () => {
        if (pace.due(me.nowMs) === 0) return;
        const { term } = me.overheard;
        me.log(`tells everybody to campaign after term ${term}`);
        me.send('all', { kind: 'transfer-leadership', term });
      },
    };
  },
};

const farTerms: RaftAttackDescriptor = {
  name: 'absurd-terms',
  tries:
    'uses the highest term that a frame can contain, so that no leader can open a higher one (Raft 5.1)',
  make: (me) => {
    const pace = new RatePacer(FAR_PER_SECOND);
    return {
      onTick: () => {
        if (pace.due(me.nowMs) > 0) askForVotes(me, limits.termMax);
      },
    };
  },
};

export const RAFT_FLOOD_ATTACKS: readonly RaftAttackDescriptor[] = [voteFlood, incite, farTerms];
