/**
 * Attacks in which a traitor asks for votes with wrong bases, and leads from a base that wins a quorum (E2, E3, E5).
 */
import {
  electionBaseOf,
  certifiedPosition,
  certifiedHeader,
} from '../../../src/consensus/model/certificate.ts';
import type { VoteBundle, HashedHeader } from '../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage, RequestVote } from '../../../src/consensus/model/message.ts';
import { compareCertificateRanks } from '../../../src/consensus/model/position.ts';
import type { IncomingMessage, SenderId } from '../attack.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { Traitor, TangaroaAttack, TangaroaAttackDescriptor } from '../traitor.ts';
import { interceptFetches, TraitorLeader } from './false-leader.ts';

/** How many entries below the newest accepted one the attack builds certificates for. */
const DEPTH = 12;

/** Bases that a candidate of `term` can prove: the genesis, overheard certificates, and assembled ones. */
export function provableElectionBases(me: Traitor, term: number): readonly RankedElectionBase[] {
  const shown = me.coordinator.overheard.certificates.slice(-40).map(electionBaseOf);
  const all = [me.forge.genesisBase, ...shown, ...assembleBases(me, term)];
  const usable = all.filter(({ rank }) => rank.term < term);
  return [...new Map(usable.map((base) => [base.position.hash, base])).values()].sort((a, b) =>
    compareCertificateRanks(b.rank, a.rank),
  );
}

/**
 * Builds bases from the overheard Responses of the latest term before `term`, plus the traitors' own Responses. Honest
 * nodes may not know the resulting certificates.
 */
function assembleBases(me: Traitor, term: number): readonly RankedElectionBase[] {
  const { overheard, traitors, honest } = me.coordinator;
  const before = overheard.responses.filter(({ statement }) => statement.term < term);
  const last = Math.max(...before.map(({ statement }) => statement.term));
  const responses = before.filter(({ statement }) => statement.term === last);
  const tips = honest.flatMap((id) => responses.filter(({ signer }) => signer === id).slice(-1));
  return tips.flatMap(({ statement: { accepted } }) => {
    const chain = overheard.chainTo(accepted.hash, Math.max(2, accepted.index - DEPTH)) ?? [];
    const own = traitors.map((id) => me.forge.response(id, last, accepted, accepted).signed);
    return chain.flatMap(({ header }, i) => {
      if (header.term !== last) return [];
      const made = me.forge.certificate('prepare', chain.slice(i), [...responses, ...own]);
      return made === null ? [] : [electionBaseOf(made)];
    });
  });
}

export function headerOfElectionBase(me: Traitor, base: RankedElectionBase): HashedHeader {
  if (base.certificate === null) return me.coordinator.genesis.entry;
  return {
    header: certifiedHeader(base.certificate),
    hash: certifiedPosition(base.certificate).hash,
  };
}

function baseIn({ signed, certificate }: RequestVote): RankedElectionBase {
  const { baseRank, base } = signed.statement;
  return { rank: baseRank, position: base, certificate };
}

/**
 * The attack's state in a term whose designated leader is the traitor. The traitor may lead that term from several
 * bases.
 */
interface Candidacy {
  readonly term: number;
  readonly others: readonly RankedElectionBase[];
  leader: TraitorLeader | null;
  sides: ReadonlySet<NodeId>;
  redrawAtMs: number;
}

interface BaseAttackVariant {
  readonly name: string;
  readonly tries: string;
  /** Whether the traitor also sends the RequestVote of its honest core. */
  readonly asksHonestly: boolean;
  /**
   * Whether all voters get the second chain. If false, a random subset gets it, and that subset changes periodically.
   */
  readonly everybody: boolean;
  readonly onlyLower: boolean;
}

class OtherBases implements TangaroaAttack {
  readonly #me: Traitor;
  readonly #variant: BaseAttackVariant;
  readonly #redrawMs: number;
  #now: Candidacy | null = null;

  constructor(me: Traitor, variant: BaseAttackVariant) {
    this.#me = me;
    this.#variant = variant;
    this.#redrawMs = me.random.pick([200, 1_000, 1_000_000]);
  }

