/** The lesson about a dead leader, which both protocols replace. */
import { hasCommitted, leaderIn } from '../run/scene.ts';
import { answered, BOTH_LED, N1, N2, read, SETUP, write } from './cast.ts';
import type { Lesson } from './lesson.ts';
import { nodeIn } from './lesson.ts';

export const DEAD_LEADER: Lesson = {
  name: 'dead-leader',
  title: 'A dead leader',
  setup: SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    BOTH_LED,
    {
      title: 'A write',
      look: 'tangaroa',
      text: 'Ana writes x=1, and both clusters tell her that it is done. From now on it must never be lost.',
      actions: [write('Ana', 'x', '1')],
      sights: [
        answered('raft', 'Ana', 'x=1', 'done', 'Raft: Ana has her answer'),
        answered('tangaroa', 'Ana', 'x=1', 'done', 'Tangaroa: Ana has her answer'),
      ],
    },
    {
      title: 'n1 loses power',
      look: 'tangaroa',
      text: 'n1 stops in both clusters. The followers get no more heartbeats, and the rings around them run out. In Raft, the first follower whose timeout ends asks for votes. In Tangaroa, each follower signs that it wants another term. The term begins only when three nodes have done so.',
      actions: [{ type: 'kill', node: N1 }],
      sights: [
        {
          text: 'Raft: a follower asks for votes',
          isSeen: ({ raft }) => raft.nodes.some(({ role }) => role === 'candidate'),
        },
        {
          text: 'Tangaroa: three nodes want term 2, and so it begins',
          isSeen: ({ tangaroa }) =>
            tangaroa.nodes.filter(({ term, isUp }) => isUp && term === 2).length === 3,
        },
      ],
    },
    {
      title: 'The next leader',
      look: 'tangaroa',
      text: 'Three of four nodes are enough in both protocols. Tangaroa’s next candidate is n2, since it follows n1 in the order.',
      sights: [
        {
          text: 'Raft: another node leads',
          isSeen: ({ raft }) => ![N1, undefined].includes(leaderIn(raft)?.id),
        },
        { text: 'Tangaroa: n2 leads', isSeen: ({ tangaroa }) => leaderIn(tangaroa)?.id === N2 },
      ],
    },
    {
      title: 'Nothing is lost',
      look: 'tangaroa',
      text: 'Ben asks for x. Then n1 gets its power back, and catches up with what it missed.',
      actions: [read('Ben', 'x'), { type: 'restart', node: N1 }],
      sights: [
        answered('raft', 'Ben', 'x?', '1', 'Raft: Ben reads 1'),
        answered('tangaroa', 'Ben', 'x?', '1', 'Tangaroa: Ben reads 1'),
        {
          text: 'n1 has caught up in both clusters',
          isSeen: (scenes) =>
            [scenes.raft, scenes.tangaroa].every((scene) => hasCommitted(nodeIn(scene, N1), 'x?')),
        },
      ],
    },
  ],
};
