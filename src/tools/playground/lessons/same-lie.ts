/** The lesson in which a leader equivocates in both clusters, and Tangaroa tolerates it. */
import { hasCommitted, leaderIn, splitsIn } from '../run/scene.ts';
import type { Scene } from '../run/scene.ts';
import { answered, BOTH_LED, N1, N2, N3, read, SETUP, write } from './cast.ts';
import type { Lesson } from './lesson.ts';

/** Whether two nodes hold different entries at one index, committed or not. */
function areApart({ nodes }: Scene): boolean {
  const names = new Map<number, string>();
  return nodes.some(({ log }) =>
    log.some(({ index, name }) => {
      const other = names.get(index) ?? name;
      names.set(index, other);
      return other !== name;
    }),
  );
}

export const SAME_LIE: Lesson = {
  name: 'same-lie',
  title: 'The same lie to Tangaroa',
  setup: SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    BOTH_LED,
    {
      title: 'n1 tells two stories',
      look: 'tangaroa',
      text: 'Ana and Ben write, and n1 lies in both clusters. In Tangaroa it cannot alter what they wrote, because they signed it. But it can sign two different logs, and send each to some of the followers.',
      actions: [
        { type: 'lie', node: N1, attacks: { raft: 'double-talk', tangaroa: 'equivocate' } },
        write('Ana', 'x', 'blue'),
        write('Ben', 'y', 'red'),
      ],
      sights: [
        {
          text: 'Tangaroa: followers hold entries with different hashes',
          isSeen: ({ tangaroa }) => areApart(tangaroa),
        },
        {
          text: 'Raft: honest nodes have committed different values',
          isSeen: ({ raft }) => splitsIn(raft).length > 0,
        },
      ],
    },
    {
      title: 'The followers compare',
      look: 'tangaroa',
      text: 'Tangaroa’s followers send their signed answers to all nodes, so they notice that their hashes differ. They fetch each other’s entries, which n1 has signed. Two different logs of one term, signed by one leader, are a proof that anybody can check.',
      sights: [
        {
          text: 'All three followers hold evidence against n1',
          isSeen: ({ tangaroa }) =>
            tangaroa.nodes.filter(({ convicted }) => convicted.includes(N1)).length === 3,
        },
      ],
    },
    {
      title: 'n1 is deposed',
      look: 'tangaroa',
      text: 'Three nodes sign that they want another term, and n2 is next. It continues the only log that can have been committed. So all answers that Ana and Ben got stay true.',
      sights: [
        { text: 'Tangaroa: n2 leads', isSeen: ({ tangaroa }) => leaderIn(tangaroa)?.id === N2 },
        {
          text: 'Both writes are in the logs of n2, n3 and n4',
          isSeen: ({ tangaroa }) =>
            leaderIn(tangaroa)?.id === N2 &&
            tangaroa.nodes
              .filter(({ isLying }) => !isLying)
              .every((node) => hasCommitted(node, 'x=blue') && hasCommitted(node, 'y=red')),
        },
      ],
    },
    {
      title: 'One faulty node, two outcomes',
      look: 'tangaroa',
      text: 'Ana and Ben ask two honest nodes for x. Raft gives them different values, no node notices, and n1 still leads. Tangaroa gives both the value that Ana wrote, and the operator has a proof of who lied. That is what the signatures, the hashes and the fourth node are for.',
      actions: [read('Ana', 'x', N2), read('Ben', 'x', N3)],
      sights: [
        answered('raft', 'Ana', 'x?', 'blue', 'Raft: Ana is told that x is blue'),
        answered('raft', 'Ben', 'x?', 'fake', 'Raft: Ben is told that x is fake'),
        answered('tangaroa', 'Ana', 'x?', 'blue', 'Tangaroa: Ana is told that x is blue'),
        answered('tangaroa', 'Ben', 'x?', 'blue', 'Tangaroa: Ben is told that x is blue'),
      ],
    },
  ],
};
