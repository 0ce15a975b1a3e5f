/** Floods of Suspects and RequestVotes, and messages with absurdly high terms. */
import { limits } from '../../../src/base/limits.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import { SUSPECT_REASONS } from '../../../src/consensus/model/statement.ts';
import { RatePacer } from '../pace.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/**
 * The rate at which each peer receives Suspects. It is low enough for one attacker to sustain indefinitely on any
 * network.
 */
const SUSPECTS_PER_SECOND = 200;
const CANDIDACIES_PER_SECOND = 50;
const FAR_PER_SECOND = 20;

/** Each Suspect asks for a higher term than the one before, so the receiver has to verify each (M6). */
const suspectFlood: TangaroaAttackDescriptor = {
  name: 'suspect-flood',
  tries:
    'asks for a higher term hundreds of times a second, indefinitely (S1, S2: a voter counts once)',
  make: (me) => {
    const pace = new RatePacer(SUSPECTS_PER_SECOND);
    let wanted = 0;
    return {
      onTick: () => {
        for (let due = pace.due(me.nowMs); due > 0; due--) {
          wanted = Math.max(wanted, me.status.term + 1) + 1;
          me.log(`asks for term ${wanted}`);
          me.send('all', me.forge.suspect(me.id, wanted, me.random.pick(SUSPECT_REASONS)));
        }
      },
    };
  },
};

/**
 * Asks for votes with only the traitors' Suspects as proof. Each request is invalid, so the receiver closes the link
 * until the traitor redials.
 */
const voteFlood: TangaroaAttackDescriptor = {
  name: 'vote-flood',
  tries: 'asks for votes in each of its terms in turn, indefinitely (S2: a quorum opens a term)',
  make: (me) => {
    const pace = new RatePacer(CANDIDACIES_PER_SECOND);
    let last = 0;
    return {
      onTick: () => {
        for (let due = pace.due(me.nowMs); due > 0; due--) {
          const term = ownTermFrom(me, Math.max(last, me.status.term) + 1);
          last = term;
          const suspects = me.coordinator.traitors.map(
            (id) => me.forge.suspect(id, term, 'silent').signed,
          );
          me.log(`asks for votes in term ${term}`);
          me.send('all', me.forge.requestVote(me.id, term, me.forge.genesisBase, { suspects }));
        }
      },
    };
  },
};

function ownTermFrom(me: Traitor, term: number): number {
  for (let own = term; ; own++) if (me.coordinator.candidateOf(own) === me.id) return own;
}

function ownTermBelow(me: Traitor, term: number): number {
  for (let own = term; ; own--) if (me.coordinator.candidateOf(own) === me.id) return own;
}

/** One sender for each message type that carries a term. Each uses the highest possible term. */
const FAR_TERM_SENDERS: readonly ((me: Traitor, head: Position) => void)[] = [
  (me) => me.send('all', me.forge.suspect(me.id, limits.termMax, 'silent')),
  (me, head) => me.send('all', me.forge.response(me.id, limits.termMax, head, head)),
  (me) => me.send('all', me.forge.resignation(me.id, me.status.term, limits.termMax)),
  (me) => me.send('all', me.forge.vote(me.id, limits.termMax, me.forge.genesisBase)),
  (me, head) => {
    const fields = {
      term: ownTermBelow(me, limits.termMax),
      previous: head,
      head,
      sequence: limits.termMax,
    };
    me.send('all', me.forge.append(me.id, fields));
  },
  (me) => {
    const term = ownTermBelow(me, limits.termMax);
    me.send('all', me.forge.requestVote(me.id, term, me.forge.genesisBase, null));
  },
];

const farTerms: TangaroaAttackDescriptor = {
  name: 'absurd-terms',
  tries:
    'uses the highest possible term in every message that names one (S2, M4: a node enters a term only with a proof)',
  make: (me) => {
    const pace = new RatePacer(FAR_PER_SECOND);
    let turn = 0;
    return {
      onTick: () => {
        for (let due = pace.due(me.nowMs); due > 0; due--) {
          me.log(`speaks of term ${limits.termMax}`);
          FAR_TERM_SENDERS[turn++ % FAR_TERM_SENDERS.length]?.(me, me.status.accepted);
        }
      },
    };
  },
};

export const FLOOD_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  suspectFlood,
  voteFlood,
  farTerms,
];
