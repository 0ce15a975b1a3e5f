/**
 * Checks that `specification/rules.ts` allows each signature and each commit of an honest node. It also checks that a
 * node sends a message only after everything that the message promises is durable (N3, N4, E3, E6).
 */
import type {
  CompactionRecord,
  RecoveredState,
  StoreRecord,
} from '../../../../src/consensus/model/record.ts';
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type {
  AppendEntriesResponse,
  PeerMessage,
} from '../../../../src/consensus/model/message.ts';
import type { NodeStatement, Signed } from '../../../../src/consensus/model/statement.ts';
import {
  SpecConformanceTracker,
  type SpecViolation,
  type SpecTrackerOptions,
} from '../specification/conformance.ts';
import { COMMITTED_REPLY_RULE, type SpecEntry } from '../specification/rules.ts';
import { InvariantViolation, type AppliedEntry, type InvariantChecker } from './checker.ts';

/**
 * Everything that a disk has ever held. Data that was deleted later still counts, because it was durable when the node
 * promised it.
 */
interface Disk {
  readonly has: Set<string>;
  /** The term in which the node restarted. */
  restarted: string | null;
}

export class SpecificationChecker implements InvariantChecker {
  readonly name = 'specification';
  readonly #options: SpecTrackerOptions;
  readonly #tracker: SpecConformanceTracker;
  readonly #disks = new Map<NodeId, Disk>();
  /** The last entry that each node has committed. */
  readonly #committed = new Map<NodeId, SpecEntry | null>();
  /** The newest Response of each node. */
  readonly #responses = new Map<NodeId, AppendEntriesResponse>();
  /** The newest vote that each running process has signed. It may still wait for the disk. */
  readonly #votes = new Map<NodeId, Signed>();

  constructor(options: SpecTrackerOptions) {
    this.#options = options;
    this.#tracker = new SpecConformanceTracker(options);
  }

  get tallies(): Readonly<Record<string, number>> {
    return { 'steps followed': this.#tracker.steps };
  }

  #diskOf(node: NodeId): Disk {
    const disk = this.#disks.get(node) ?? { has: new Set(), restarted: null };
    this.#disks.set(node, disk);
    return disk;
  }

  /**
   * Records everything that the node recovered as durable, because the previous process's last write may have completed
   * after that process ended.
   */
  started(node: NodeId, { genesis, recent, tail, term, prepared, commit }: RecoveredState): void {
    this.#votes.delete(node);
    const entries = [genesis, ...recent, ...tail];
    this.#tracker.learn(entries);
    const disk = this.#diskOf(node);
    for (const { hash } of entries) disk.has.add(`entry ${hash}`);
    for (const certificate of [genesis, prepared, commit, term?.lock.certificate])
      disk.has.add(`certificate ${certificate?.hash}`);
    disk.restarted = term === null ? null : termOf(term);
    if (disk.restarted !== null) disk.has.add(disk.restarted);
    // Record the Suspects in the term's proof, because a sole voter begins a term with its own Suspect, which it may
    // never have sent.
    if (term?.proof.type === 'suspicion')
      this.#assertNoViolation(this.#tracker.signed(term.proof.certificate.suspects));
  }

  /** K4: counts all entries that the node's snapshot covers as durable. */
  opened(node: NodeId, base: CompactionRecord | null): void {
    const { has } = this.#diskOf(node);
    for (const { statement } of base?.checkpoints ?? [])
      for (const hash of this.#tracker.logOf(statement.hash)) has.add(`entry ${hash}`);
  }

  storing(_node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) if (record.type === 'entry') this.#tracker.learn([record.entry]);
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    const { has } = this.#diskOf(node);
    for (const record of records) {
      if (record.type === 'entry') has.add(`entry ${record.entry.hash}`);
      if (record.type === 'prepared') has.add(`certificate ${record.certificate.hash}`);
      if (record.type === 'term') has.add(termOf(record.record));
      if (record.type === 'base') this.opened(node, record.record);
      if (record.type !== 'epoch') continue;
      // G5: an epoch's first entry needs no further certificate to serve as a base, so record both as durable.
      const { hash } = record.proof.entry;
      has.add(`entry ${hash}`).add(`certificate ${hash}`);
    }
  }

  /** Forgets the old disk, because the node's new key has not promised anything yet. */
  diskReplaced(node: NodeId): void {
    this.#disks.delete(node);
  }

