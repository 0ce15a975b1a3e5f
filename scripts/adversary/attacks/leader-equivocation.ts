/** A leader that signs several chains in one term, each for some of the voters (N2, V1). */
import type { Entry, HashedHeader } from '../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  PeerMessage,
} from '../../../src/consensus/model/message.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { IncomingMessage, SenderId } from '../attack.ts';
import type { Traitor, TangaroaAttack, TangaroaAttackDescriptor } from '../traitor.ts';
import { ForkedChain, type EntryRewrite } from './leader-chain.ts';

type RewriteKind = 'time' | 'order' | 'others';

/** Rewrites an entry with a later timestamp, and optionally with reordered or different requests. */
function rewriteAs(flavour: RewriteKind, laterMs: number): EntryRewrite {
  return (entry: Entry, parent: HashedHeader, me: Traitor): Entry => {
    const { header, content } = entry;
    const timestamp = Math.max(header.timestamp + laterMs, parent.header.timestamp);
    if (content.kind === 'malformed') return entry;
    if (content.kind !== 'batch') return me.forge.entry(parent, header.term, content, timestamp);
    const requests = otherRequests(flavour, content.requests, me);
    return me.forge.entry(parent, header.term, { kind: 'batch', requests }, timestamp);
  };
}

function otherRequests(
  flavour: RewriteKind,
  requests: readonly ClientRequest[],
  me: Traitor,
): readonly ClientRequest[] {
  if (flavour === 'time') return requests;
  if (flavour === 'order') return [...requests].reverse();
  const newest = me.coordinator.overheard.requests.slice(-2);
  return newest.length === 0 ? requests : newest;
}

/**
 * How voters are assigned to chains. With `drawn`, each voter gets a random chain. With `alone`, only one voter gets a
 * fork. With `together`, all voters get the same chain, and switch chains together.
 */
type ChainAssignment = 'drawn' | 'alone' | 'together';

export interface EquivocationStyle {
  readonly chains: number;
  readonly flavour: RewriteKind;
  /** How many entries of a term are common to all chains. */
  readonly common: number;
  readonly assignment: ChainAssignment;
  /** The interval at which voters are reassigned to chains. With 0, they keep their chains for the whole term. */
  readonly redrawMs: number;
  /**
   * Which voters learn that the traitor has prepared an entry: all voters, or only one on each chain, so that the
   * others may be unable to commit.
   */
  readonly prepares: 'all' | 'one';
}

export interface EquivocationPlan {
  /** Describes for the trace how the forks differ from the original chain. */
  readonly what?: string;
  /** How many entries of the term all chains share. */
  readonly common: number;
  /** One function for each fork, which derives the fork's entries from those of the honest core. */
  readonly rewrites: readonly EntryRewrite[];
  /** Assigns a chain to each voter. Chain 0 is that of the honest core. */
  readonly draw: (draws: number) => ReadonlyMap<NodeId, number>;
  readonly redrawMs: number;
  readonly prepares: EquivocationStyle['prepares'];
}

function planIn(style: EquivocationStyle, me: Traitor): EquivocationPlan {
  const { chains, flavour } = style;
  const rewrites = Array.from({ length: chains }, (_, i) => rewriteAs(flavour, i + 1));
  return { ...style, rewrites, draw: (draws) => sidesFor(me, style, draws) };
}

/** Returns a plan that keeps the given voters on one fork for the whole term. */
export function singleForkEquivocation(
  { coordinator }: Traitor,
  victims: readonly NodeId[],
  { what, common, rewrite }: { what: string; common: number; rewrite: EntryRewrite },
): EquivocationPlan {
  const sides = new Map(coordinator.honest.map((id) => [id, victims.includes(id) ? 1 : 0]));
  return { what, common, rewrites: [rewrite], draw: () => sides, redrawMs: 0, prepares: 'all' };
}

