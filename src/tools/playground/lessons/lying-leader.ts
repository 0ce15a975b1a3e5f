/** The lesson about a lying leader, which plain Raft does not tolerate. */
import { hasCommitted, leaderIn, splitsIn } from '../run/scene.ts';
import { answered, N1, N2, N3, RAFT_LED, read, SETUP, write } from './cast.ts';
import type { Lesson } from './lesson.ts';
import { nodeIn, requestIn } from './lesson.ts';

export const LYING_LEADER: Lesson = {
  name: 'lying-leader',
  title: 'A leader lies to Raft',
  setup: SETUP,
  protocols: ['raft'],
  steps: [
    {
      title: 'n1 leads',
      look: 'raft',
      text: 'This is plain Raft again. It tolerates crashes as long as a majority of nodes runs. But it trusts every member, and a member may have been broken into, or have a bug or faulty memory.',
      sights: [RAFT_LED],
    },
    {
      title: 'One write, two values',
      look: 'raft',
      text: 'Ana writes x=blue. From now on n1 lies: it sends n3 the value “fake”, and the others “blue”. Both entries have the same index and term, and Raft’s followers compare nothing else.',
      actions: [
        { type: 'lie', node: N1, attacks: { raft: 'double-talk', tangaroa: 'equivocate' } },
        write('Ana', 'x', 'blue'),
      ],
      sights: [
        answered('raft', 'Ana', 'x=blue', 'done', 'Ana is told that x=blue is done'),
        {
          text: 'n3 has committed x=fake in its place',
          isSeen: ({ raft }) => hasCommitted(nodeIn(raft, N3), 'x=fake'),
        },
      ],
    },
    {
      title: 'Who is right?',
      look: 'raft',
      text: 'Ana and Ben ask different nodes for x. Both nodes are honest, and answer with what they have.',
      actions: [read('Ana', 'x', N2), read('Ben', 'x', N3)],
      sights: [
        answered('raft', 'Ana', 'x?', 'blue', 'n2 tells Ana: blue'),
        answered('raft', 'Ben', 'x?', 'fake', 'n3 tells Ben: fake'),
      ],
    },
    {
      title: 'Nobody notices',
      look: 'raft',
      text: 'The nodes now hold different data permanently. No node can tell, since each has a log that looks right. Even if an operator finds out one day, nothing proves which node lied, because no message was signed.',
      actions: [write('Ben', 'y', '2')],
      sights: [
        answered('raft', 'Ben', 'y=2', 'done', 'The cluster goes on as if nothing had happened'),
        {
          text: 'n1 still leads, and honest nodes hold different data',
          isSeen: ({ raft }) =>
            leaderIn(raft)?.id === N1 &&
            splitsIn(raft).length > 0 &&
            requestIn(raft, 'Ben', 'y=2')?.answer === 'done',
        },
      ],
    },
  ],
};
