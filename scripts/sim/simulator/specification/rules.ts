/**
 * The rules for what a voter may sign. Agreement depends on these rules of docs/specification/protocol.md. They have
 * the same numbers here, in a form that a program can check. They need no messages and no time: a voter is the list of
 * what it has signed, and everybody may know that list.
 *
 * `explore.ts` model-checks the rules for a few voters. `conformance.ts` checks the implementation against the rules in
 * every run of the simulator.
 *
 * All of this is about a single epoch. The next epoch has other voters and the same rules, and begins with the entry
 * that ended this one.
 *
 * Clients that write need no rule of their own. An early reply says that a voter has prepared an entry. So a client
 * that waits for a quorum of early replies does the same as a node that commits (C7). All other replies say that the
 * voter has committed the entry and executed the request (`COMMITTED_REPLY_RULE`). So f+1 equal replies include one
 * from an honest node that has done so (C3). This holds for any choice of voters, and also for shared replies (C10).
 *
 * `read-rules.ts` has the rules for reads.
 *
 * The following is not covered here, but tested in the simulator:
 * - Voters remember what they signed (N3, D1). The checker `specification` compares each message with its signer's
 *   disk.
 * - Every request is answered. There is no proof of this. `tangaroaLivenessBoundMs` limits the time after the faults.
 * - Which nodes may be in the next configuration (G3, G7, G9), and that no node sends messages in an epoch that is over
 *   (G6). `replacement-rules.ts` has the rules for replacing a convicted voter (G10).
 * - The content of entries and snapshots, and the spreading of evidence.
 */

/**
 * An entry of the specification. It identifies the whole log up to it (docs/specification/protocol.md, section 1). Each
 * epoch begins with its genesis entry.
 */
export interface SpecEntry {
  /** The name of the entry in reports. */
  readonly name: string;
  readonly index: number;
  readonly term: number;
  /** An entry of kind `term` opens a term. One of kind `end` contains the next configuration, and ends the epoch. */
  readonly kind: 'term' | 'batch' | 'end';
  readonly below: SpecEntry | null;
}

/**
 * What a voter does in a term. It signs every step except `commit`.
 * - `want`: it asks for the term to begin;
 * - `vote`: it agrees that the term begins with `entry` as its base;
 * - `propose`: as the leader, it proposes `entry`;
 * - `accept`: it holds the log up to `entry`;
 * - `prepare`: it knows that a quorum has accepted `entry`;
 * - `commit`: it commits `entry`, because a quorum has prepared it.
 */
export interface SpecVoterStep {
  readonly does: 'want' | 'vote' | 'propose' | 'accept' | 'prepare' | 'commit';
  readonly term: number;
  readonly entry: SpecEntry;
  /**
   * The term of the certificate that proves `entry`. For a vote this is an earlier term, and for all other steps it
   * equals `term`.
   */
  readonly certified: number;
}

export interface SpecVoter {
  /** A traitor may sign anything, so every count of signatures includes it. */
  readonly isTraitor: boolean;
  readonly signed: readonly SpecVoterStep[];
}

export interface SpecClusterState {
  readonly genesis: SpecEntry;
  /** The voters in the order in which they lead. */
  readonly voters: readonly SpecVoter[];
  readonly quorum: number;
}

/** How many of `n` voters may be traitors. Two quorums share f+1 voters, and the honest voters alone are a quorum. */
export const specFaultsTolerated = (n: number): number => Math.floor((n - 1) / 3);
export const specQuorumSize = (n: number): number =>
  Math.floor((n + specFaultsTolerated(n)) / 2) + 1;

export interface SigningRule {
  /** The number of the rule in docs/specification/protocol.md, with a suffix if several rules share that number. */
  readonly rule: string;
  readonly says: string;
  readonly binds: readonly SpecVoterStep['does'][];
  /**
   * Set if agreement does not depend on the rule. Such a rule keeps terms in order, or keeps honest nodes from signing
   * something that would convict them.
   */
  readonly isConduct?: true;
  readonly allows: (step: SpecVoterStep, voter: SpecVoter, world: SpecClusterState) => boolean;
}