function drawStyle({ random }: Traitor): EquivocationStyle {
  return {
    chains: random.pick([1, 1, 2]),
    flavour: random.pick<RewriteKind>(['time', 'order', 'others']),
    common: random.pick([0, 0, 1, 2, 5, 20]),
    assignment: random.chance(1, 3) ? 'alone' : 'drawn',
    redrawMs: random.pick([0, 0, 100, 500, 2_000]),
    prepares: random.pick(['all', 'one']),
  };
}

export class EquivocationAttack implements TangaroaAttack {
  readonly #me: Traitor;
  readonly #drawPlan: (me: Traitor) => EquivocationPlan;
  #plan: EquivocationPlan;
  #term = 0;
  #chains: readonly ForkedChain[] = [];
  /** The chain of each voter; 0 is the chain of the honest core. */
  #sides: ReadonlyMap<NodeId, number> = new Map();
  /** The chain that each voter was on when the traitor last sent it an AppendEntries. */
  readonly #before = new Map<NodeId, number>();
  #preparedRecipients: ReadonlySet<NodeId> = new Set();
  #redrawAtMs = 0;
  /** How often chains were assigned in this term. */
  #draws = 0;

  constructor(me: Traitor, draw: (me: Traitor) => EquivocationPlan) {
    this.#me = me;
    this.#drawPlan = draw;
    this.#plan = draw(me);
  }

