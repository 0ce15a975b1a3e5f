/**
 * A model checker for reads during an epoch change. It enumerates all replies that voters may give, and searches for a
 * read that misses a write committed before it.
 *
 * The log has three entries: an old one, the one that ends epoch 0, and the write, in epoch 1. The reader may get
 * several replies from a voter, which makes progress in between. A traitor may give any reply, in each epoch in which
 * it votes.
 */
import {
  QUORUM_READ_RULES,
  READ_REPLY_RULE,
  type SpecReadReply,
  type SpecQuorumRead,
} from './read-rules.ts';
import { specFaultsTolerated, specQuorumSize } from './rules.ts';

const END = 2;
const WRITE = 3;

/** The replies of an honest voter at each stage of its progress. */
const STAGES: readonly Omit<SpecReadReply, 'voter'>[] = [
  { epoch: 0, prepared: 1, applied: 1 },
  { epoch: 0, prepared: END, applied: 1 },
  // The voter has applied the end of the epoch, but has not entered the next one.
  { epoch: 0, prepared: END, applied: END },
  { epoch: 1, prepared: END, applied: END },
  { epoch: 1, prepared: WRITE, applied: END },
  { epoch: 1, prepared: WRITE, applied: WRITE },
];
/**
 * The index in `STAGES` at which a voter has first prepared the end of the epoch, and the one at which it has first
 * prepared the write.
 */
const END_PREPARED = 1;
const WRITE_PREPARED = 4;
const LIES = [0, 1].flatMap((epoch) =>
  [1, END, WRITE].flatMap((applied) =>
    [1, END, WRITE].map((prepared) => ({ epoch, applied, prepared })),
  ),
);

export interface ReadModelSize {
  readonly voters: number;
  /** How many voters epoch 1 replaces. */
  readonly replaced: number;
}

export interface ReadModelCheckResult {
  /** How many states of the voters were tried. */
  readonly states: number;
  /** A read that the rules allow although it misses the write, or null if there is none. */
  readonly stale: SpecQuorumRead | null;
}

interface Voter {
  readonly name: string;
  /** Whether the node votes in epoch 0, and in epoch 1. */
  readonly votes: readonly [boolean, boolean];
  readonly isTraitor: boolean;
  /** The voter's index in `STAGES` when the read begins. */
  readonly stage: number;
}

/** Searches for a stale read that the rules allow. `without` names a rule to disable. */
export function modelCheckReads(
  { voters: n, replaced }: ReadModelSize,
  without: string | null = null,
): ReadModelCheckResult {
  const rules = QUORUM_READ_RULES.filter(({ rule }) => rule !== without);
  const isShown = (answer: SpecReadReply, { isTraitor }: Voter): boolean =>
    isTraitor ||
    answer.epoch > 0 ||
    READ_REPLY_RULE.rule === without ||
    READ_REPLY_RULE.allows(answer, END);
  let states = 0;
  for (const voters of statesOf(n, replaced)) {
    states++;
    const replies = (isLie: boolean): readonly SpecReadReply[] =>
      voters
        .filter(({ isTraitor }) => isTraitor === isLie)
        .flatMap((voter) => answersOf(voter).filter((answer) => isShown(answer, voter)));
    const stale = readsWithout(WRITE, replies(false), replies(true), n).find((read) =>
      rules.every(({ allows }) => allows(read)),
    );
    if (stale !== undefined) return { states, stale };
  }
  return { states, stale: null };
}

/** All replies that a voter may give from now on. */
function answersOf({ name: voter, votes, isTraitor, stage }: Voter): readonly SpecReadReply[] {
  const replies = isTraitor ? LIES : STAGES.slice(stage);
  return replies.filter(({ epoch }) => votes[epoch]).map((one) => ({ ...one, voter }));
}

/** All states in which quorums have prepared the end of epoch 0 and the write, with up to f traitors in each epoch. */
function statesOf(n: number, replaced: number): readonly (readonly Voter[])[] {
  let states: readonly (readonly Voter[])[] = [[]];
  for (let at = 0; at < n + replaced; at++) {
    const votes = [at < n, at >= replaced] as const;
    // Try only the stages of epochs in which the node votes. Its other stages are equivalent to each other, so one
    // stands for them all.
    const stages = STAGES.flatMap(({ epoch }, stage) => (votes[epoch] ? [stage] : []));
    const gone = votes[1] ? [] : [STAGES.length];
    const voter = { name: `n${at + 1}`, votes };
    const all: readonly Voter[] = [
      { ...voter, isTraitor: true, stage: 0 },
      ...[...stages, ...gone].map((stage) => ({ ...voter, isTraitor: false, stage })),
    ];
    states = states.flatMap((before) => all.map((one) => [...before, one]));
  }
  const isPossible = (voters: readonly Voter[]): boolean =>
    [END_PREPARED, WRITE_PREPARED].every((least, epoch) => {
      const ofEpoch = voters.filter(({ votes }) => votes[epoch]);
      const traitors = ofEpoch.filter(({ isTraitor }) => isTraitor).length;
      const prepared = ofEpoch.filter(({ isTraitor, stage }) => isTraitor || stage >= least).length;
      return traitors <= specFaultsTolerated(n) && prepared >= specQuorumSize(n);
    });
  return states.filter(isPossible);
}

/**
 * Lists the possible reads whose result lacks `entry`. It only lists reads that include every reply from the chosen
 * epochs and a recent enough state. That suffices, because adding such a reply never makes a rule forbid a read.
 */
function readsWithout(
  entry: number,
  honest: readonly SpecReadReply[],
  lies: readonly SpecReadReply[],
  voters: number,
): readonly SpecQuorumRead[] {
  const old = [...honest.filter(({ applied }) => applied < entry), ...lies];
  return [[0], [1], [0, 1]].flatMap((epochs) =>
    [1, END, WRITE].map((least) => ({
      heard: [...honest, ...lies].filter(({ epoch }) => epochs.includes(epoch)),
      counted: old.filter(({ epoch, applied }) => epochs.includes(epoch) && applied >= least),
      since: null,
      voters,
    })),
  );
}
