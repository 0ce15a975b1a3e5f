/** Traitors that campaign in terms that no quorum asked for, or lead without being elected (E1, S2, E4). */
import { electionBaseOf } from '../../../src/consensus/model/certificate.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { IncomingMessage, SenderId } from '../attack.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { Traitor, TangaroaAttack, TangaroaAttackDescriptor } from '../traitor.ts';
import { forgeVoteBundle, forgeSuspicionCertificate } from './certificates-false.ts';
import {
  provableElectionBases,
  isReplicationMessage,
  headerOfElectionBase,
} from './election-bases.ts';
import { interceptFetches, TraitorLeader } from './false-leader.ts';

/** The pause between attempts, which is needed because receivers close the link after each invalid message. */
const RUSH_EVERY_MS = { min: 300, max: 2_000 };

function highestBase(me: Traitor, term: number): RankedElectionBase {
  const known = me.coordinator.overheard.highestCertificate(term);
  return known === null || me.random.chance(1, 4) ? me.forge.genesisBase : electionBaseOf(known);
}

/** Picks a random future term, usually one whose designated leader is this traitor. */
function rushedTerm(me: Traitor): number {
  const { term } = me.status;
  const next = me.random.chance(1, 4)
    ? term + 1
    : term + me.random.between(1, 2 * me.coordinator.order.length);
  if (me.random.chance(1, 8)) return next;
  for (let mine = next; ; mine++) if (me.coordinator.candidateOf(mine) === me.id) return mine;
}

/**
 * Asks for votes in a term that no quorum has asked for. If the traitor wins, it leads without ordering any request.
 */
class RushIn implements TangaroaAttack {
  readonly #me: Traitor;
  readonly #asked = new Map<number, RankedElectionBase>();
  #nextMs = 0;
  #leader: TraitorLeader | null = null;

  constructor(me: Traitor) {
    this.#me = me;
  }

  onTick(): void {
    const me = this.#me;
    this.#lead();
    if (me.nowMs < this.#nextMs) return;
    this.#nextMs = me.nowMs + me.random.between(RUSH_EVERY_MS.min, RUSH_EVERY_MS.max);
    const term = rushedTerm(me);
    const base = highestBase(me, term);
    const old = me.coordinator.overheard.suspicions.at(-1) ?? null;
    const made = forgeSuspicionCertificate(me, term);
    const suspicion = me.random.pick([null, old, made, made]);
    this.#asked.set(term, base);
    if (this.#asked.size > 8) this.#asked.delete(Math.min(...this.#asked.keys()));
    me.log(`asks for votes in term ${term}, which no quorum has requested`);
    me.send('all', me.forge.requestVote(me.id, term, base, suspicion));
  }

  #lead(): void {
    const me = this.#me;
    if (this.#leader !== null && !this.#leader.isOver) {
      this.#leader.tick(me.coordinator.honest);
      return;
    }
    for (const [term, base] of this.#asked) {
      if (me.coordinator.candidateOf(term) !== me.id || term < me.status.term) continue;
      const bundle = me.forge.bundleFor(term, base);
      if (bundle === null) continue;
      me.log(`leads term ${term} after a premature election`);
      this.#asked.delete(term);
      const from = { term, base: headerOfElectionBase(me, base), bundle, sequence: 0 };
      this.#leader = new TraitorLeader(me, { ...from, ordersNothing: true });
      return;
    }
  }

  onSend(message: PeerMessage): readonly PeerMessage[] {
    if (!isReplicationMessage(message) || message.signed.signer !== this.#me.id) return [message];
    const { term } = message.signed.statement as { readonly term: number };
    return this.#leader?.term === term && !this.#leader.isOver ? [] : [message];
  }

  onReceive(message: IncomingMessage, from: SenderId): readonly IncomingMessage[] {
    return interceptFetches(this.#me, this.#leader, message, from);
  }
}

const rushIn: TangaroaAttackDescriptor = {
  name: 'rush-in',
  tries:
    'asks for votes in terms that no quorum has requested, even if it is not their candidate (S2: a quorum opens a term; E1)',
  make: (me) => new RushIn(me),
};

/** Leads the traitor's current or future terms without a valid vote bundle. */
class Unelected implements TangaroaAttack {
  readonly #me: Traitor;
  #nextMs = 0;
  #leader: TraitorLeader | null = null;

  constructor(me: Traitor) {
    this.#me = me;
  }

  onTick(): void {
    const me = this.#me;
    if (me.status.role === 'leader') return;
    if (me.nowMs >= this.#nextMs) this.#begin();
    this.#leader?.tick(me.coordinator.honest);
  }

  #begin(): void {
    const me = this.#me;
    this.#nextMs = me.nowMs + me.random.between(RUSH_EVERY_MS.min, RUSH_EVERY_MS.max);
    const { term: now } = me.status;
    const term = me.coordinator.candidateOf(now) === me.id ? now : rushedTerm(me);
    const base = me.random.pick(provableElectionBases(me, term));
    const old = me.coordinator.overheard.bundles.at(-1) ?? null;
    const made = forgeVoteBundle(me, term, base);
    const bundle = me.random.pick([null, old, made, made]);
    const requests = me.coordinator.overheard.requests.slice(-1);
    this.#leader = new TraitorLeader(me, {
      term,
      base: headerOfElectionBase(me, base),
      bundle,
      sequence: 0,
    });
    me.log(`leads term ${term} from index ${base.position.index} without being elected`);
    if (bundle === null && requests.length > 0)
      this.#leader.propose([{ kind: 'batch', requests }], me.coordinator.honest);
  }

  onReceive(message: IncomingMessage, from: SenderId): readonly IncomingMessage[] {
    return interceptFetches(this.#me, this.#leader, message, from);
  }
}

const unelected: TangaroaAttackDescriptor = {
  name: 'false-leader',
  tries: "leads terms without votes, with too few votes, or with another term's votes (E4, E5, N2)",
  make: (me) => new Unelected(me),
};

export const PREMATURE_ELECTION_ATTACKS: readonly TangaroaAttackDescriptor[] = [rushIn, unelected];