export const SIGNING_RULES: readonly SigningRule[] = [
  // Rules for the beginning of a term.
  {
    rule: 'S1',
    says: 'A voter asks for a term only if it is less than n above a term that has begun, or if more than f others ask for it.',
    binds: ['want'],
    isConduct: true,
    allows: ({ term }, _, world) => {
      const { length: n } = world.voters;
      return (
        hasBegun(term - Math.max(1, n - 1), world) || wanting(term, world) > specFaultsTolerated(n)
      );
    },
  },
  {
    rule: 'S2',
    says: 'A term begins when a quorum asks for it or a later one. The first term of an epoch needs no quorum.',
    binds: ['vote', 'propose', 'accept', 'prepare'],
    isConduct: true,
    allows: ({ term }, _, world) => hasBegun(term, world),
  },
  {
    rule: 'E3 (lower terms)',
    says: 'A voter that has taken part in a term takes no part in lower ones.',
    binds: ['vote', 'propose', 'accept', 'prepare'],
    allows: ({ term }, { signed }) => !signed.some((one) => one.term > term && one.does !== 'want'),
  },

  // Rules for electing a leader. The leader is elected with a base: the highest entry that it can prove.
  {
    rule: 'E2',
    says: 'The log of a candidate ends at the genesis, or at an entry that a quorum accepted in a lower term.',
    binds: ['vote'],
    allows: ({ term, certified, entry }, _, world) =>
      certified < term &&
      (entry === world.genesis
        ? certified === entry.term
        : isCertified('accept', certified, entry, world)),
  },
  {
    rule: 'E3',
    says: 'The log of a candidate is at least as up to date as all that the voter prepared in lower terms.',
    binds: ['vote'],
    allows: (vote, { signed }) =>
      !signed.some(
        (one) => one.does === 'prepare' && one.term < vote.term && ranksBelow(vote, one),
      ),
  },
  {
    rule: 'E1',
    says: 'Voters lead in turn.',
    binds: ['propose'],
    isConduct: true,
    allows: ({ term }, voter, { voters, genesis }) =>
      voters[(term - genesis.term - 1) % voters.length] === voter,
  },
  {
    rule: 'E4',
    says: 'The first entry of a term builds on a log position for which a quorum voted.',
    binds: ['propose', 'accept'],
    allows: ({ term, entry }, _, world) => {
      const base = baseOf(entry, term);
      return byQuorum(
        world,
        (one) => one.does === 'vote' && one.term === term && one.entry === base,
      );
    },
  },

  // Rules for the first round, in which voters accept what the leader proposes.
  {
    rule: 'N1',
    says: 'A leader proposes a single chain, of entries of its own term.',
    binds: ['propose'],
    isConduct: true,
    allows: ({ term, entry }, voter) =>
      entry.term === term &&
      signedIn(term, voter, 'propose').every((one) => areOnSameChain(one, entry)),
  },
  {
    rule: 'N2',
    says: 'A voter accepts a single chain in a term, unless a quorum certificate of that term proves another.',
    binds: ['accept'],
    allows: ({ term, entry }, voter, world) =>
      entry.term === term &&
      signedIn(term, voter, 'accept').every(
        (one) => areOnSameChain(one, entry) || isProven(entry, one, term, world),
      ),
  },
  {
    rule: 'V3',
    says: 'A voter that changes chains never signs for the same index again: two entries at one index would convict it (V1).',
    binds: ['accept', 'prepare'],
    isConduct: true,
    allows: ({ term, entry }, voter) =>
      signedIn(term, voter, 'accept', 'prepare').every(
        (one) => areOnSameChain(one, entry) || one.index < entry.index,
      ),
  },
  {
    rule: 'G2',
    says: 'Above the entry that ends the epoch, there are only entries that open terms.',
    binds: ['propose', 'accept'],
    allows: ({ entry }, _, { genesis }) => entry.kind === 'term' || !hasEnd(entry.below, genesis),
  },

  // Rules for the second round, in which voters confirm that a quorum has accepted an entry. This round ensures that
  // every later leader learns of the entry.
  {
    rule: 'N4 (prepare)',
    says: 'A voter prepares an entry only if a quorum has accepted it.',
    binds: ['prepare', 'commit'],
    allows: ({ term, entry }, _, world) => isCertified('accept', term, entry, world),
  },
  {
    rule: 'N4 (hold)',
    says: 'A voter prepares only what it has accepted itself.',
    binds: ['prepare'],
    isConduct: true,
    allows: ({ term, entry }, voter) =>
      signedIn(term, voter, 'accept').some((one) => logContainsEntry(one, entry)),
  },
  {
    rule: 'N5',
    says: 'A quorum certificate proves only entries of its own term. Entries of earlier terms are committed indirectly, by a later entry.',
    binds: ['vote', 'prepare', 'commit'],
    allows: ({ certified, entry }) => entry.term === certified,
  },
  {
    rule: 'N4 (commit)',
    says: 'A node commits an entry only if a quorum has prepared it.',
    binds: ['commit'],
    allows: ({ term, entry }, _, world) => isCertified('prepare', term, entry, world),
  },
];

