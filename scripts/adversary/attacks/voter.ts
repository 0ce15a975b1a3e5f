/** Attacks of voters: Responses for entries that were never accepted, and votes for all candidates. */
import { utf8 } from '../../../src/base/bytes.ts';
import { electionBaseOf } from '../../../src/consensus/model/certificate.ts';
import type { Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage, RequestVote } from '../../../src/consensus/model/message.ts';
import { NO_POSITION, type Position } from '../../../src/consensus/model/position.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/** The positions in an AppendEntries, or in an honest node's Response. */
function namedIn(message: PeerMessage, me: Traitor): readonly Position[] {
  if (message.kind === 'append-entries') return [message.signed.statement.head];
  if (message.kind !== 'append-entries-response' || me.coordinator.isTraitor(message.signed.signer))
    return [];
  const { accepted, prepared } = message.signed.statement;
  return [accepted, prepared].filter(({ index }) => index > 0);
}

/** The peers that receive the traitor's messages: all, those on the same chain, or a single peer in each term. */
type Audience = 'all' | 'chain' | 'one';

/**
 * Claims to have accepted and prepared every position that it overhears, on all chains of an equivocating leader. This
 * completes any quorum that lacks one voter. If only one node gets the Response, that node holds a certificate that no
 * other node knows.
 */
const echo: TangaroaAttackDescriptor = {
  name: 'echo',
  tries:
    'claims to have accepted and prepared whatever any node names (N4: quorums share f+1 voters)',
  make: (me) => {
    const audience = me.random.pick<Audience>(['all', 'chain', 'chain', 'one']);
    const claimed = new Set<string>();
    let term = 0;
    let favourite: NodeId | null = null;
    const recipient = (from: NodeId, to: NodeId): NodeId | 'all' => {
      if (audience === 'all') return 'all';
      if (audience === 'one') return favourite ?? 'all';
      return me.coordinator.isTraitor(from) ? to : from;
    };
    const claim = (position: Position, who: NodeId | 'all'): void => {
      const key = `${who} ${position.hash}`;
      if (claimed.has(key)) return;
      claimed.add(key);
      me.log(`claims ${position.index} ${position.hash.slice(0, 8)} to ${who}`);
      me.send(who, me.forge.response(me.id, term, position, position));
    };
    return {
      // Drop the core's own Responses, because the attack sends Responses that claim more.
      onSend: (message) => (message.kind === 'append-entries-response' ? [] : [message]),
      onOverhear: (from, to, message) => {
        const named = namedIn(message, me);
        if (named.length === 0) return;
        const { statement } = message.signed as { statement: { term: number } };
        if (statement.term < term) return;
        if (statement.term > term) {
          term = statement.term;
          claimed.clear();
          favourite = me.random.pick(me.coordinator.honest);
        }
        const who = recipient(from, to as NodeId);
        for (const position of named) {
          claim(position, who);
          // The receiver of an AppendEntries is on the same chain as its sender, so it gets the Response too.
          if (audience === 'chain' && message.kind === 'append-entries')
            claim(position, to as NodeId);
        }
      },
    };
  },
};

const CONTRADICT_EVERY_MS = 100;

/** Another hash for an index: that of another chain if there is one, otherwise a random hash. */
function otherHash(me: Traitor, { index, hash }: Position): Hash {
  const { overheard, context } = me.coordinator;
  for (const other of overheard.links.values())
    if (other.header.index === index && other.hash !== hash) return other.hash;
  return context.digest(utf8(`other than ${hash}`));
}

/**
 * Signs Responses for two different entries at one index. Two peers first get one Response each. Later each peer gets
 * both, and can convict the traitor.
 */
const contradict: TangaroaAttackDescriptor = {
  name: 'contradict',
  tries:
    'signs two conflicting acknowledgements for one index, and eventually sends both to the same peers (V1)',
  make: (me) => {
    let lastMs = -CONTRADICT_EVERY_MS;
    return {
      onOverhear: (_, __, message) => {
        if (message.kind !== 'append-entries-response') return;
        const { signer, statement } = message.signed;
        const { accepted, term } = statement;
        if (me.coordinator.isTraitor(signer) || accepted.index === 0) return;
        if (me.nowMs - lastMs < CONTRADICT_EVERY_MS) return;
        lastMs = me.nowMs;
        const other = { index: accepted.index, hash: otherHash(me, accepted) };
        const [one, two] = me.random.chance(1, 2) ? [accepted, other] : [other, accepted];
        const prepares = me.random.chance(1, 2);
        const responses = [one, two].map((position) =>
          me.forge.response(me.id, term, position, prepares ? position : NO_POSITION),
        );
        const [first, second] = pickTwo(me);
        me.log(`acknowledges two entries at index ${accepted.index} to ${first} and ${second}`);
        responses.forEach((response, i) => me.send(i === 0 ? first : second, response));
        me.delay(CONTRADICT_EVERY_MS / 2, () => {
          for (const response of responses)
            for (const peer of [first, second]) me.send(peer, response);
        });
      },
    };
  },
};

function pickTwo(me: Traitor): readonly [NodeId, NodeId] {
  const first = me.random.pick(me.coordinator.honest);
  const others = me.coordinator.honest.filter((id) => id !== first);
  return [first, others.length === 0 ? first : me.random.pick(others)];
}

const VOTE_EVERY_MS = 50;
const REPEATS = 3;

/** Picks a random base for a vote: the genesis, or the entry of an overheard certificate. */
function anyBase(me: Traitor, belowTerm: number): RankedElectionBase {
  const { overheard } = me.coordinator;
  const known = overheard.certificates.filter(({ headers }) => (headers[0]?.term ?? 0) < belowTerm);
  return known.length === 0 || me.random.chance(1, 3)
    ? me.forge.genesisBase
    : electionBaseOf(me.random.pick(known));
}

/** Votes for every candidate and base, again and again, and in terms that have not begun. */
const voteAll: TangaroaAttackDescriptor = {
  name: 'vote-all',
  tries:
    'votes for every candidate and any log, many times over (E3: a signer counts once for each log position)',
  make: (me) => {
    const votedMs = new Map<number, number>();
    const voteFor = ({ signed: { signer, statement } }: RequestVote): void => {
      const { term, baseRank, base } = statement;
      const asked: RankedElectionBase = { rank: baseRank, position: base, certificate: null };
      me.log(`votes for ${signer} in term ${term}, and in the next two terms`);
      for (let i = 0; i < REPEATS; i++) me.send(signer, me.forge.vote(me.id, term, asked));
      me.send('all', me.forge.vote(me.id, term, anyBase(me, term)));
      for (const later of [term + 1, term + 2])
        me.send(me.coordinator.candidateOf(later), me.forge.vote(me.id, later, asked));
    };
    return {
      onSend: (message) => (message.kind === 'vote-refusal' ? [] : [message]),
      onOverhear: (_, __, message) => {
        if (message.kind !== 'request-vote') return;
        const { term } = message.signed.statement;
        if (me.nowMs - (votedMs.get(term) ?? -VOTE_EVERY_MS) < VOTE_EVERY_MS) return;
        votedMs.set(term, me.nowMs);
        voteFor(message);
        me.delay(VOTE_EVERY_MS / 2, () => voteFor(message));
      },
    };
  },
};

export const VOTER_ATTACKS: readonly TangaroaAttackDescriptor[] = [echo, contradict, voteAll];
