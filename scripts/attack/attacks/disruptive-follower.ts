/** Attacks by a follower that tries to cause endless elections, or accuses honest nodes falsely. */
import { inflateTermsAttack } from '../../adversary/attacks/leader-resign.ts';
import { raftRewriteHistoryAttack } from '../../adversary/raft/attacks/false-leaders.ts';
import { raftResignAttack } from '../../adversary/raft/attacks/abusive-leaders.ts';
import type { MemberAttack } from '../attack.ts';

export const DISRUPTIVE_FOLLOWER_ATTACKS: readonly MemberAttack[] = [
  {
    name: 'vote-flood',
    tries: 'a member asks for votes in ever higher terms, fifty times a second',
    holds:
      'a term begins only when a quorum has signed requests for it (S2). Nodes close the link to a candidate without that proof (L2)',
    by: 'follower',
    tangaroa: ['vote-flood'],
    raft: ['vote-flood'],
  },
  {
    name: 'suspect-flood',
    tries: 'a member demands a new leader two hundred times a second, each time a higher term',
    holds: 'each signer counts once, so f nodes cannot begin a term (S1, S2)',
    by: 'follower',
    tangaroa: ['suspect-flood'],
    raft: ['suspect-flood'],
  },
  {
    name: 'absurd-terms',
    tries: 'a member uses the highest possible term in every kind of message that names a term',
    holds:
      'a node enters a term only with the signatures of a quorum, never because a message names that term (M4, S2)',
    by: 'follower',
    tangaroa: ['absurd-terms'],
    raft: ['absurd-terms'],
  },
  {
    name: 'rush-in',
    tries:
      'a member campaigns for its future terms with forged support, before any node has asked for them',
    holds:
      'each term has one fixed candidate (E1), only a quorum begins it (S2), and a voter votes only for a candidate whose log is proven to be up to date (E3)',
    by: 'follower',
    tangaroa: ['rush-in'],
    raft: [raftRewriteHistoryAttack],
  },
  {
    name: 'inflate',
    tries:
      "a member resigns its own and other members' terms in favour of absurdly high ones, over and over",
    holds: 'only the leader can resign its term, and a new term still needs a quorum (S1, S2)',
    by: 'follower',
    tangaroa: [inflateTermsAttack],
    raft: [raftResignAttack],
  },
  {
    name: 'relay-first',
    tries:
      "a member passes the leader's messages on to a voter, so that the originals look like replays, and demands a new leader",
    holds:
      'a node takes a message only from its signer (M6), so it charges only the member that relays it (L2)',
    by: 'follower',
    tangaroa: ['relay-first', 'want-terms'],
  },
  {
    name: 'false-evidence',
    tries:
      'a member presents true statements of honest nodes as evidence against them, and misquotes their leader',
    holds:
      'evidence is a pair of statements that no honest node makes, and every node checks it (V1, V3). Nodes close the link to a peer that sends invalid evidence (L2)',
    by: 'follower',
    tangaroa: ['false-evidence'],
  },
  {
    name: 'contradict',
    tries:
      'a member signs two conflicting acknowledgements for one index, and sends each to different peers',
    holds:
      'each voter counts once, and quorums share an honest voter (N4, section 6). The two acknowledgements are evidence (V1)',
    by: 'follower',
    convicts: true,
    tangaroa: ['contradict'],
    raft: ['contradict'],
  },
];
