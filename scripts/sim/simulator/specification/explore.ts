/**
 * A model checker for agreement. It enumerates all steps that the rules allow to honest voters, given f traitors and a
 * few terms and indexes. It searches for two honest nodes that commit different entries at the same index.
 *
 * - Leaders are not modelled. Voters accept whatever the rules allow, as if every leader were faulty. So any voter may
 *   be the traitor, and honest voters only differ in what they have signed.
 * - Every run can be sorted, and only sorted runs are tried: first all votes of a term, then its accept steps, then its
 *   prepare steps. This suffices because no rule depends on signatures of later terms, and the rules for accepting do
 *   not depend on what was prepared.
 */
import {
  areOnSameChain,
  logContainsEntry,
  specFaultsTolerated,
  findViolatedSigningRule,
  isVoterStepImpliedBy,
  specQuorumSize,
  SIGNING_RULES,
  addSpecVoterStep,
  type SpecEntry,
  type SigningRule,
  type SpecVoterStep,
  type SpecVoter,
  type SpecClusterState,
} from './rules.ts';

export interface AgreementModelSize {
  readonly voters: number;
  readonly terms: number;
  readonly indexes: number;
  /** How many different entries a leader may propose at one index. */
  readonly variants: number;
  /** Whether leaders may end the epoch (G2). */
  readonly ends?: boolean;
  /** Overrides the quorum size that section 1 of docs/specification/protocol.md defines. */
  readonly quorum?: number;
  readonly traitors?: number;
}

export interface AgreementModelCheckResult {
  /** How many different states were tried. */
  readonly states: number;
  /** The steps by which two honest nodes come to disagree; null if they never do. */
  readonly fork: readonly string[] | null;
}

/** A state after the votes of a term were cast. */
interface State {
  readonly term: number;
  readonly round: 'accept' | 'prepare';
  /** The honest voters. */
  readonly voters: readonly SpecVoter[];
  /** The highest entry of each chain that a node has committed. */
  readonly committed: readonly SpecEntry[];
  readonly before: State | null;
  readonly event: string;
}

const GENESIS: SpecEntry = { name: 'genesis', index: 0, term: 0, kind: 'batch', below: null };
const NEW_VOTER: SpecVoter = { isTraitor: false, signed: [] };
const TRAITOR: SpecVoter = { isTraitor: true, signed: [] };

/**
 * Searches for a disagreement that the rules allow. `without` names a rule to disable. Rules marked `isConduct` are
 * always disabled, to show that agreement does not need them.
 */
export function modelCheckAgreement(
  size: AgreementModelSize,
  without: string | null = null,
  statesMax: number = Infinity,
): AgreementModelCheckResult {
  const rules = SIGNING_RULES.filter(
    ({ rule, isConduct = false }) => rule !== without && !isConduct,
  );
  return new Explorer(size, rules).run(statesMax);
}

class Explorer {
  readonly #size: AgreementModelSize;
  readonly #rules: readonly SigningRule[];
  /** All entries that leaders can make. */
  readonly #entries: readonly SpecEntry[];
  /** Every accept step and prepare step that voters could sign, even in terms that are over. */
  readonly #steps: readonly SpecVoterStep[];
  readonly #seen = new Set<string>();

