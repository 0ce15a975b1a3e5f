/** One checker for each safety property in figure 3 of the Raft paper. */
import { equalBytes } from '../../../../../src/base/bytes.ts';
import type { CoreStatus, Effect } from '../../../../../src/consensus/core.ts';
import type { Entry } from '../../../../../src/consensus/model/entry.ts';
import type { Hash, NodeId, Term } from '../../../../../src/consensus/model/ids.ts';
import type { RecoveredState } from '../../../../../src/consensus/model/record.ts';
import type { RaftMessage } from '../../../../../src/consensus/raft/message.ts';
import { InvariantViolation, type InvariantChecker } from '../../checkers/checker.ts';

/** Election Safety: at most one leader can be elected in a given term. */
export class ElectionSafetyChecker implements InvariantChecker<RaftMessage> {
  readonly name = 'election safety';
  readonly #leaders = new Map<Term, string>();
  readonly #lives = new Map<NodeId, number>();

  /** Counts restarts. A leader that leads the same term again after a restart counts as a second leader. */
  started(node: NodeId): void {
    this.#lives.set(node, (this.#lives.get(node) ?? 0) + 1);
  }

  decided(node: NodeId, effects: readonly Effect<RaftMessage>[], status: () => CoreStatus): void {
    if (effects.length === 0) return;
    const { role, term } = status();
    if (role !== 'leader') return;
    const leader = `${node} in its life ${this.#lives.get(node) ?? 0}`;
    const known = this.#leaders.get(term) ?? leader;
    if (known !== leader)
      throw new InvariantViolation(
        this.name,
        `term ${term} has two leaders: ${known}, and ${leader}`,
      );
    this.#leaders.set(term, leader);
  }
}

/** Leader Append-Only: a leader never overwrites or deletes entries in its log; it only appends. */
export class LeaderAppendOnlyChecker implements InvariantChecker<RaftMessage> {
  readonly name = 'append-only';
  readonly #logs = new Logs();

  started(node: NodeId, recovered: RecoveredState): void {
    this.#logs.started(node, recovered);
  }

  decided(node: NodeId, effects: readonly Effect<RaftMessage>[], status: () => CoreStatus): void {
    if (effects.some(({ type }) => type === 'store') && status().role === 'leader')
      this.#assertOnlyAppends(node, effects);
    this.#logs.decided(node, effects);
  }

  #assertOnlyAppends(node: NodeId, effects: readonly Effect<RaftMessage>[]): void {
    let next = this.#logs.of(node).length;
    for (const effect of effects) {
      if (effect.type !== 'store') continue;
      for (const record of effect.records) {
        if (record.type === 'drop')
          throw new InvariantViolation(
            this.name,
            `${node} leads, and drops entry ${record.position.index}`,
          );
        if (record.type !== 'entry') continue;
        const { index } = record.entry.header;
        if (index !== next)
          throw new InvariantViolation(
            this.name,
            `${node} leads, and writes index ${index}, but its next index is ${next}`,
          );
        next++;
      }
    }
  }
}

/**
 * Log Matching: if two logs contain an entry with the same index and term, then the logs are identical in all entries
 * up through the given index. The checker verifies that entries with the same index and term have the same content and
 * parent, which implies this by induction.
 */
export class LogMatchingChecker implements InvariantChecker<RaftMessage> {
  readonly name = 'log matching';
  readonly #entries = new Map<Hash, { readonly entry: Entry; readonly node: NodeId }>();

  decided(node: NodeId, effects: readonly Effect<RaftMessage>[]): void {
    for (const effect of effects) {
      if (effect.type !== 'store') continue;
      for (const record of effect.records)
        if (record.type === 'entry') this.#note(node, record.entry);
    }
  }

  #note(node: NodeId, entry: Entry): void {
    const known = this.#entries.get(entry.hash);
    if (known === undefined) return void this.#entries.set(entry.hash, { entry, node });
    if (known.entry === entry) return;
    const { index, term, parent, timestamp } = entry.header;
    const isSame =
      known.entry.header.parent === parent &&
      known.entry.header.timestamp === timestamp &&
      equalBytes(known.entry.payload, entry.payload);
    if (!isSame)
      throw new InvariantViolation(
        this.name,
        `${node} and ${known.node} have different entries ${index} of term ${term}`,
      );
  }
}

interface ElectedLeader {
  readonly node: NodeId;
  /** The leader's log when it was elected. */
  readonly log: readonly Hash[];
}

interface CommittedEntry {
  readonly hash: Hash;
  /** The lowest term in which a node reported the entry as committed. It may have been committed earlier. */
  readonly term: Term;
}

