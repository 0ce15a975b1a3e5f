/** The lesson that compares the elections of plain Raft and Tangaroa. */
import { hasCommitted, leaderIn } from '../run/scene.ts';
import { answered, N1, RAFT_LED, SETUP, write } from './cast.ts';
import type { Lesson } from './lesson.ts';

export const ELECTION: Lesson = {
  name: 'election',
  title: 'An election',
  setup: SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    {
      title: 'Nobody leads',
      look: 'tangaroa',
      text: 'Two clusters of four nodes are about to start, one with plain Raft, one with Tangaroa. In Raft, each node waits for a random time, and the first node whose time is up asks for votes. In Tangaroa the order of candidates is fixed, and n1 is the first.',
      sights: [
        {
          text: 'Tangaroa: n1 has the signed votes of three nodes',
          isSeen: ({ tangaroa }) => leaderIn(tangaroa)?.id === N1,
        },
      ],
    },
    {
      title: 'The votes go into the log',
      look: 'tangaroa',
      text: 'n1 writes the votes into the log as the first entry of its term. So every follower can check who was elected, and so can an auditor years later. The blocks below show each node’s log. The four digits in a block are the hash of the log up to that entry.',
      sights: [
        {
          text: 'Tangaroa: all four nodes have committed the votes',
          isSeen: ({ tangaroa }) => tangaroa.nodes.every((node) => hasCommitted(node, 'votes')),
        },
      ],
    },
    {
      title: 'Raft elects, too',
      look: 'raft',
      text: 'The ring around a node shows how long it still waits. When the first timeout ends, that node asks for votes, and says how long its log is. The others believe it.',
      sights: [
        {
          text: 'Raft: a node asks for votes',
          isSeen: ({ raft }) => raft.nodes.some(({ role }) => role === 'candidate'),
        },
        RAFT_LED,
      ],
    },
    {
      title: 'A first write',
      look: 'tangaroa',
      text: 'Ana writes x=1 to both. Raft’s leader counts the nodes that have the entry, and Ana believes what it says about the result. In Tangaroa all nodes send signed answers to each other, and each node counts them itself. This takes two rounds: first three nodes accept the entry, then three nodes prepare it.',
      actions: [write('Ana', 'x', '1')],
      sights: [
        answered('raft', 'Ana', 'x=1', 'done', 'Raft: one node told Ana that it is done'),
        answered(
          'tangaroa',
          'Ana',
          'x=1',
          'done',
          'Tangaroa: two nodes signed the same answer, so an honest one is among them',
        ),
      ],
    },
  ],
};
