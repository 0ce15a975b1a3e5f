/**
 * K4, K6: a small model of catching up. Three honest voters and a faulty one do all that the rules allow. In every state
 * that they reach, the faulty one falls silent. The other three must then all get the last entry, or no further one
 * commits. The voters stay the same, and a new epoch voids their Checkpoints (K2).
 */
import { expect, test } from 'vitest';

/** The kind of proof that allows a node to delete entries, and that proves the snapshot to a peer. */
type Proof = 'checkpoint entry' | 'Checkpoints';
type Fault = 'new epoch' | 'half a commit' | 'lost parts';

interface Voter {
  readonly applied: number;
  /** Whether it has prepared the last entry, and does not know that this is committed. */
  readonly waits: boolean;
  /** Its log begins after this snapshot. */
  readonly base: number;
  /** Whether it can still prove that snapshot. */
  readonly hasProof: boolean;
  /** Sets of indexes, as bits: the snapshots that it keeps, and those that it has signed in this epoch. */
  readonly kept: number;
  readonly signed: number;
}

interface World {
  /** For each entry, the snapshot whose Checkpoints it holds, or 0. */
  readonly log: readonly number[];
  readonly voters: readonly Voter[];
  /** The faults that may still happen. */
  readonly faults: readonly Fault[];
}

type Step = readonly [what: string, next: World];

/** Snapshots may be due after each entry but the last. */
const ENTRIES = 3;
const INDEXES = Array.from({ length: ENTRIES }, (_, at) => at + 1);
const NAMES = 'ABC';

const has = (set: number, index: number): boolean => index > 0 && (set & (1 << index)) !== 0;
/** With the faulty voter, two honest ones are a quorum. Without it, they are f+1. */
const byTwo = (voters: readonly Voter[], set: 'kept' | 'signed', index: number): boolean =>
  voters.filter((voter) => has(voter[set], index)).length >= 2;
const keep = (voter: Voter, index: number): Voter => ({
  ...voter,
  kept: voter.kept | (1 << index),
  signed: voter.signed | (1 << index),
});
const spend = ({ faults }: World, fault: Fault) => faults.filter((each) => each !== fault);

/** The voters `x` and `y` commit the next entry with the faulty one. */
function* commits(world: World, proof: Proof, x: number, y: number): Generator<Step> {
  const { log, voters, faults } = world;
  const [first, second] = [voters[x]!, voters[y]!];
  const head = log.length;
  if (head === ENTRIES || first.applied < head || second.applied < head) return;
  const stable = INDEXES.filter((index) => byTwo(voters, 'signed', index));
  for (const waits of faults.includes('half a commit') ? [false, true] : [false])
    for (const entry of proof === 'checkpoint entry' ? [0, ...stable] : [0]) {
      const next = voters
        .map((each) => ({ ...each, waits: false }))
        .with(x, { ...first, applied: head + 1 })
        .with(y, { ...second, applied: waits ? head : head + 1, waits });
      const what = `${NAMES[x]} commits ${head + 1} ${waits ? 'alone' : `with ${NAMES[y]}`}`;
      yield [what, { ...world, log: [...log, entry], voters: next }];
    }
}

function* stepsOf(world: World, proof: Proof, x: number): Generator<Step> {
  const { log, voters, faults } = world;
  const voter = voters[x]!;
  const { applied, base, kept } = voter;
  const step = (what: string, next: Voter, left = faults): Step => [
    `${NAMES[x]} ${what}`,
    { log, voters: voters.with(x, next), faults: left },
  ];
  if (voters.some((other) => other.applied > applied && other.base <= applied))
    yield step('fetches', { ...voter, applied: applied + 1, waits: false });
  for (const y of voters.keys()) if (y !== x) yield* commits(world, proof, x, y);
  if (applied > 0 && applied < ENTRIES) yield step(`takes ${applied}`, keep(voter, applied));
  for (const index of INDEXES.filter((each) => each > base)) {
    const isCommitted = log.slice(0, index > applied ? log.length : applied).includes(index);
    if (!(proof === 'checkpoint entry' ? isCommitted : byTwo(voters, 'signed', index))) continue;
    const named = { ...keep({ ...voter, kept: 0 }, index), base: index, hasProof: true };
    if (has(kept, index)) yield step(`truncates at ${index}`, named);
    else if (index > applied && voters.some((each) => has(each.kept, index)))
      yield step(`installs ${index}`, { ...named, applied: index, waits: false });
  }
  yield step('restarts', { ...voter, kept: kept & (1 << base) });
  if (faults.includes('lost parts'))
    yield step('loses its parts', { ...voter, kept: 0 }, spend(world, 'lost parts'));
}

function* steps(world: World, proof: Proof): Generator<Step> {
  if (world.faults.includes('new epoch')) {
    const voters = world.voters.map((each) => ({
      ...each,
      hasProof: each.hasProof && proof === 'checkpoint entry',
      signed: each.kept,
    }));
    yield ['new epoch', { ...world, voters, faults: spend(world, 'new epoch') }];
  }
  for (const x of world.voters.keys()) yield* stepsOf(world, proof, x);
}

/** Whether the honest voters alone all get the last entry. */
function recovers({ log, voters: start }: World, proof: Proof): boolean {
  const isBehind = ({ applied, waits }: Voter): boolean => applied < log.length && !waits;
  const offered = INDEXES.filter(
    (index) =>
      start.some(({ base, hasProof, kept }) => base === index && hasProof && has(kept, index)) ||
      (proof === 'Checkpoints' && byTwo(start, 'kept', index)),
  );
  let voters = start;
  for (let round = 0; round < 2 * ENTRIES && voters.some(isBehind); round++)
    voters = voters.map((voter, _, all) => {
      const served = all.filter(({ base }) => base <= voter.applied).map(({ applied }) => applied);
      return { ...voter, applied: Math.max(voter.applied, ...served, ...offered) };
    });
  return !voters.some(isBehind);
}

const codeOf = ({ applied, waits, base, hasProof, kept, signed }: Voter): number =>
  applied | (base << 2) | (+waits << 4) | (+hasProof << 5) | (kept << 6) | (signed << 10);
const keyOf = ({ log, voters, faults }: World): string =>
  `${log.join('')} ${faults.join()} ${voters
    .map(codeOf)
    .sort((a, b) => a - b)
    .join()}`;

/** The shortest sequence of steps after which the cluster stops permanently, or null. */
function stall(proof: Proof, faults: readonly Fault[]): string | null {
  const voter = { applied: 0, waits: false, base: 0, hasProof: false, kept: 0, signed: 0 };
  const start = { log: [], voters: [voter, voter, voter], faults };
  const seen = new Set([keyOf(start)]);
  const queue: Step[] = [['', start]];
  for (const [way, world] of queue) {
    if (!recovers(world, proof)) return way;
    for (const [what, next] of steps(world, proof)) {
      const { size } = seen;
      if (seen.add(keyOf(next)).size > size) queue.push([`${way}${what}; `, next]);
    }
  }
  return null;
}

test('K6: a voter that is behind always gets entries or a state', { tags: 'long' }, () => {
  expect(stall('checkpoint entry', ['new epoch', 'half a commit', 'lost parts'])).toBeNull();
});

test(
  'K4: if Checkpoints alone allowed a deletion, a new epoch could stop the cluster',
  { tags: 'long' },
  () => {
    expect(stall('Checkpoints', ['new epoch'])).toContain('new epoch');
  },
);
