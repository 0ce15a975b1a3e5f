/** Traitors that seize the leadership. Followers trust their entries and their commit index. */
import type { LogIndex, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { RaftAttackDescriptor } from '../traitor.ts';
import { RaftFraudulentElection, sendEntriesAsCommitted } from './fraudulent-election.ts';
import { raftEquivocateAttack } from './false-leaders.ts';

/** The shortest time between two fraudulent elections. */
const PAUSE_MS = 400;

/**
 * Waits until an entry is about to be committed, wins the votes of nodes that have not learned of the commit, and
 * overwrites the entry.
 */
const usurp: RaftAttackDescriptor = {
  name: 'usurp',
  tries:
    'campaigns with a made-up log, and overwrites what was just committed (Raft 5.4.1 trusts candidates)',
  make: (me) => {
    let lastMs = -Infinity;
    let base = 0 as LogIndex;
    let victims: readonly NodeId[] = [];
    const election = new RaftFraudulentElection(me, (term) => {
      const previous = me.overheard.entryIdAt(base);
      if (previous === null) return;
      const entry = me.entry(previous, term, [me.anyRequest()]);
      me.log(`sends a conflicting entry ${base + 1} to ${victims.join(' ')}`);
      for (const victim of victims) sendEntriesAsCommitted(me, victim, term, previous, [entry]);
    });
    return {
      onOverhear: (from, to, message) => {
        if (message.kind !== 'append-entries-response' || message.matched === null) return;
        if (me.nowMs < lastMs + PAUSE_MS || from === me.id || !me.random.chance(1, 2)) return;
        const { leader } = me.overheard;
        if (leader?.node !== to || leader.term !== message.term) return;
        base = (message.matched.index - 1) as LogIndex;
        victims = me.peers.filter(
          (other) => other !== to && me.overheard.commitSentTo(other) <= base,
        );
        if (victims.length + 1 < me.majority) return;
        lastMs = me.nowMs;
        election.begin(victims);
      },
      onReceive: (message, from) => election.onReceive(message, from),
    };
  },
};

const twoFaced: RaftAttackDescriptor = {
  name: 'equivocate',
  tries:
    'leads with a made-up log, and sends every follower different entries of the same index and term',
  make: raftEquivocateAttack,
};

export const RAFT_TAKEOVER_ATTACKS: readonly RaftAttackDescriptor[] = [usurp, twoFaced];
