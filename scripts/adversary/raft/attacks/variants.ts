/** The lab's further attacks on plain Raft. The simulator plays them only by name. */
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../traitor.ts';
import * as abusiveLeaders from './abusive-leaders.ts';
import { RAFT_FALSE_CHANGE_ATTACKS } from './false-changes.ts';
import * as falseLeaders from './false-leaders.ts';
import { impersonateRaftLeader, replayRaftMessages } from './impersonation.ts';

const anyClient = (me: RaftTraitor): ClientId => me.random.pick(me.clients);

export const RAFT_ATTACK_VARIANTS: readonly RaftAttackDescriptor[] = [
  {
    name: 'equivocate-one',
    tries: 'shows one follower a different log than the others',
    make: falseLeaders.raftDeceiveOneFollowerAttack,
  },
  {
    name: 'rewrite-history',
    tries: 'seizes the leadership, and replaces committed entries',
    make: falseLeaders.raftRewriteHistoryAttack,
  },
  {
    name: 'rush-in',
    tries: 'the same as rewrite-history, since a candidate needs no support',
    make: falseLeaders.raftRewriteHistoryAttack,
  },
  {
    name: 'commit-early',
    tries: 'calls entries committed that no majority has',
    make: falseLeaders.raftCommitEarlyAttack,
  },
  {
    name: 'forge-requests',
    tries: 'orders writes that their client never made',
    make: abusiveLeaders.raftForgeRequestsAttack(anyClient, 'forged'),
  },
  {
    name: 'alter-requests',
    tries: 'changes the values that clients write',
    make: abusiveLeaders.raftAlterRequestsAttack,
  },
  {
    name: 'wrong-results',
    tries: 'sends clients wrong results',
    make: abusiveLeaders.raftWrongResultsAttack,
  },
  {
    name: 'withhold',
    tries: 'leads, and sends one follower nothing',
    make: abusiveLeaders.raftIgnoreFollowerAttack,
  },
  {
    name: 'censor',
    tries: "never orders one client's requests",
    make: abusiveLeaders.raftCensorAttack(anyClient),
  },
  {
    name: 'stall',
    tries: 'delays requests by nine tenths of the request timeout',
    make: abusiveLeaders.raftDelayRequestsAttack(900),
  },
  {
    name: 'idle',
    tries: 'leads, and orders nothing',
    make: abusiveLeaders.raftDelayRequestsAttack(0),
  },
  {
    name: 'quit',
    tries: 'seizes the leadership and resigns, again and again',
    make: abusiveLeaders.raftResignAttack,
  },
  {
    name: 'inflate',
    tries: 'the same as quit, which raises the term each time',
    make: abusiveLeaders.raftResignAttack,
  },
  {
    name: 'replayed-frames',
    tries: 'relays the messages of other nodes as its own',
    make: replayRaftMessages,
  },
  {
    name: 'false-leader',
    tries: "sends entries in another leader's term",
    make: impersonateRaftLeader,
  },
  ...RAFT_FALSE_CHANGE_ATTACKS,
];