/**
 * Leader Completeness: if a log entry is committed in a given term, then that entry will be present in the logs of the
 * leaders for all higher-numbered terms.
 */
export class LeaderCompletenessChecker implements InvariantChecker<RaftMessage> {
  readonly name = 'leader completeness';
  readonly #logs = new Logs();
  readonly #leaders = new Map<Term, ElectedLeader>();
  readonly #committed: CommittedEntry[] = [];
  checked = 0;

  get tallies(): Readonly<Record<string, number>> {
    return { 'elections checked': this.checked };
  }

  started(node: NodeId, recovered: RecoveredState): void {
    this.#logs.started(node, recovered);
  }

  decided(node: NodeId, effects: readonly Effect<RaftMessage>[], status: () => CoreStatus): void {
    if (effects.length === 0) return;
    this.#logs.decided(node, effects);
    const { role, term } = status();
    if (role === 'leader' && !this.#leaders.has(term)) this.#elected(node, term);
    for (const effect of effects)
      if (effect.type === 'apply') for (const entry of effect.entries) this.#commits(entry, term);
  }

  #elected(node: NodeId, term: Term): void {
    const elected = { node, log: [...this.#logs.of(node)] };
    this.#leaders.set(term, elected);
    this.checked++;
    for (const [index, committed] of this.#committed.entries())
      if (committed !== undefined && committed.term < term)
        this.#assertHasEntry(term, elected, index, committed);
  }

  #commits({ header, hash }: Entry, term: Term): void {
    const known = this.#committed[header.index];
    if (known !== undefined && known.term <= term) return;
    const committed = { hash, term };
    this.#committed[header.index] = committed;
    for (const [later, elected] of this.#leaders)
      if (later > term) this.#assertHasEntry(later, elected, header.index, committed);
  }

  #assertHasEntry(
    term: Term,
    { node, log }: ElectedLeader,
    index: number,
    committed: CommittedEntry,
  ): void {
    if (log[index] !== committed.hash)
      throw new InvariantViolation(
        this.name,
        `${node} leads term ${term} without entry ${index} (${committed.hash}), committed in term ${committed.term}`,
      );
  }
}

/**
 * State Machine Safety: if a server has applied a log entry at a given index to its state machine, no other server will
 * ever apply a different log entry for the same index. The checker also compares payloads, because a faulty node can
 * create different entries with the same index and term.
 */
export class StateMachineSafetyChecker implements InvariantChecker {
  readonly name = 'state machine safety';
  readonly #entries = new Map<number, { readonly entry: Entry; readonly node: NodeId }>();

  committed(node: NodeId, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { index } = entry.header;
      const known = this.#entries.get(index);
      if (known === undefined) this.#entries.set(index, { entry, node });
      else if (!areSame(known.entry, entry))
        throw new InvariantViolation(
          this.name,
          `${node} and ${known.node} apply different entries at ${index}: ${describeEntry(entry)}, and ${describeEntry(known.entry)}`,
        );
    }
  }
}

function areSame(a: Entry, b: Entry): boolean {
  return a === b || (a.hash === b.hash && equalBytes(a.payload, b.payload));
}

function describeEntry({ header, content }: Entry): string {
  const size = content.kind === 'batch' ? `${content.requests.length} requests` : content.kind;
  return `one of term ${header.term} (${size})`;
}

/** The log of each node as its core has it, including entries that are not durable yet. */
class Logs {
  readonly #logs = new Map<NodeId, Hash[]>();

  /** The hashes of a node's entries by index; index 0 is unused. */
  of(node: NodeId): readonly Hash[] {
    return this.#logs.get(node) ?? [];
  }

  /**
   * Resets a restarted node's log to the one on its disk. Entries below the recovered ones are kept, because they are
   * committed and never change.
   */
  started(node: NodeId, { recent, tail }: RecoveredState): void {
    const log: Hash[] = this.of(node).slice(0, recent[0]?.header.index ?? 0);
    for (const { header, hash } of [...recent, ...tail]) log[header.index] = hash;
    this.#logs.set(node, log);
  }

  decided(node: NodeId, effects: readonly Effect<RaftMessage>[]): void {
    const log = this.#logs.get(node);
    if (log === undefined) return;
    for (const effect of effects) {
      if (effect.type !== 'store') continue;
      for (const record of effect.records) {
        if (record.type === 'drop') log.length = Math.min(log.length, record.position.index);
        else if (record.type === 'entry') log[record.entry.header.index] = record.entry.hash;
      }
    }
  }
}
