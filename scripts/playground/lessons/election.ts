/** The lesson that compares the elections of plain Raft and Tangaroa. */
import { hasCommittedEntry, findLeaderView } from '../run/scene.ts';
import {
  expectClientAnswer,
  NODE_1,
  RAFT_LEADER_ELECTED,
  LESSON_SETUP,
  clientWriteAction,
} from './common.ts';
import type { Lesson } from './lesson.ts';

export const ELECTION_LESSON: Lesson = {
  name: 'election',
  title: 'An election',
  setup: LESSON_SETUP,
  protocols: ['raft', 'tangaroa'],
  steps: [
    {
      title: 'Nobody leads',
      preferredCluster: 'tangaroa',
      text: 'Two clusters of four nodes are about to start, one with plain Raft, one with Tangaroa. In Raft, each node waits for a random time, and the first node whose time is up asks for votes. In Tangaroa the order of candidates is fixed, and n1 is the first.',
      expectedEvents: [
        {
          text: 'Tangaroa: n1 has the signed votes of three nodes',
          isSeen: ({ tangaroa }) => findLeaderView(tangaroa)?.id === NODE_1,
        },
      ],
    },
    {
      title: 'The votes go into the log',
      preferredCluster: 'tangaroa',
      text: 'n1 writes the votes into the log as the first entry of its term. So every follower can check who was elected, and so can an auditor years later. The blocks below show each node’s log. The four digits in a block are the hash of the log up to that entry.',
      expectedEvents: [
        {
          text: 'Tangaroa: all four nodes have committed the votes',
          isSeen: ({ tangaroa }) =>
            tangaroa.nodes.every((node) => hasCommittedEntry(node, 'votes')),
        },
      ],
    },
    {
      title: 'Raft elects, too',
      preferredCluster: 'raft',
      text: 'The ring around a node shows the time left until its election timeout. When the first timeout ends, that node asks for votes, and says how long its log is. The others trust it.',
      expectedEvents: [
        {
          text: 'Raft: a node asks for votes',
          isSeen: ({ raft }) => raft.nodes.some(({ role }) => role === 'candidate'),
        },
        RAFT_LEADER_ELECTED,
      ],
    },
    {
      title: 'A first write',
      preferredCluster: 'tangaroa',
      text: 'Ana writes x=1 to both. Raft’s leader counts the nodes that have the entry, and Ana trusts the result that it returns. In Tangaroa all nodes send signed answers to each other, and each node counts them itself. This takes two rounds: first three nodes accept the entry, then three nodes prepare it.',
      actions: [clientWriteAction('Ana', 'x', '1')],
      expectedEvents: [
        expectClientAnswer('raft', 'Ana', 'x=1', 'done', 'Raft: one node told Ana that it is done'),
        expectClientAnswer(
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