/** The rule for voters that reply to the requests of a committed entry. */
export const COMMITTED_REPLY_RULE: Pick<SigningRule, 'rule' | 'says'> & {
  /** `committed` is the last entry that the voter has committed. */
  readonly allows: (
    reply: Pick<SpecEntry, 'index' | 'term'>,
    committed: SpecEntry | null,
  ) => boolean;
} = {
  rule: 'C10',
  says: 'A voter signs results only for an entry that it has committed.',
  allows: ({ index, term }, committed) => {
    let at = committed;
    while (at !== null && at.index > index) at = at.below;
    return at?.index === index && at.term === term;
  },
};

/** The first rule that forbids a step, or null. */
export function findViolatedSigningRule(
  step: SpecVoterStep,
  voter: SpecVoter,
  world: SpecClusterState,
  rules: readonly SigningRule[] = SIGNING_RULES,
): SigningRule | null {
  const violated = rules.find(
    ({ binds, allows }) => binds.includes(step.does) && !allows(step, voter, world),
  );
  return violated ?? null;
}

/**
 * Returns the voter with one more signed step. Earlier steps that the new one implies are dropped, such as the same
 * step for a prefix of its log.
 */
export function addSpecVoterStep({ isTraitor, signed }: SpecVoter, step: SpecVoterStep): SpecVoter {
  return { isTraitor, signed: [...signed.filter((one) => !isVoterStepImpliedBy(one, step)), step] };
}

/** Whether `step` implies `one`. A vote implies nothing about the prefixes of its base. */
export function isVoterStepImpliedBy(one: SpecVoterStep, step: SpecVoterStep): boolean {
  if (one.does !== step.does || one.term !== step.term) return false;
  return one.does === 'vote'
    ? one.entry === step.entry && one.certified === step.certified
    : logContainsEntry(step.entry, one.entry);
}

export function logContainsEntry(log: SpecEntry, entry: SpecEntry): boolean {
  let at: SpecEntry | null = log;
  while (at !== null && at.index > entry.index) at = at.below;
  return at === entry;
}

export function areOnSameChain(a: SpecEntry, b: SpecEntry): boolean {
  return a.index >= b.index ? logContainsEntry(a, b) : logContainsEntry(b, a);
}

/** Counts the voters that have signed a step for which `has` is true. Traitors always count. */
function count({ voters }: SpecClusterState, has: (signed: SpecVoterStep) => boolean): number {
  return voters.filter(({ isTraitor, signed }) => isTraitor || signed.some(has)).length;
}

function byQuorum(world: SpecClusterState, has: (signed: SpecVoterStep) => boolean): boolean {
  return count(world, has) >= world.quorum;
}

function wanting(term: number, world: SpecClusterState): number {
  return count(world, (one) => one.does === 'want' && one.term >= term);
}

function hasBegun(term: number, world: SpecClusterState): boolean {
  return term <= world.genesis.term + 1 || wanting(term, world) >= world.quorum;
}

/** N4: whether a quorum has accepted or prepared a log with `entry` in this term. */
function isCertified(
  does: 'accept' | 'prepare',
  term: number,
  entry: SpecEntry,
  world: SpecClusterState,
): boolean {
  return byQuorum(
    world,
    (one) => one.does === does && one.term === term && logContainsEntry(one.entry, entry),
  );
}

/** Certificates rank by their term, then by index (docs/specification/protocol.md, section 1). */
function ranksBelow(a: SpecVoterStep, b: SpecVoterStep): boolean {
  return a.certified === b.certified ? a.entry.index < b.entry.index : a.certified < b.certified;
}

function signedIn(
  term: number,
  { signed }: SpecVoter,
  ...kinds: readonly SpecVoterStep['does'][]
): readonly SpecEntry[] {
  const steps = signed.filter((one) => one.term === term && kinds.includes(one.does));
  return steps.map(({ entry }) => entry);
}

/** The last entry of `log` before those of `term`. */
function baseOf(log: SpecEntry, term: number): SpecEntry {
  let base = log;
  while (base.term === term && base.below !== null) base = base.below;
  return base;
}

/** N2: whether a certificate of this term proves a part of `log` that is missing in `before`. */
function isProven(
  log: SpecEntry,
  before: SpecEntry,
  term: number,
  world: SpecClusterState,
): boolean {
  for (
    let at: SpecEntry | null = log;
    at?.term === term && !logContainsEntry(before, at);
    at = at.below
  )
    if (isCertified('accept', term, at, world)) return true;
  return false;
}

function hasEnd(log: SpecEntry | null, genesis: SpecEntry): boolean {
  for (let at = log; at !== null && at !== genesis; at = at.below)
    if (at.kind === 'end') return true;
  return false;
}
