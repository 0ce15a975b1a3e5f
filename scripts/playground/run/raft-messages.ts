/** Explains the messages between nodes of plain Raft, which are unsigned. */
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import { describeLogEntry, describeClientRequest } from './entry-text.ts';
import type { MessageExplanation } from './explanation.ts';

type Explanation = Omit<MessageExplanation, 'signer'>;

export function explainRaftMessage(message: RaftMessage): MessageExplanation {
  return { ...explained(message), signer: null };
}

function explained(message: RaftMessage): Explanation {
  switch (message.kind) {
    case 'append-entries':
      return message.entries.length === 0 ? heartbeat(message) : appendEntries(message);
    case 'append-entries-response':
      return response(message);
    case 'request-vote':
      return requestVote(message);
    case 'vote':
      return vote(message);
    case 'transfer-leadership':
      return {
        name: 'TimeoutNow',
        letters: 'T',
        subject: 'election',
        says: `term ${message.term} is over: ask for votes now`,
        why: 'A leader that hands over tells another node to take its place at once. The receiver does not check whether the sender leads.',
        rule: 'Raft dissertation, 3.10',
      };
    case 'forward':
      return {
        name: 'Forward',
        letters: 'F',
        subject: 'client',
        says: message.requests.map(describeClientRequest).join(', '),
        why: 'A follower forwards client requests to the leader. The leader cannot tell whether a client ever made them.',
        rule: 'Raft, section 8',
      };
    case 'read-index':
      return readIndex('ReadIndex', 'which entries must I apply before I read?');
    case 'read-index-response':
      return readIndex(
        'Response',
        message.index === null ? 'I cannot tell' : `apply entry ${message.index}`,
      );
    case 'confirm-leader':
      return readIndex('ConfirmLeader', `term ${message.term}: do I still lead?`);
    case 'confirm-leader-response':
      return readIndex('Response', `term ${message.term}: I know no later term`);
  }
}

type Of<Kind extends RaftMessage['kind']> = Extract<RaftMessage, { kind: Kind }>;

function readIndex(name: string, says: string): Explanation {
  return {
    name,
    letters: 'I',
    subject: 'client',
    says,
    why: 'A read needs no entry. The leader names its commit index once a majority has confirmed that it still leads. A node that has applied this index answers the read.',
    rule: 'Raft dissertation, 6.4',
  };
}

function heartbeat({ term, committed }: Of<'append-entries'>): Explanation {
  return {
    name: 'Heartbeat',
    letters: 'H',
    subject: 'log',
    says: `term ${term}: committed up to ${committed}`,
    why: 'The leader announces that it is alive, and sends its commit index. Followers trust both, and reset their election timeouts.',
    rule: 'Raft, section 5.2',
    isHeartbeat: true,
  };
}

function appendEntries({ term, entries, previous }: Of<'append-entries'>): Explanation {
  const texts = entries.map((entry) => `${entry.header.index} (${describeLogEntry(entry)})`);
  return {
    name: 'AppendEntries',
    letters: 'A',
    subject: 'log',
    says: `term ${term}: entry ${texts.join(', ')} after ${previous.index}`,
    why: 'The leader sends entries, with the index and term of the entry before them. A follower that has this earlier entry stores the new ones, whatever they contain.',
    rule: 'Raft, section 5.3',
  };
}

function response({ term, matched }: Of<'append-entries-response'>): Explanation {
  const isMatch = matched !== null;
  return {
    name: 'Response',
    letters: 'R',
    subject: 'answer',
    says: isMatch ? `term ${term}: I hold entry ${matched.index}` : `term ${term}: no match`,
    why: isMatch
      ? 'The follower has the entries on its disk. Only the leader counts these answers. An entry is committed when a majority has it.'
      : 'The follower lacks the entry before these, or has another one there. The leader goes back in its log and tries again.',
    rule: 'Raft, section 5.3',
  };
}

function requestVote({ term, isPreVote, last }: Of<'request-vote'>): Explanation {
  return {
    name: isPreVote ? 'PreVote' : 'RequestVote',
    letters: isPreVote ? 'P' : 'Q',
    subject: 'election',
    says: `term ${term}: my log ends with ${last.index} of term ${last.term}`,
    why: isPreVote
      ? 'The node has not heard from a leader for a while, and asks whether the others would vote for it. This does not change the term yet, so a node that was only cut off does not disturb the others.'
      : 'The node wants to lead a new term, and says how far its log reaches. The others accept that without a proof.',
    rule: isPreVote ? 'Raft dissertation, 9.6' : 'Raft, sections 5.2 and 5.4.1',
  };
}

function vote({ term, isPreVote, granted }: Of<'vote'>): Explanation {
  return {
    name: granted ? 'Vote' : 'Refusal',
    letters: granted ? 'V' : 'N',
    subject: 'election',
    says: `term ${term}: ${granted ? 'yes' : 'no'}${isPreVote ? ' (pre-vote)' : ''}`,
    why: 'Each node has one vote in a term, and gives it to the first that asks with a log at least as up to date as its own. A majority makes a leader.',
    rule: 'Raft, section 5.2',
  };
}
