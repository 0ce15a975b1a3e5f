/**
 * Attacks in which the traitor only votes and acknowledges entries. They work because two majorities may overlap in a
 * single node, which may be the traitor.
 */
import type { NodeId, Term } from '../../../../src/consensus/model/ids.ts';
import type {
  RaftAppendEntries,
  RaftMessage,
  RaftRequestVote,
} from '../../../../src/consensus/raft/message.ts';
import type { IncomingMessage, SenderId } from '../../attack.ts';
import type { RaftAttackDescriptor, RaftTraitor } from '../traitor.ts';

function grant(me: RaftTraitor, to: NodeId, { term, isPreVote }: RaftRequestVote): void {
  me.log(`votes for ${to} in term ${term}`);
  me.send(to, { kind: 'vote', term, isPreVote, granted: true });
}

/** Claims to hold all entries of a message. */
function claim(me: RaftTraitor, to: NodeId, { term, previous, entries }: RaftAppendEntries): void {
  const last = entries.at(-1);
  const matched = last === undefined ? previous : { index: last.header.index, hash: last.hash };
  if (last !== undefined) me.log(`acknowledges entry ${matched.index}, and discards it`);
  me.send(to, { kind: 'append-entries-response', term, matched, hint: null });
}

/** Agrees to every request, without passing it to its core. */
function agree(
  me: RaftTraitor,
  message: IncomingMessage<RaftMessage>,
  from: SenderId,
): readonly IncomingMessage<RaftMessage>[] {
  if (message.kind === 'append-entries') claim(me, from as NodeId, message);
  else if (message.kind === 'request-vote') grant(me, from as NodeId, message);
  else return [message];
  return [];
}

/**
 * Whether the message is a RequestVote. The attacks drop these, because the traitor's core gets no messages from the
 * leader and would keep campaigning with an outdated log.
 */
function isCampaign(message: RaftMessage): boolean {
  return message.kind === 'request-vote';
}

const yesMan: RaftAttackDescriptor = {
  name: 'yes-man',
  tries: 'claims to hold every entry and keeps none, and votes for every candidate, however often',
  make: (me) => ({
    onReceive: (message, from) => agree(me, message, from),
    onSend: (message) => (isCampaign(message) ? [] : [message]),
  }),
};

/**
 * `PAUSE_MS` is the shortest time between two attempts. `AGAIN_MS` is the delay before the traitor tells a candidate to
 * campaign a second time.
 */
const PAUSE_MS = 500;
const AGAIN_MS = 60;

/**
 * While an entry is in flight, the traitor makes just enough followers campaign, so that they reject the entry. The
 * leader still commits it, because the traitor falsely acknowledges it. The traitor's vote then elects a node that
 * lacks the entry.
 */
const kingmaker: RaftAttackDescriptor = {
  name: 'contradict',
  tries: 'claims to hold what it was sent, and then votes for a leader that never received it',
  make: (me) => {
    let lastMs = -Infinity;
    const plot = (leader: NodeId, message: RaftAppendEntries): void => {
      lastMs = me.nowMs;
      const { term } = message;
      const candidates = me.peers.filter((other) => other !== leader);
      while (candidates.length + 1 > me.majority)
        candidates.splice(me.random.below(candidates.length), 1);
      claim(me, leader, message);
      me.log(`tells ${candidates.join(' and ')} to campaign after term ${term}`);
      for (const candidate of candidates) me.send(candidate, { kind: 'transfer-leadership', term });
      const [first] = candidates;
      me.delay(AGAIN_MS, () => {
        const next = (term + 1) as Term;
        if (first !== undefined) me.send(first, { kind: 'transfer-leadership', term: next });
      });
    };
    return {
      onOverhear: (from, _to, message) => {
        if (message.kind !== 'append-entries' || message.entries.length === 0) return;
        const isLeading = me.overheard.leader?.node === from && me.overheard.term === message.term;
        if (from === me.id || !isLeading || me.nowMs < lastMs + PAUSE_MS) return;
        plot(from, message);
      },
      onReceive: (message, from) => agree(me, message, from),
      onSend: (message) => (isCampaign(message) ? [] : [message]),
    };
  },
};

export const RAFT_VOTER_ATTACKS: readonly RaftAttackDescriptor[] = [yesMan, kingmaker];