  #enter(term: number): void {
    const me = this.#me;
    if (term !== this.#term) this.#begin(term);
    else if (this.#plan.redrawMs === 0 || me.nowMs < this.#redrawAtMs) return;
    this.#redrawAtMs = me.nowMs + this.#plan.redrawMs;
    for (const [peer, side] of this.#sides)
      if (!this.#before.has(peer)) this.#before.set(peer, side);
    this.#sides = this.#plan.draw(this.#draws++);
    this.#preparedRecipients = drawPreparedRecipients(me, this.#sides);
    if ([...this.#sides.values()].every((side) => side === 0)) return;
    const victims = [...this.#sides].map(([peer, side]) => `${peer} ${side + 1}`).join(', ');
    const { what } = this.#plan;
    const how = what === undefined ? '' : `, ${what}`;
    me.log(`term ${term}${how}: the log sent to each peer: ${victims}`);
  }

  #begin(term: number): void {
    this.#term = term;
    this.#plan = this.#drawPlan(this.#me);
    const { rewrites, common } = this.#plan;
    this.#before.clear();
    this.#draws = 0;
    this.#chains = rewrites.map((each) => {
      return new ForkedChain(this.#me, { term, common, rewrite: each });
    });
  }

  #chainOf(peer: NodeId): ForkedChain | null {
    return this.#chains[(this.#sides.get(peer) ?? 0) - 1] ?? null;
  }

  onSend(message: PeerMessage, to: NodeId): readonly PeerMessage[] {
    if (message.signed.signer !== this.#me.id || this.#me.coordinator.isTraitor(to))
      return [message];
    const other = this.#translateFor(to, message);
    return other === null ? [] : [other];
  }

  #translateFor(to: NodeId, message: PeerMessage): PeerMessage | null {
    switch (message.kind) {
      case 'append-entries':
        this.#enter(message.signed.statement.term);
        // Extend every fork along with the original chain, even if no voter is on that fork now.
        for (const chain of this.#chains) chain.append(message);
        return this.#append(to, message);
      case 'append-entries-response':
        return message.signed.statement.term === this.#term ? this.#response(to, message) : message;
      case 'entries':
        // Do not serve the original chain to a voter that is on a fork, because the voter could then convict the
        // traitor.
        return message.body.leader?.signer === this.#me.id && this.#chainOf(to)?.hasForked === true
          ? null
          : message;
      default:
        return message;
    }
  }

  /**
   * Translates an AppendEntries to the voter's chain. A voter that has just switched chains gets all entries from the
   * fork point at once, because fetching them would take too long.
   */
  #append(to: NodeId, message: AppendEntries): AppendEntries {
    const side = this.#sides.get(to) ?? 0;
    const before = this.#before.get(to) ?? side;
    const chain = this.#chains[side - 1] ?? null;
    const shown = chain ?? this.#chains[before - 1] ?? null;
    if (before === side || shown === null) return chain?.append(message) ?? message;
    this.#before.set(to, side);
    return shown.appendFromForkPoint(message, chain === null ? 'first' : 'other');
  }

  /**
   * Translates the traitor's Response to the peer's chain. Depending on the plan, all voters or only selected ones get
   * a prepared position.
   */
  #response(to: NodeId, { signed }: AppendEntriesResponse): AppendEntriesResponse {
    const chain = this.#chainOf(to);
    const accepted = chain?.at(signed.statement.accepted) ?? signed.statement.accepted;
    const prepares = this.#plan.prepares === 'all' || this.#preparedRecipients.has(to);
    return this.#me.forge.response(
      this.#me.id,
      this.#term,
      accepted,
      prepares ? accepted : NO_POSITION,
    );
  }

  onReceive(message: IncomingMessage, from: SenderId): readonly IncomingMessage[] {
    if (message.kind === 'evidence' && this.#me.coordinator.isTraitor(message.body.culprit))
      return [];
    if (message.kind !== 'fetch-entries') return [message];
    for (const chain of this.#chains) {
      const answer = chain.answer(message.body);
      if (answer === null) continue;
      this.#me.log(`serves ${from} the other log up to ${message.body.head.index}`);
      this.#me.send(from as NodeId, answer);
      return [];
    }
    return [message];
  }
}

function sidesFor(
  me: Traitor,
  style: EquivocationStyle,
  draws: number,
): ReadonlyMap<NodeId, number> {
  const { assignment, chains } = style;
  return assignment === 'together'
    ? new Map(me.coordinator.honest.map((peer) => [peer, draws % (chains + 1)]))
    : drawSides(me, style);
}

/** Assigns voters to chains so that at least two honest voters, if there are two, get different ones. */
function drawSides(
  me: Traitor,
  { chains, assignment }: EquivocationStyle,
): ReadonlyMap<NodeId, number> {
  const { random, coordinator } = me;
  const one = random.pick(coordinator.honest);
  const side = random.between(1, chains);
  const others = coordinator.honest.filter((peer) => peer !== one);
  const sides = others.map(() => (assignment === 'alone' ? 0 : random.below(chains + 1)));
  if (sides.every((other) => other === side)) sides[random.below(sides.length)] = 0;
  return new Map([[one, side], ...others.map((peer, i) => [peer, sides[i] ?? 0] as const)]);
}

function drawPreparedRecipients(
  me: Traitor,
  sides: ReadonlyMap<NodeId, number>,
): ReadonlySet<NodeId> {
  const bySide = new Map<number, NodeId[]>();
  for (const [peer, side] of sides) bySide.set(side, [...(bySide.get(side) ?? []), peer]);
  return new Set([...bySide.values()].map((peers) => me.random.pick(peers)));
}

/** Like the attack `equivocate`, but with a fixed style. */
export function makeEquivocationAttack(style: EquivocationStyle): TangaroaAttackDescriptor['make'] {
  return (me) => new EquivocationAttack(me, () => planIn(style, me));
}

const equivocate: TangaroaAttackDescriptor = {
  name: 'equivocate',
  tries:
    'leads two or three conflicting logs in one term, each for different voters (N2: one log per term; V1)',
  make: (me) => new EquivocationAttack(me, () => planIn(drawStyle(me), me)),
};

/**
 * The time between chain switches. It is long enough for entries to commit before they are replaced, and short enough
 * for the traitor to send the whole other chain.
 */
const REWRITE_MS = 400;

const rewrite: TangaroaAttackDescriptor = {
  name: 'rewrite-history',
  tries: 'shows all voters one log, and later another of the same term (N2, E5; V1)',
  make: makeEquivocationAttack({
    chains: 1,
    flavour: 'others',
    common: 1,
    assignment: 'together',
    redrawMs: REWRITE_MS,
    prepares: 'all',
  }),
};

export const EQUIVOCATION_ATTACKS: readonly TangaroaAttackDescriptor[] = [equivocate, rewrite];
