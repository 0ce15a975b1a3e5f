/** Explains the messages between nodes of Tangaroa, which are all signed. */
import { certifiedPosition } from '../../../src/consensus/model/certificate.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { SuspectReason } from '../../../src/consensus/model/statement.ts';
import { describeLogEntry, describeClientRequest } from './entry-text.ts';
import type { MessageExplanation } from './explanation.ts';

type Explanation = Omit<MessageExplanation, 'signer'>;
type Of<Kind extends PeerMessage['kind']> = Extract<PeerMessage, { kind: Kind }>;

export function explainTangaroaMessage(message: PeerMessage): MessageExplanation {
  return { ...explained(message), signer: message.signed.signer };
}

function formatPosition({ index, hash }: Position): string {
  return index === 0 ? 'nothing yet' : `${index} (${hash.slice(0, 4)})`;
}

function explained(message: PeerMessage): Explanation {
  switch (message.kind) {
    case 'append-entries':
      return message.entries.length === 0 ? heartbeat(message) : appendEntries(message);
    case 'append-entries-response':
      return response(message);
    case 'suspect':
      return suspect(message);
    case 'request-vote':
    case 'vote':
    case 'vote-refusal':
    case 'transfer-leadership':
      return election(message);
    case 'fetch-entries':
    case 'entries':
    case 'forward':
      return transport(message);
    case 'proof':
    case 'evidence':
      return proof(message);
    case 'ready':
    case 'silent':
    case 'forward-change':
    case 'succession':
      return membership(message);
  }
}

function heartbeat({ signed: { statement } }: Of<'append-entries'>): Explanation {
  return {
    name: 'Heartbeat',
    letters: 'H',
    subject: 'log',
    says: `term ${statement.term}: my log ends with ${formatPosition(statement.head)}`,
    why: 'The leader announces that it is alive. Each heartbeat has a higher number than the one before, so nobody can repeat old ones in the name of a dead leader.',
    rule: 'M2',
    isHeartbeat: true,
  };
}

function appendEntries({ signed: { statement }, entries }: Of<'append-entries'>): Explanation {
  const texts = entries.map((entry) => `${entry.header.index} (${describeLogEntry(entry)})`);
  return {
    name: 'AppendEntries',
    letters: 'A',
    subject: 'log',
    says: `term ${statement.term}: entry ${texts.join(', ')}; the log ends with hash ${statement.head.hash.slice(0, 4)}`,
    why: 'The leader signs the hash of its whole log with these entries. A node that gets two different hashes for the same index, both signed by the leader, can prove that the leader lies.',
    rule: 'N2',
  };
}

function response({ signed: { statement } }: Of<'append-entries-response'>): Explanation {
  return {
    name: 'Response',
    letters: 'R',
    subject: 'answer',
    says: `accepted ${formatPosition(statement.accepted)}, prepared ${formatPosition(statement.prepared)}`,
    why: 'The sender has these entries on its disk, and sends this signed Response to all nodes. An entry is prepared when a quorum has accepted it, and committed when a quorum has prepared it. Every node counts the Responses itself.',
    rule: 'N3, N4',
  };
}

const REASONS: Readonly<Record<SuspectReason, string>> = {
  silent: 'the leader has been silent for too long',
  stalled: 'a client has waited for too long',
  rogue: 'the leader signed a message that violates the protocol',
  resigned: 'the leader has resigned',
  joined: 'so many nodes ask for it that at least one of them must be honest',
};

function suspect({ signed: { statement } }: Of<'suspect'>): Explanation {
  return {
    name: 'Suspect',
    letters: 'S',
    subject: 'doubt',
    says: `I ask for term ${statement.wanted}: ${REASONS[statement.reason]}`,
    why: 'The sender wants another leader. A single node cannot start an election: a term opens only when a quorum has signed requests for it.',
    rule: 'S1, S2',
  };
}

type Election = Of<'request-vote' | 'vote' | 'vote-refusal' | 'transfer-leadership'>;

