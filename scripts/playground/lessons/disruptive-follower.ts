/**
 * The lesson about a follower that starts needless elections. It shows why a term in Tangaroa begins only when a quorum
 * asks for it.
 */
import { findLeaderView, type ClusterDiagramState } from '../run/scene.ts';
import {
  expectClientAnswer,
  FIRST_ELECTION_STEP,
  NODE_1,
  NODE_4,
  LESSON_SETUP,
  clientWriteAction,
} from './common.ts';
import { findRequestView, type Lesson } from './lesson.ts';

function highestHonestTerm({ nodes }: ClusterDiagramState): number {
  return Math.max(...nodes.filter(({ isLying }) => !isLying).map(({ term }) => term));
}

export const DISRUPTIVE_FOLLOWER_LESSON: Lesson = {
  name: 'disruptive-follower',
  title: 'A disruptive follower',
  setup: LESSON_SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    FIRST_ELECTION_STEP,
    {
      title: 'n4 wants elections',
      preferredCluster: 'raft',
      text: 'n4 is only a follower, but asks for a new election all the time. Raft protects itself from nodes that do so by mistake. But n4 claims that the leader has transferred leadership to it, and no Raft node can check this. Each time, all nodes enter the next term, and the leader has to step down.',
      actions: [
        { type: 'lie', node: NODE_4, attacks: { raft: 'vote-flood', tangaroa: 'want-terms' } },
      ],
      expectedEvents: [
        {
          text: 'Raft is in term 10 or later',
          isSeen: ({ raft }) => highestHonestTerm(raft) >= 10,
        },
      ],
    },
    {
      title: 'Three must agree',
      preferredCluster: 'tangaroa',
      text: 'In Tangaroa a term begins only when three of four nodes have signed a request for it, and n4 is only one. The others hear heartbeats, and their requests are served, so they do not ask for a new term.',
      actions: [clientWriteAction('Ana', 'x', '1')],
      expectedEvents: [
        expectClientAnswer('tangaroa', 'Ana', 'x=1', 'done', 'Tangaroa: Ana has her answer'),
        {
          text: 'Tangaroa is still in term 1, and n1 leads',
          isSeen: ({ tangaroa }) =>
            findRequestView(tangaroa, 'Ana', 'x=1')?.answer === 'done' &&
            highestHonestTerm(tangaroa) === 1 &&
            findLeaderView(tangaroa)?.id === NODE_1,
        },
      ],
    },
    {
      title: 'One follower stops Raft',
      preferredCluster: 'raft',
      text: 'All links work, and only one node is faulty. Still, no Raft leader stays long enough to commit anything. Ana waits.',
      expectedEvents: [
        {
          text: 'Raft is in term 40 or later',
          isSeen: ({ raft }) => highestHonestTerm(raft) >= 40,
        },
        {
          text: 'Raft: Ana still has no answer',
          isSeen: ({ raft }) =>
            highestHonestTerm(raft) >= 40 && findRequestView(raft, 'Ana', 'x=1')?.answer === null,
        },
      ],
    },
  ],
};
