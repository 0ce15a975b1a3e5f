/** The lesson about a dead leader, which both protocols replace. */
import { hasCommittedEntry, findLeaderView } from '../run/scene.ts';
import {
  expectClientAnswer,
  FIRST_ELECTION_STEP,
  NODE_1,
  NODE_2,
  clientReadAction,
  LESSON_SETUP,
  clientWriteAction,
} from './common.ts';
import { findNodeView, type Lesson } from './lesson.ts';

export const DEAD_LEADER_LESSON: Lesson = {
  name: 'dead-leader',
  title: 'A dead leader',
  setup: LESSON_SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    FIRST_ELECTION_STEP,
    {
      title: 'A write',
      preferredCluster: 'tangaroa',
      text: 'Ana writes x=1, and both clusters tell her that it is done. From now on it must never be lost.',
      actions: [clientWriteAction('Ana', 'x', '1')],
      expectedEvents: [
        expectClientAnswer('raft', 'Ana', 'x=1', 'done', 'Raft: Ana has her answer'),
        expectClientAnswer('tangaroa', 'Ana', 'x=1', 'done', 'Tangaroa: Ana has her answer'),
      ],
    },
    {
      title: 'n1 loses power',
      preferredCluster: 'tangaroa',
      text: 'n1 stops in both clusters. The followers get no more heartbeats, and the rings around them run out. In Raft, the first follower whose timeout ends asks for votes. In Tangaroa, each follower signs a request for a new term. The term begins only when three nodes have done so.',
      actions: [{ type: 'kill', node: NODE_1 }],
      expectedEvents: [
        {
          text: 'Raft: a follower asks for votes',
          isSeen: ({ raft }) => raft.nodes.some(({ role }) => role === 'candidate'),
        },
        {
          text: 'Tangaroa: three nodes ask for term 2, and so it begins',
          isSeen: ({ tangaroa }) =>
            tangaroa.nodes.filter(({ term, isUp }) => isUp && term === 2).length === 3,
        },
      ],
    },
    {
      title: 'The next leader',
      preferredCluster: 'tangaroa',
      text: 'Three of four nodes are enough in both protocols. Tangaroa’s next candidate is n2, since it follows n1 in the order.',
      expectedEvents: [
        {
          text: 'Raft: another node leads',
          isSeen: ({ raft }) => ![NODE_1, undefined].includes(findLeaderView(raft)?.id),
        },
        {
          text: 'Tangaroa: n2 leads',
          isSeen: ({ tangaroa }) => findLeaderView(tangaroa)?.id === NODE_2,
        },
      ],
    },
    {
      title: 'Nothing is lost',
      preferredCluster: 'tangaroa',
      text: 'Ben asks for x. Then n1 gets its power back, and catches up with what it missed.',
      actions: [clientReadAction('Ben', 'x'), { type: 'restart', node: NODE_1 }],
      expectedEvents: [
        expectClientAnswer('raft', 'Ben', 'x?', '1', 'Raft: Ben reads 1'),
        expectClientAnswer('tangaroa', 'Ben', 'x?', '1', 'Tangaroa: Ben reads 1'),
        {
          text: 'n1 has caught up in both clusters',
          isSeen: (scenes) =>
            [scenes.raft, scenes.tangaroa].every((scene) =>
              hasCommittedEntry(findNodeView(scene, NODE_1), 'x?'),
            ),
        },
      ],
    },
  ],
};
