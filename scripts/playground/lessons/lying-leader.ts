/** The lesson about a lying leader, which plain Raft does not tolerate. */
import { hasCommittedEntry, findLeaderView, haveHonestLogsDiverged } from '../run/scene.ts';
import {
  expectClientAnswer,
  NODE_1,
  NODE_2,
  NODE_3,
  RAFT_LEADER_ELECTED,
  clientReadAction,
  LESSON_SETUP,
  clientWriteAction,
} from './common.ts';
import { findNodeView, findRequestView, type Lesson } from './lesson.ts';

export const LYING_LEADER_LESSON: Lesson = {
  name: 'lying-leader',
  title: 'A leader lies to Raft',
  setup: LESSON_SETUP,
  protocols: ['raft'],
  steps: [
    {
      title: 'n1 leads',
      preferredCluster: 'raft',
      text: 'This is plain Raft again. It tolerates crashes as long as a majority of nodes runs. But it trusts every member, and a member may have been broken into, or have a bug or faulty memory.',
      expectedEvents: [RAFT_LEADER_ELECTED],
    },
    {
      title: 'One write, two values',
      preferredCluster: 'raft',
      text: 'Ana writes x=blue. From now on n1 lies: it sends n3 the value “fake”, and the others “blue”. Both entries have the same index and term, and Raft’s followers compare nothing else.',
      actions: [
        { type: 'lie', node: NODE_1, attacks: { raft: 'double-talk', tangaroa: 'equivocate' } },
        clientWriteAction('Ana', 'x', 'blue'),
      ],
      expectedEvents: [
        expectClientAnswer('raft', 'Ana', 'x=blue', 'done', 'Ana is told that x=blue is done'),
        {
          text: 'n3 has committed x=fake in its place',
          isSeen: ({ raft }) => hasCommittedEntry(findNodeView(raft, NODE_3), 'x=fake'),
        },
      ],
    },
    {
      title: 'Who is right?',
      preferredCluster: 'raft',
      text: 'Ana and Ben ask different nodes for x. Both nodes are honest, and answer with what they have.',
      actions: [clientReadAction('Ana', 'x', NODE_2), clientReadAction('Ben', 'x', NODE_3)],
      expectedEvents: [
        expectClientAnswer('raft', 'Ana', 'x?', 'blue', 'n2 tells Ana: blue'),
        expectClientAnswer('raft', 'Ben', 'x?', 'fake', 'n3 tells Ben: fake'),
      ],
    },
    {
      title: 'Nobody notices',
      preferredCluster: 'raft',
      text: 'The nodes now hold different data permanently. No node can tell, since each has a log that looks right. Even if an operator finds out one day, nothing proves which node lied, because no message was signed.',
      actions: [clientWriteAction('Ben', 'y', '2')],
      expectedEvents: [
        expectClientAnswer(
          'raft',
          'Ben',
          'y=2',
          'done',
          'The cluster goes on as if nothing had happened',
        ),
        {
          text: 'n1 still leads, and honest nodes hold different data',
          isSeen: ({ raft }) =>
            findLeaderView(raft)?.id === NODE_1 &&
            haveHonestLogsDiverged(raft) &&
            findRequestView(raft, 'Ben', 'y=2')?.answer === 'done',
        },
      ],
    },
  ],
};
