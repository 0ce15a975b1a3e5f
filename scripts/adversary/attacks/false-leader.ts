/**
 * Lets a traitor act as a leader without its honest core, from any base, and with any bundle as the proof of its
 * election.
 */
import type {
  EntryContent,
  Entry,
  VoteBundle,
  HashedHeader,
} from '../../../src/consensus/model/entry.ts';
import type { Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import type {
  AppendEntries,
  FetchEntriesBody,
  PeerMessage,
} from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { AppendEntriesStatement, Signed } from '../../../src/consensus/model/statement.ts';
import type { IncomingMessage, SenderId } from '../attack.ts';
import type { Traitor } from '../traitor.ts';
import { forgeFetchResponse } from './leader-chain.ts';

export interface TraitorLeaderOptions {
  readonly term: number;
  readonly base: HashedHeader;
  /** The vote bundle for the `term` entry that opens the term. If null, the leader omits that entry. */
  readonly bundle: VoteBundle | null;
  /** The sequence number of the last AppendEntries that the traitor's core signed in this term. */
  readonly sequence: number;
  /** Whether the leader only sends heartbeats. */
  readonly ordersNothing?: boolean;
}

const HEARTBEAT_MS = 100;
/** The most entries and the longest time that a false leader uses. Both are enough to expose a bug within one term. */
const ENTRIES_MAX = 60;
const LASTS_MS = 10_000;

export class TraitorLeader {
  readonly term: number;
  readonly #me: Traitor;
  readonly #beganMs: number;
  readonly #statements = new Map<Hash, Signed<AppendEntriesStatement>>();
  readonly #entries = new Map<Hash, Entry>();
  readonly #ordersNothing: boolean;
  #tip: HashedHeader;
  #first: AppendEntries | null = null;
  #sequence: number;
  #lastMs = -HEARTBEAT_MS;
  #newest: unknown = null;

  constructor(me: Traitor, { term, base, bundle, sequence, ordersNothing }: TraitorLeaderOptions) {
    this.#me = me;
    this.term = term;
    this.#ordersNothing = ordersNothing ?? false;
    this.#beganMs = me.nowMs;
    this.#tip = base;
    this.#sequence = sequence;
    if (bundle !== null) this.#first = this.#append([{ kind: 'term', bundle }]);
  }

  get head(): Position {
    return { index: this.#tip.header.index, hash: this.#tip.hash };
  }

  get isOver(): boolean {
    return this.#me.nowMs - this.#beganMs > LASTS_MS;
  }

  #append(contents: readonly Exclude<EntryContent, { kind: 'malformed' }>[]): AppendEntries {
    const previous = this.head;
    const entries: Entry[] = [];
    for (const content of contents) {
      const entry = this.#me.forge.entry(this.#tip, this.term, content);
      this.#entries.set(entry.hash, entry);
      this.#tip = entry;
      entries.push(entry);
    }
    const fields = { term: this.term, previous, head: this.head, sequence: ++this.#sequence };
    const message = this.#me.forge.append(this.#me.id, fields, entries);
    this.#statements.set(fields.head.hash, message.signed);
    return message;
  }

  /** Proposes entries in one message, and at once claims to have prepared them. */
  propose(
    contents: readonly Exclude<EntryContent, { kind: 'malformed' }>[],
    to: readonly NodeId[],
  ): void {
    this.#sendTo(to, this.#append(contents));
    this.#sendTo(to, this.#me.forge.response(this.#me.id, this.term, this.head, this.head));
  }

  #sendTo(to: readonly NodeId[], message: PeerMessage): void {
    for (const peer of to) this.#me.send(peer, message);
  }

  /** Called with every tick: sends heartbeats, repeats the first entry for a while, and orders overheard requests. */
  tick(to: readonly NodeId[]): void {
    const { nowMs, coordinator } = this.#me;
    if (this.isOver || nowMs - this.#lastMs < HEARTBEAT_MS) return;
    this.#lastMs = nowMs;
    if (this.#first !== null && nowMs - this.#beganMs < 10 * HEARTBEAT_MS)
      this.#sendTo(to, this.#first);
    const requests = coordinator.overheard.requests.slice(-3);
    const isNew = requests.length > 0 && requests.at(-1) !== this.#newest;
    this.#newest = requests.at(-1) ?? null;
    const orders = isNew && !this.#ordersNothing && this.#entries.size < ENTRIES_MAX;
    if (orders) this.propose([{ kind: 'batch', requests }], to);
    else this.#sendTo(to, this.#append([]));
  }

  /** Answers a fetch request. Returns null if the requested head is not on this leader's chain. */
  answer(body: FetchEntriesBody): PeerMessage | null {
    const leader = this.#statements.get(body.head.hash);
    return leader === undefined ? null : forgeFetchResponse(this.#me, body, leader, this.#entries);
  }
}

/** Answers fetches for the false leader's chain, and passes all other inputs on to the honest core. */
export function interceptFetches(
  me: Traitor,
  falseLeader: TraitorLeader | null,
  message: IncomingMessage,
  from: SenderId,
): readonly IncomingMessage[] {
  const answer =
    message.kind === 'fetch-entries' ? (falseLeader?.answer(message.body) ?? null) : null;
  if (answer === null) return [message];
  me.send(from as NodeId, answer);
  return [];
}