function election(message: Election): Explanation {
  switch (message.kind) {
    case 'request-vote':
      return {
        name: 'RequestVote',
        letters: 'Q',
        subject: 'election',
        says: `term ${message.signed.statement.term}: I build on ${formatPosition(message.signed.statement.base)}`,
        why: 'The candidate of this term asks for votes, and proves that a quorum asked for the term. The order of candidates is fixed, so nobody races and nobody can jump the queue.',
        rule: 'E1, E2',
      };
    case 'vote':
      return {
        name: 'Vote',
        letters: 'V',
        subject: 'election',
        says: `term ${message.signed.statement.term}: yes, on ${formatPosition(message.signed.statement.base)}`,
        why: 'The voter signs that the candidate builds on everything that may be committed. A quorum of votes becomes the first entry of the term, so the log itself proves who was elected.',
        rule: 'E3, E4',
      };
    case 'vote-refusal':
      return {
        name: 'Refusal',
        letters: 'N',
        subject: 'election',
        says: `term ${message.signed.statement.term}: no, I know ${formatPosition(message.signed.statement.base)}`,
        why: 'The voter has a certificate that the candidate lacks, and shows it. The candidate fetches those entries and asks again.',
        rule: 'E3',
      };
    case 'transfer-leadership':
      return {
        name: 'Resignation',
        letters: 'T',
        subject: 'election',
        says: `I give up term ${message.signed.statement.term}`,
        why: 'The leader hands over, for example before it is restarted. The others open the next term at once instead of waiting for their timeouts.',
        rule: 'S1, E6',
      };
  }
}

function transport(message: Of<'fetch-entries' | 'entries' | 'forward'>): Explanation {
  switch (message.kind) {
    case 'fetch-entries':
      return {
        name: 'Fetch',
        letters: 'F',
        subject: 'log',
        says: `entries from ${message.body.from} up to ${formatPosition(message.body.head)}, please`,
        why: 'The sender knows the hash of entries that it does not have. It may ask anybody for them, because the hash proves the answer.',
        rule: 'N2',
      };
    case 'entries':
      return {
        name: 'Entries',
        letters: 'E',
        subject: 'log',
        says: message.body.entries
          .map((entry) => `${entry.header.index} (${describeLogEntry(entry)})`)
          .join(', '),
        why: 'These are the requested entries. Hashes link them to a proven entry, so a lying node cannot slip in others.',
        rule: 'N2',
      };
    case 'forward':
      return {
        name: 'Forward',
        letters: 'F',
        subject: 'client',
        says: message.body.requests.map(describeClientRequest).join(', '),
        why: 'A follower forwards client requests to the leader. The clients signed them, so neither node can alter or forge one.',
        rule: 'S4, C1',
      };
  }
}

function proof(message: Of<'proof' | 'evidence'>): Explanation {
  if (message.kind === 'evidence') {
    const { culprit, index } = message.body;
    return {
      name: 'Evidence',
      letters: '!',
      subject: 'doubt',
      says: `${culprit} signed two different entries at index ${index}`,
      why: 'These are two statements of one node that contradict each other, each with its signature. Anybody can check them at any time, without trusting the node that shows them.',
      rule: 'V1',
    };
  }
  const { commit } = message.body;
  return {
    name: 'Proof',
    letters: 'P',
    subject: 'proof',
    says:
      commit === null
        ? 'this term has begun'
        : `committed: ${formatPosition(certifiedPosition(commit))}`,
    why: 'The receiver seemed to be behind. This proves the present term and what is committed, by the signatures of a quorum.',
    rule: 'M5',
  };
}

function membership(
  message: Of<'ready' | 'silent' | 'forward-change' | 'succession'>,
): Explanation {
  switch (message.kind) {
    case 'ready':
      return {
        name: 'Ready',
        letters: 'Y',
        subject: 'proof',
        says: `I have all committed entries up to index ${message.signed.statement.committed}`,
        why: 'A node that will become a voter says how much of the log it has. The cluster switches to its next members when a quorum of them is ready.',
        rule: 'G7',
      };
    case 'silent':
      return {
        name: 'Silent',
        letters: 'X',
        subject: 'doubt',
        says: `I hear nothing from ${message.signed.statement.node}`,
        why: 'The sender has heard nothing from that node for a long time. When a quorum says the same, a standby may replace the node.',
        rule: 'G9',
      };
    case 'forward-change':
      return {
        name: 'Change',
        letters: 'C',
        subject: 'client',
        says: `the next members: ${message.body.configuration.voters.join(', ')}`,
        why: 'A node forwards an administrator’s configuration change to the leader. The administrator signed it, so no node can choose the members.',
        rule: 'G3',
      };
    case 'succession':
      return {
        name: 'Succession',
        letters: 'M',
        subject: 'proof',
        says: 'the membership has changed',
        why: 'This proves which nodes vote from now on, by the signatures of the previous voters. A node that was away follows the chain of these proofs.',
        rule: 'G5',
      };
  }
}