  constructor(size: AgreementModelSize, rules: readonly SigningRule[]) {
    this.#size = size;
    this.#rules = rules;
    this.#entries = makeEntries(size);
    const terms = Array.from({ length: size.terms }, (_, before) => before + 1);
    this.#steps = (['accept', 'prepare'] as const).flatMap((does) =>
      this.#entries
        .slice(1)
        .flatMap((entry) => terms.map((term) => ({ does, term, entry, certified: term }))),
    );
  }

  run(statesMax: number): AgreementModelCheckResult {
    const { voters: n, traitors = specFaultsTolerated(n) } = this.#size;
    const voters = Array.from({ length: n - traitors }, () => NEW_VOTER);
    const start = { term: 0, round: 'prepare', voters, committed: [], before: null } as const;
    const states = [this.#enterTerm({ ...start, event: '' })];
    // Search depth first, because a disagreement takes many signatures.
    for (let state = states.pop(); state !== undefined; state = states.pop()) {
      if (isForked(state.committed)) return { states: this.#seen.size, fork: historyOf(state) };
      if (this.#seen.size > statesMax) break;
      states.push(...this.#next(state).filter((next) => this.#isNew(next)));
    }
    return { states: this.#seen.size, fork: null };
  }

  #next(state: State): readonly State[] {
    const { term, round, voters } = state;
    const world = this.#worldOf(voters);
    const steps = this.#steps.filter(
      (step) => step.does === round && step.term <= term && this.#isFirstOfItsKind(step, voters),
    );
    const signed = voters.flatMap((voter, i) =>
      steps
        .filter((step) => !voter.signed.some((one) => isVoterStepImpliedBy(step, one)))
        .filter((step) => this.#allows(step, voter, world))
        .map((step) => this.#sign(state, i, step)),
    );
    if (round === 'accept') return [{ ...state, round: 'prepare' }, ...signed];
    return term < this.#size.terms ? [this.#enterTerm(state), ...signed] : signed;
  }

  /**
   * Symmetry reduction: the variants `a`, `b`, … of an entry are interchangeable, so a voter may accept `b` only after
   * some voter has signed `a`.
   */
  #isFirstOfItsKind({ does, entry }: SpecVoterStep, voters: readonly SpecVoter[]): boolean {
    if (does !== 'accept') return true;
    const isSeen = (one: SpecEntry): boolean =>
      voters.some(({ signed }) => signed.some((earlier) => logContainsEntry(earlier.entry, one)));
    for (let at: SpecEntry | null = entry; at !== null; at = at.below) {
      const twin = this.#entries[this.#entries.indexOf(at) - 1];
      if (twin !== undefined && areSymmetric(twin, at) && !isSeen(twin)) return false;
    }
    return true;
  }

  /**
   * All voters enter the next term, and vote for every base that the rules allow. A vote does not restrict what its
   * signer may do later.
   */
  #enterTerm(state: State): State {
    const term = state.term + 1;
    const world = this.#worldOf(state.voters);
    const votes = this.#entries.flatMap((entry) =>
      Array.from({ length: term }, (_, certified): SpecVoterStep => ({
        does: 'vote',
        term,
        entry,
        certified,
      })),
    );
    const voters = state.voters.map((voter) =>
      votes.filter((vote) => this.#allows(vote, voter, world)).reduce(addSpecVoterStep, voter),
    );
    const event = `all enter term ${term}`;
    return { ...state, term, round: 'accept', voters, before: state, event };
  }

  #sign(state: State, i: number, step: SpecVoterStep): State {
    const voters = state.voters.with(i, addSpecVoterStep(state.voters[i] as SpecVoter, step));
    const committed =
      step.does === 'prepare' ? this.#commit(state.committed, step, voters) : state.committed;
    const event = `voter ${i + 1} ${step.does}s ${step.entry.name} in term ${step.term}`;
    return { ...state, voters, committed, before: state, event };
  }

  /**
   * Returns the committed entries after a prepare step: `before`, plus the highest entry of the prepared log that the
   * rules now allow to commit.
   */
  #commit(
    before: readonly SpecEntry[],
    step: SpecVoterStep,
    voters: readonly SpecVoter[],
  ): readonly SpecEntry[] {
    const world = this.#worldOf(voters);
    const log = this.#entries.filter((one) => logContainsEntry(step.entry, one));
    const last = log.findLast((entry) =>
      this.#allows({ ...step, does: 'commit', entry }, TRAITOR, world),
    );
    if (last === undefined || before.some((one) => logContainsEntry(one, last))) return before;
    return [...before.filter((one) => !logContainsEntry(last, one)), last];
  }

  #worldOf(honest: readonly SpecVoter[]): SpecClusterState {
    const { voters: n, quorum = specQuorumSize(n) } = this.#size;
    const traitors = Array.from({ length: n - honest.length }, () => TRAITOR);
    return { genesis: GENESIS, voters: [...honest, ...traitors], quorum };
  }

  #allows(step: SpecVoterStep, voter: SpecVoter, world: SpecClusterState): boolean {
    return findViolatedSigningRule(step, voter, world, this.#rules) === null;
  }

  #isNew(state: State): boolean {
    const key = this.#keyOf(state);
    const isNew = !this.#seen.has(key);
    this.#seen.add(key);
    return isNew;
  }

  /**
   * Returns a key by which equivalent states are deduplicated. States are equivalent if the same steps can follow, so
   * the key ignores the order of voters. After the accept round it keeps only the entries that a quorum accepted, and
   * after a term only the votes of the next term.
   */
  #keyOf({ term, round, voters, committed }: State): string {
    const isOver = this.#rules.some(({ rule }) => rule === 'E3 (lower terms)');
    const matters = (one: SpecVoterStep): boolean =>
      !isOver || (one.term === term && (round === 'accept' || one.does !== 'accept'));
    const own = voters.map(({ signed }) => keyOf(signed.filter((one) => matters(one)))).sort();
    const world = this.#worldOf(voters);
    const certified = this.#steps.filter(
      (one) =>
        round === 'prepare' &&
        one.does === round &&
        one.term === term &&
        this.#allows(one, NEW_VOTER, world),
    );
    const chains = committed.map(({ name }) => name).sort();
    return [term, round, own.join('|'), keyOf(certified), chains.join()].join(';');
  }
}

/**
 * Builds all entries that leaders could propose. An entry's name lists the term and the variant letter of each entry in
 * its log: `1a2b` is a child of `1a`.
 */
function makeEntries({
  terms,
  indexes,
  variants,
  ends = false,
}: AgreementModelSize): readonly SpecEntry[] {
  const entries = [GENESIS];
  for (const below of entries) {
    const name = below === GENESIS ? '' : below.name;
    for (let term = Math.max(1, below.term); term <= terms && below.index < indexes; term++) {
      const kind = term > below.term ? 'term' : 'batch';
      const entry = { index: below.index + 1, term, below };
      for (const letter of 'abcd'.slice(0, variants))
        entries.push({ ...entry, name: `${name}${term}${letter}`, kind });
      if (ends && kind === 'batch')
        entries.push({ ...entry, name: `${name}${term}E`, kind: 'end' });
    }
  }
  return entries;
}

function areSymmetric(a: SpecEntry, b: SpecEntry): boolean {
  return a.below === b.below && a.term === b.term && a.kind === b.kind;
}

function keyOf(steps: readonly SpecVoterStep[]): string {
  const names = steps.map(
    ({ does, term, certified, entry }) => `${does} ${term} ${certified} ${entry.name}`,
  );
  return names.sort().join();
}

/** Whether agreement is violated: two committed logs diverge, or two different committed entries end the epoch. */
function isForked(committed: readonly SpecEntry[]): boolean {
  const ends = new Set<SpecEntry>();
  for (const one of committed)
    for (let at: SpecEntry | null = one; at !== null; at = at.below)
      if (at.kind === 'end') ends.add(at);
  return ends.size > 1 || committed.some((a) => committed.some((b) => !areOnSameChain(a, b)));
}

function historyOf({ before, event, committed }: State): readonly string[] {
  if (before === null) return [];
  const logs = committed.map(({ name }) => name).join(' and ');
  const end = isForked(committed) ? [`committed: ${logs}`] : [];
  return [...historyOf(before), event, ...end];
}
