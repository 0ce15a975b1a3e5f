/**
 * Checks the implementation against the specification. Whatever a node signs or commits has to be a step that the rules
 * allow after all earlier signatures.
 */
import type { HashedHeader } from '../../../../src/consensus/model/entry.ts';
import type { Epoch, Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../../src/consensus/model/message.ts';
import type { NodeStatement, Signed } from '../../../../src/consensus/model/statement.ts';
import {
  logContainsEntry,
  findViolatedSigningRule,
  isVoterStepImpliedBy,
  specQuorumSize,
  addSpecVoterStep,
  type SpecEntry,
  type SigningRule,
  type SpecVoterStep,
  type SpecVoter,
  type SpecClusterState,
} from './rules.ts';

const REPORTED_SIGNATURES_MAX = 6;

const KINDS = { configuration: 'end', term: 'term', batch: 'batch' } as const;

/** A placeholder voter for checking the commits of nodes that have no vote. */
const NOBODY: SpecVoter = { isTraitor: false, signed: [] };

export interface SpecTrackerOptions {
  readonly isHonest: (node: NodeId) => boolean;
  /** Returns an epoch's voters in the order in which they lead (E1), or an empty list if the epoch has not begun. */
  readonly votersOf: (epoch: Epoch) => readonly NodeId[];
  readonly genesisOf: (epoch: Epoch) => HashedHeader;
}

interface HashedEntry extends SpecEntry {
  readonly hash: Hash;
  readonly epoch: Epoch;
  readonly below: HashedEntry | null;
}

export interface SpecViolation {
  readonly node: NodeId;
  readonly rule: SigningRule;
  /** Describes the forbidden step, and what the node had signed before. */
  readonly text: string;
}

export class SpecConformanceTracker {
  readonly #options: SpecTrackerOptions;
  readonly #entries = new Map<Hash, HashedEntry>();
  readonly #committed = new Set<SpecEntry>();
  readonly #epochs = new Map<Epoch, Map<NodeId, SpecVoter>>();
  /** How many steps were checked. */
  steps = 0;

  constructor(options: SpecTrackerOptions) {
    this.#options = options;
  }

  knows(hash: Hash): boolean {
    return this.#entries.has(hash);
  }

  /** Learns entries that a node holds or sends, in the order of the log. */
  learn(entries: readonly HashedHeader[]): void {
    for (const { header, hash } of entries) {
      if (this.knows(hash)) continue;
      const { index, term, epoch, kind, parent } = header;
      const name = `${index}/${term} (${hash.slice(0, 4)})`;
      const below = this.#entries.get(parent) ?? null;
      this.#entries.set(hash, { name, hash, index, term, epoch, kind: KINDS[kind], below });
    }
  }

  entryOf(hash: Hash): SpecEntry | null {
    return this.#entries.get(hash) ?? null;
  }

  /** The hashes of an entry and all known entries below it. */
  logOf(hash: Hash): readonly Hash[] {
    const log: Hash[] = [];
    for (let at = this.#entries.get(hash) ?? null; at !== null; at = at.below) log.push(at.hash);
    return log;
  }

  /**
   * Called when a message leaves its sender. Its signatures count only from then on, because other nodes could not know
   * them before.
   */
  sent(message: PeerMessage): readonly SpecViolation[] {
    if (message.kind === 'append-entries') this.learn(message.entries);
    if (message.kind === 'entries') this.learn(message.body.entries);
    return this.signed([...suspectsIn(message), message.signed]);
  }

  /** Checks signatures that were sent, or that were found on the disk of a restarted node. */
  signed(all: readonly Signed[]): readonly SpecViolation[] {
    return all.flatMap(({ signer, statement }) => {
      if (!('epoch' in statement)) return [];
      const voters = this.#votersOf(statement.epoch);
      // G1: skip a learner's signature, because it counts towards no quorum.
      if (!voters.has(signer)) return [];
      return this.#stepsIn(statement).flatMap((step) => this.#take(signer, step, statement.epoch));
    });
  }

  /**
   * Checks that a node was allowed to commit an entry. The certificate that commits it may be for a later entry, and of
   * a later term.
   */
  committed(node: NodeId, hash: Hash): readonly SpecViolation[] {
    const entry = this.#entries.get(hash);
    if (entry === undefined || this.#committed.has(entry)) return [];
    this.#committed.add(entry);
    const { epoch, term } = entry;
    const world = this.#worldOf(epoch);
    const prepared = world.voters
      .flatMap(({ signed }) => signed)
      .filter((one) => one.does === 'prepare' && logContainsEntry(one.entry, entry));
    const steps = [{ term, entry, certified: term }, ...prepared].map((one): SpecVoterStep => ({
      ...one,
      does: 'commit',
    }));
    const isAllowed =
      entry === world.genesis ||
      steps.some((step) => findViolatedSigningRule(step, NOBODY, world) === null);
    const voter = this.#votersOf(epoch).get(node) ?? NOBODY;
    return isAllowed ? [] : this.#check(node, steps.at(-1) as SpecVoterStep, voter, world);
  }

  #take(node: NodeId, step: SpecVoterStep, epoch: Epoch): readonly SpecViolation[] {
    const voters = this.#votersOf(epoch);
    const voter = voters.get(node) as SpecVoter;
    // Skip a step that the voter has already signed, because nodes resend old signatures, including those of others
    // (M3, B6).
    if (voter.signed.some((one) => isVoterStepImpliedBy(step, one))) return [];
    const violations = this.#check(node, step, voter, this.#worldOf(epoch));
    voters.set(node, addSpecVoterStep(voter, step));
    return violations;
  }

  #check(
    node: NodeId,
    step: SpecVoterStep,
    voter: SpecVoter,
    world: SpecClusterState,
  ): readonly SpecViolation[] {
    this.steps++;
    const rule = findViolatedSigningRule(step, voter, world);
    if (rule === null) return [];
    const before =
      voter.signed.slice(-REPORTED_SIGNATURES_MAX).map(describeStep).join(', ') || 'nothing';
    const text = `${node} was not allowed to ${describeStep(step)}. It had signed: ${before}`;
    return [{ node, rule, text }];
  }

  /**
   * The steps of the specification that a statement implies. Steps for entries that no node has stored or sent yet are
   * left out.
   */
  #stepsIn(statement: NodeStatement & { readonly epoch: Epoch }): readonly SpecVoterStep[] {
    const step = (does: SpecVoterStep['does'], hash: Hash, term: number, certified = term) => {
      const entry = this.#entries.get(hash);
      return entry === undefined ? [] : [{ does, term, entry, certified }];
    };
    switch (statement.kind) {
      case 'suspect':
        return step('want', this.#options.genesisOf(statement.epoch).hash, statement.wanted);
      // A RequestVote counts as the candidate's own vote for its base.
      case 'request-vote':
      case 'vote':
        return step('vote', statement.base.hash, statement.term, statement.baseRank.term);
      case 'append-entries':
        return step('propose', statement.head.hash, statement.term);
      case 'append-entries-response': {
        const { term, accepted, prepared } = statement;
        return [...step('accept', accepted.hash, term), ...step('prepare', prepared.hash, term)];
      }
      default:
        return [];
    }
  }

  #votersOf(epoch: Epoch): Map<NodeId, SpecVoter> {
    const known = this.#epochs.get(epoch);
    if (known !== undefined) return known;
    const { votersOf, genesisOf, isHonest } = this.#options;
    this.learn([genesisOf(epoch)]);
    const voters = new Map(
      votersOf(epoch).map((id) => [id, { isTraitor: !isHonest(id), signed: [] }]),
    );
    if (voters.size > 0) this.#epochs.set(epoch, voters);
    return voters;
  }

  #worldOf(epoch: Epoch): SpecClusterState {
    const voters = [...this.#votersOf(epoch).values()];
    const genesis = this.#entries.get(this.#options.genesisOf(epoch).hash) as SpecEntry;
    return { genesis, voters, quorum: specQuorumSize(voters.length) };
  }
}

/**
 * Returns the Suspects inside a message's proof of a term. They must be checked too, because a Suspect may never be
 * sent on its own (M5).
 */
function suspectsIn(message: PeerMessage): readonly Signed[] {
  if (message.kind === 'request-vote') return message.suspicion?.suspects ?? [];
  const proof = message.kind === 'proof' ? message.body.term : null;
  return proof?.type === 'suspicion' ? proof.certificate.suspects : [];
}

function describeStep({ does, term, entry }: SpecVoterStep): string {
  return does === 'want' ? `want term ${term}` : `${does} ${entry.name} in term ${term}`;
}
