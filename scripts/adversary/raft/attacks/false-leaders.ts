/** Traitors that lead with a made-up log, and send their followers different entries, or replace earlier ones. */
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { LogIndex, NodeId, Term } from '../../../../src/consensus/model/ids.ts';
import type { RaftEntryId } from '../../../../src/consensus/raft/log.ts';
import { RatePacer } from '../../pace.ts';
import type { RaftTraitor } from '../traitor.ts';
import { RaftFraudulentElection, sendEntriesAsCommitted } from './fraudulent-election.ts';
import { attackAsRaftFollower, type RaftAttack } from './leadership.ts';

type Make = (me: RaftTraitor) => RaftAttack;

const TAKEOVERS_PER_SECOND = 1;

interface FalseLeader {
  readonly me: RaftTraitor;
  /** Creates an entry that differs from all others. */
  readonly makeEntry: () => Entry;
  readonly sendEntry: (victim: NodeId, entry: Entry) => void;
}

/**
 * Repeatedly wins an election by lying about its log. After each win, `lead` sends entries that follow the index
 * `below` entries under the last known commit index.
 */
function repeatedTakeovers(below: number, lead: (leader: FalseLeader) => void): Make {
  return attackAsRaftFollower((me) => {
    const pace = new RatePacer(TAKEOVERS_PER_SECOND);
    const election = new RaftFraudulentElection(me, (term) => {
      const previous = me.overheard.entryIdAt(
        (me.overheard.commitSentTo(me.id) - below) as LogIndex,
      );
      if (previous !== null) lead(falseLeader(me, term, previous));
    });
    return {
      onTick: () => {
        if (me.overheard.leader !== null && pace.due(me.nowMs) > 0) election.begin(me.peers);
      },
      onReceive: (message, from) => election.onReceive(message, from),
    };
  });
}

function falseLeader(me: RaftTraitor, term: Term, previous: RaftEntryId): FalseLeader {
  return {
    me,
    makeEntry: () => me.entry(previous, term, [me.anyRequest()]),
    sendEntry: (victim, entry) => {
      me.log(
        `sends ${victim} a forged entry ${entry.header.index}, and claims that it is committed`,
      );
      sendEntriesAsCommitted(me, victim, term, previous, [entry]);
    },
  };
}

/** Each follower gets a different entry at the same index. */
export const raftEquivocateAttack: Make = repeatedTakeovers(0, ({ me, makeEntry, sendEntry }) => {
  for (const victim of me.peers) sendEntry(victim, makeEntry());
});

/** All followers but one get the same entry. */
export const raftDeceiveOneFollowerAttack: Make = repeatedTakeovers(
  0,
  ({ me, makeEntry, sendEntry }) => {
    const alone = me.random.pick(me.peers);
    const [shared, own] = [makeEntry(), makeEntry()];
    for (const victim of me.peers) sendEntry(victim, victim === alone ? own : shared);
  },
);

/** Sends an entry to a single follower, and claims that it is committed. */
export const raftCommitEarlyAttack: Make = repeatedTakeovers(0, ({ me, makeEntry, sendEntry }) =>
  sendEntry(me.random.pick(me.peers), makeEntry()),
);

/** All followers get another entry in place of the last committed one. */
export const raftRewriteHistoryAttack: Make = repeatedTakeovers(
  1,
  ({ me, makeEntry, sendEntry }) => {
    const entry = makeEntry();
    for (const victim of me.peers) sendEntry(victim, entry);
  },
);