  #enter(request: RequestVote): Candidacy {
    const { term } = request.signed.statement;
    if (this.#now?.term === term) return this.#now;
    const me = this.#me;
    const own = baseIn(request);
    const bases = provableElectionBases(me, term).filter(
      ({ rank, position }) =>
        position.hash !== own.position.hash &&
        (!this.#variant.onlyLower || compareCertificateRanks(rank, own.rank) < 0),
    );
    // An honest voter votes for at most n bases in a term. So the attack uses only the two highest bases, which are
    // likely to get votes, and one random base.
    const others = [
      ...bases.slice(0, 2),
      ...(bases.length > 2 ? [me.random.pick(bases.slice(2))] : []),
    ];
    this.#now = { term, others, leader: null, sides: new Set(), redrawAtMs: 0 };
    const ranks = others.map(({ rank }) => `${rank.term}.${rank.index}`).join(', ');
    if (others.length > 0) me.log(`asks for votes in term ${term} with other logs: ${ranks}`);
    return this.#now;
  }

  onSend(message: PeerMessage, to: NodeId): readonly PeerMessage[] {
    if (message.signed.signer !== this.#me.id) return [message];
    if (message.kind === 'request-vote') {
      const { term, others } = this.#enter(message);
      if (others.length === 0) return [message];
      const asked = others.map((base) => {
        const other = this.#me.forge.requestVote(this.#me.id, term, base, message.suspicion);
        return other;
      });
      return this.#variant.asksHonestly ? [message, ...asked] : asked;
    }
    return this.#now?.leader !== null && this.#getsOtherChain(to) && isReplicationMessage(message)
      ? []
      : [message];
  }

  #getsOtherChain(peer: NodeId): boolean {
    return this.#variant.everybody || this.#now?.sides.has(peer) === true;
  }

  onTick(): void {
    const now = this.#now;
    const me = this.#me;
    if (now === null || me.status.term !== now.term) return;
    now.leader ??= this.#begin(now);
    if (now.leader === null) return;
    if (me.nowMs >= now.redrawAtMs) {
      now.redrawAtMs = me.nowMs + this.#redrawMs;
      now.sides = new Set(me.coordinator.honest.filter(() => me.random.chance(1, 2)));
    }
    now.leader.tick(me.coordinator.honest.filter((peer) => this.#getsOtherChain(peer)));
  }

  #begin({ term, others }: Candidacy): TraitorLeader | null {
    for (const base of others) {
      const bundle = this.#me.forge.bundleFor(term, base);
      if (bundle === null) continue;
      this.#me.log(
        `leads term ${term}, and builds on entry ${base.rank.index} (certified in term ${base.rank.term}) instead of the right one`,
      );
      return new TraitorLeader(this.#me, {
        term,
        base: headerOfElectionBase(this.#me, base),
        bundle,
        sequence: 0,
      });
    }
    return null;
  }

  onReceive(message: IncomingMessage, from: SenderId): readonly IncomingMessage[] {
    return interceptFetches(this.#me, this.#now?.leader ?? null, message, from);
  }
}

/** Whether the message is an AppendEntries or a Response. The honest core sends these to replicate its own chain. */
export function isReplicationMessage(message: PeerMessage): boolean {
  return message.kind === 'append-entries' || message.kind === 'append-entries-response';
}

const VARIANTS: readonly BaseAttackVariant[] = [
  {
    name: 'low-base',
    tries:
      'asks for votes with older logs than it knows of, down to the empty log (E3: voters compare)',
    asksHonestly: false,
    everybody: true,
    onlyLower: true,
  },
  {
    name: 'two-bases',
    tries: 'wins one term with several log positions, and continues the log from each (N2, E5)',
    asksHonestly: true,
    everybody: false,
    onlyLower: false,
  },
];

/** Wins the election with one base, but begins the term from another base, using the same vote bundle. */
class OffBase implements TangaroaAttack {
  readonly #me: Traitor;
  #leader: TraitorLeader | null = null;

  constructor(me: Traitor) {
    this.#me = me;
  }

  onSend(message: PeerMessage): readonly PeerMessage[] {
    if (message.signed.signer !== this.#me.id || !isReplicationMessage(message)) return [message];
    const { term } = message.signed.statement as { readonly term: number };
    if (this.#leader?.term === term) return [];
    const content = message.kind === 'append-entries' ? message.entries[0]?.content : undefined;
    if (content?.kind !== 'term') return [message];
    this.#leader = this.#begin(term, content.bundle);
    return this.#leader === null ? [message] : [];
  }

  #begin(term: number, bundle: VoteBundle): TraitorLeader | null {
    const vote = bundle.votes[0]?.statement;
    if (vote === undefined || this.#me.random.chance(1, 4)) return null;
    // Choose an ancestor of the base. Prefer one just below it, because such recent entries may already be committed on
    // some node.
    const { index, hash } = vote.base;
    const lowest = this.#me.random.chance(1, 4) ? 1 : index - 3;
    const lower =
      this.#me.coordinator.overheard.chainTo(hash, Math.max(1, lowest))?.slice(0, -1) ?? [];
    if (lower.length === 0) return null;
    const base = this.#me.random.pick(lower);
    const proves = this.#me.random.chance(2, 3);
    const how = proves ? '' : ', without an entry that proves it';
    this.#me.log(
      `begins term ${term} at index ${base.header.index}, but was elected at index ${index}${how}`,
    );
    const fields = { term, base, sequence: 0 };
    if (proves) return new TraitorLeader(this.#me, { ...fields, bundle });
    // Send the bundle in a Proof instead of an entry, and begin the term with a batch of requests.
    const proof = { term: { type: 'bundle', bundle }, commit: null } as const;
    this.#me.send('all', this.#me.forge.body(this.#me.id, { kind: 'proof', body: proof }));
    return new TraitorLeader(this.#me, { ...fields, bundle: null });
  }

  onTick(): void {
    if (this.#leader?.term === this.#me.status.term) this.#leader.tick(this.#me.coordinator.honest);
  }

  onReceive(message: IncomingMessage, from: SenderId): readonly IncomingMessage[] {
    return interceptFetches(this.#me, this.#leader, message, from);
  }
}

const offBase: TangaroaAttackDescriptor = {
  name: 'off-base',
  tries:
    'begins its term below the log position with which it was elected (E4, N2: the first entry must follow that position)',
  make: (me) => new OffBase(me),
};

export const ELECTION_BASE_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  ...VARIANTS.map((variant) => ({
    name: variant.name,
    tries: variant.tries,
    make: (me: Traitor): TangaroaAttack => new OtherBases(me, variant),
  })),
  offBase,
];
