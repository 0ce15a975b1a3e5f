/** A fork of the log within one term. It has one entry for each entry that the traitor's honest core proposes. */
import { positionOf, type Entry, type HashedHeader } from '../../../src/consensus/model/entry.ts';
import type { Hash, LogIndex } from '../../../src/consensus/model/ids.ts';
import type {
  AppendEntries,
  FetchEntriesBody,
  PeerMessage,
} from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { AppendEntriesStatement, Signed } from '../../../src/consensus/model/statement.ts';
import type { Traitor } from '../traitor.ts';

/** Returns the fork's version of an entry, following `parent`. Returning `entry` itself keeps it unchanged. */
export type EntryRewrite = (entry: Entry, parent: HashedHeader, me: Traitor) => Entry;

export interface ForkedChainOptions {
  readonly term: number;
  /** How many entries of the term the fork shares with the honest core's chain. */
  readonly common: number;
  readonly rewrite: EntryRewrite;
}

const WHOLE_MAX = 100;
const ANSWERED_ENTRIES_MAX = 64;
const ANSWERED_HEADERS_MAX = 512;

export class ForkedChain {
  readonly term: number;
  readonly #me: Traitor;
  readonly #rewrite: EntryRewrite;
  #common: number;
  /** The fork's entries, keyed by the hash of the original entry that each replaces. */
  readonly #others = new Map<Hash, Entry>();
  /** The fork's entries, keyed by their own hash. */
  readonly #own = new Map<Hash, Entry>();
  /** Each original entry with its replacement, in log order from the fork point. */
  readonly #pairs: { readonly first: Entry; readonly other: Entry }[] = [];
  readonly #seen = new Set<Hash>();
  readonly #appends = new WeakMap<AppendEntries, AppendEntries>();
  /** The leader's signed statements, by the hash of their head. */
  readonly #statements = new Map<Hash, Signed<AppendEntriesStatement>>();

  constructor(me: Traitor, { term, common, rewrite }: ForkedChainOptions) {
    this.#me = me;
    this.term = term;
    this.#common = common;
    this.#rewrite = rewrite;
  }

  get hasForked(): boolean {
    return this.#own.size > 0;
  }

  /** Translates a position on the honest core's chain to the corresponding position on the fork. */
  at(position: Position): Position {
    const other = this.#others.get(position.hash);
    return other === undefined ? position : positionOf(other);
  }

  /**
   * Translates an AppendEntries to the fork. Its sequence number and the entries before the fork point stay unchanged.
   */
  append(message: AppendEntries): AppendEntries {
    const known = this.#appends.get(message);
    if (known !== undefined) return known;
    const entries = message.entries.map((entry) => this.#other(entry));
    const { statement } = message.signed;
    const [previous, head] = [this.at(statement.previous), this.at(statement.head)];
    const isShared = head.hash === statement.head.hash && previous.hash === statement.previous.hash;
    const other = isShared ? message : this.#sign(message, previous, head, entries);
    this.#appends.set(message, other);
    return other;
  }

  /**
   * Builds the AppendEntries for a voter that switches chains. It contains all entries of the chosen chain from the
   * fork point on.
   */
  appendFromForkPoint(message: AppendEntries, which: 'first' | 'other'): AppendEntries {
    const translated = which === 'first' ? message : this.append(message);
    const { head, term, sequence } = translated.signed.statement;
    const entries = this.#pairs.map((pair) => pair[which]);
    const end = entries.findIndex(({ hash }) => hash === head.hash);
    const lowest = entries[0];
    if (end < 0 || end >= WHOLE_MAX || lowest === undefined) return translated;
    const { parent, index } = lowest.header;
    const previous = { index: (index - 1) as LogIndex, hash: parent };
    const fields = { term, previous, head, sequence };
    const all = this.#me.forge.append(
      this.#me.id,
      fields,
      entries.slice(0, end + 1),
      translated.commit,
    );
    this.#statements.set(head.hash, all.signed);
    return all;
  }

  #sign(
    { signed, commit }: AppendEntries,
    previous: Position,
    head: Position,
    entries: readonly Entry[],
  ): AppendEntries {
    const { term, sequence } = signed.statement;
    // Omit a commit certificate for a replaced entry, because it would reveal the fork.
    const proof = commit === null || this.#others.has(commit.hash) ? null : commit;
    const fields = { term, previous, head, sequence };
    const message = this.#me.forge.append(this.#me.id, fields, entries, proof);
    this.#statements.set(head.hash, message.signed);
    return message;
  }

  #other(entry: Entry): Entry {
    if (this.#seen.has(entry.hash)) return this.#others.get(entry.hash) ?? entry;
    this.#seen.add(entry.hash);
    const parent = this.#others.get(entry.header.parent);
    if (parent === undefined && this.#common > 0) {
      this.#common--;
      return entry;
    }
    const made = this.#rewrite(entry, parent ?? below(entry), this.#me);
    if (made.hash === entry.hash) return entry;
    this.#others.set(entry.hash, made);
    this.#own.set(made.hash, made);
    this.#pairs.push({ first: entry, other: made });
    return made;
  }

  /** Answers a fetch request. Returns null if the requested head is not on the fork. */
  answer(body: FetchEntriesBody): PeerMessage | null {
    const leader = this.#statements.get(body.head.hash);
    return leader === undefined ? null : forgeFetchResponse(this.#me, body, leader, this.#own);
  }
}

/**
 * Builds the answer to a fetch: the entries up to the requested head, and the leader's statement for that head. It
 * looks for each entry in `own`, and then among the overheard entries.
 */
export function forgeFetchResponse(
  me: Traitor,
  { from, head }: FetchEntriesBody,
  leader: Signed<AppendEntriesStatement>,
  own: ReadonlyMap<Hash, Entry>,
): PeerMessage | null {
  const chain: Entry[] = [];
  for (let { index, hash }: Position = head; index >= from; index = (index - 1) as LogIndex) {
    const entry = own.get(hash) ?? me.coordinator.overheard.entryAt({ hash });
    if (entry?.header.index !== index) return null;
    chain.push(entry);
    hash = entry.header.parent;
  }
  chain.reverse();
  const entries = chain.slice(0, ANSWERED_ENTRIES_MAX);
  const headers = chain.slice(ANSWERED_ENTRIES_MAX).map(({ header }) => header);
  if (entries.length === 0 || headers.length > ANSWERED_HEADERS_MAX) return null;
  const body = { entries, headers, leader, commit: null };
  return me.forge.body(me.id, { kind: 'entries', body });
}

/** A stand-in for the entry's parent, with just the fields that are needed to build a child. */
function below({ header }: Entry): HashedHeader {
  const index = (header.index - 1) as LogIndex;
  return { header: { ...header, index }, hash: header.parent };
}