  signed(node: NodeId, signed: Signed): void {
    const { statement } = signed;
    this.#recordEarlierSignature(node, statement);
    if (statement.kind === 'vote' || statement.kind === 'request-vote')
      this.#votes.set(node, signed);
    if (statement.kind === 'append-entries-response')
      this.#responses.set(node, { kind: statement.kind, signed: { ...signed, statement } });
    if (statement.kind !== 'shared-reply') return;
    const { rule, says, allows } = COMMITTED_REPLY_RULE;
    if (!allows(statement, this.#committed.get(node) ?? null))
      this.#fail(rule, says, `${node} signs results for entry ${statement.index}`);
  }

  /**
   * Signatures are usually recorded when they are sent. But E3 concerns the order in which they were made, and a voter may
   * defer a Response (C7), or hold a vote for its disk. So each is recorded before one of another term can overtake it.
   */
  #recordEarlierSignature(node: NodeId, next: NodeStatement): void {
    const response = this.#responses.get(node)?.signed;
    if (response !== undefined && isOfLowerTerm(response.statement, next))
      this.#assertNoViolation(this.#tracker.signed([response]));
    const vote = this.#votes.get(node);
    if (
      next.kind === 'append-entries-response' &&
      vote !== undefined &&
      isOfLowerTerm(next, vote.statement)
    )
      this.#assertNoViolation(this.#tracker.signed([vote]));
  }

  committed(node: NodeId, entries: readonly Entry[]): void {
    this.#tracker.learn(entries);
    const last = entries.at(-1);
    if (last !== undefined) this.#committed.set(node, this.#tracker.entryOf(last.hash));
  }

  /**
   * Checks a commit. The node's newest Response is recorded first, because a node may count it for a commit before
   * sending it (N3).
   */
  applied(node: NodeId, { hash }: AppliedEntry): void {
    const own = this.#responses.get(node);
    if (own !== undefined) this.#assertNoViolation(this.#tracker.sent(own));
    this.#assertNoViolation(this.#tracker.committed(node, hash as Hash));
  }

  /**
   * Called when an honest node sends a message. `isWatched` is false if the node runs on an old copy of its disk and
   * has forgotten what it signed (B6). The message is then recorded, but not checked.
   */
  sent(node: NodeId, message: PeerMessage, isWatched = true): void {
    const { signer, statement } = message.signed;
    const violations = this.#tracker.sent(message);
    if (!isWatched) return;
    if (signer === node) this.#assertDurable(node, statement);
    if (statement.kind === 'vote' && !this.#tracker.knows(statement.base.hash))
      this.#fail(
        'E2',
        'Candidates prove their logs.',
        `${node} votes for a log no honest node has`,
      );
    this.#assertNoViolation(violations);
  }

  #assertNoViolation(violations: readonly SpecViolation[]): void {
    for (const { node, rule, text } of violations)
      if (this.#options.isHonest(node)) this.#fail(rule.rule, rule.says, text);
  }

  #assertDurable(node: NodeId, statement: NodeStatement): void {
    const { has, restarted } = this.#diskOf(node);
    const missing = promisesOf(statement).find((promise) => !has.has(promise));
    const does = `${node} sends ${statement.kind}`;
    if (missing !== undefined)
      this.#fail(
        'N3',
        'A node sends a message only when all that it promises is durable.',
        `${does}, and has no ${missing}`,
      );
    const { kind } = statement;
    if ((kind === 'append-entries' || kind === 'request-vote') && termOf(statement) === restarted)
      this.#fail(
        'E6',
        'A node that restarts in a term of its own no longer leads that term.',
        does,
      );
  }

  #fail(rule: string, says: string, text: string): never {
    throw new InvariantViolation(this.name, `${rule}: ${says} But ${text}`);
  }
}

function isOfLowerTerm(a: NodeStatement, b: NodeStatement): boolean {
  return 'term' in a && 'term' in b && a.epoch === b.epoch && a.term < b.term;
}

function termOf({ epoch, term }: { readonly epoch: number; readonly term: number }): string {
  return `record of term ${term} in epoch ${epoch}`;
}

/** N3, E6: the data that must be durable before a node makes this statement. */
function promisesOf(statement: NodeStatement): readonly string[] {
  if (!('term' in statement)) return [];
  const term = termOf(statement);
  switch (statement.kind) {
    case 'request-vote':
      return [term, `entry ${statement.base.hash}`];
    case 'vote-refusal':
      return [term, `certificate ${statement.base.hash}`];
    case 'append-entries-response': {
      const { accepted, prepared } = statement;
      return [
        term,
        ...(accepted.index === 0 ? [] : [`entry ${accepted.hash}`]),
        ...(prepared.index === 0 ? [] : [`certificate ${prepared.hash}`]),
      ];
    }
    default:
      return [term];
  }
}
