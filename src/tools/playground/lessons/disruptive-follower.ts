/**
 * The lesson about a follower that starts needless elections. It shows why a term in Tangaroa begins only when a quorum
 * asks for it.
 */
import { leaderIn } from '../run/scene.ts';
import type { Scene } from '../run/scene.ts';
import { answered, BOTH_LED, N1, N4, SETUP, write } from './cast.ts';
import type { Lesson } from './lesson.ts';
import { requestIn } from './lesson.ts';

function termOf({ nodes }: Scene): number {
  return Math.max(...nodes.filter(({ isLying }) => !isLying).map(({ term }) => term));
}

export const DISRUPTIVE_FOLLOWER: Lesson = {
  name: 'disruptive-follower',
  title: 'A disruptive follower',
  setup: SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    BOTH_LED,
    {
      title: 'n4 wants elections',
      look: 'raft',
      text: 'n4 is only a follower, but asks for a new election all the time. Raft protects itself from nodes that do so by mistake. But n4 claims that the leader has handed over its office, and no Raft node can check this. Each time, all nodes enter the next term, and the leader has to go.',
      actions: [{ type: 'lie', node: N4, attacks: { raft: 'vote-flood', tangaroa: 'want-terms' } }],
      sights: [{ text: 'Raft is in term 10 or later', isSeen: ({ raft }) => termOf(raft) >= 10 }],
    },
    {
      title: 'Three must agree',
      look: 'tangaroa',
      text: 'In Tangaroa a term begins only when three of four nodes have signed that they want it, and n4 is only one. The others hear heartbeats, and their requests are served, so they do not ask for a new term.',
      actions: [write('Ana', 'x', '1')],
      sights: [
        answered('tangaroa', 'Ana', 'x=1', 'done', 'Tangaroa: Ana has her answer'),
        {
          text: 'Tangaroa is still in term 1, and n1 leads',
          isSeen: ({ tangaroa }) =>
            requestIn(tangaroa, 'Ana', 'x=1')?.answer === 'done' &&
            termOf(tangaroa) === 1 &&
            leaderIn(tangaroa)?.id === N1,
        },
      ],
    },
    {
      title: 'One follower stops Raft',
      look: 'raft',
      text: 'All links work, and only one node is faulty. Still, no Raft leader stays long enough to commit anything. Ana waits.',
      sights: [
        { text: 'Raft is in term 40 or later', isSeen: ({ raft }) => termOf(raft) >= 40 },
        {
          text: 'Raft: Ana still has no answer',
          isSeen: ({ raft }) =>
            termOf(raft) >= 40 && requestIn(raft, 'Ana', 'x=1')?.answer === null,
        },
      ],
    },
  ],
};
