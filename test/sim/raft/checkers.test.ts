/** Tests that each checker of figures 2 and 3 can fail, and only for its own rule. */
import { expect, test } from 'vitest';
import type { CoreStatus, Effect, RaftRole } from '../../../src/consensus/core.ts';
import type { RecoveredState, StoreRecord } from '../../../src/consensus/model/record.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Term } from '../../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import type { RaftState } from '../../../src/consensus/raft/state.ts';
import type { InvariantChecker } from '../../../scripts/sim/simulator/checkers/checker.ts';
import {
  LeaderAppendOnlyChecker,
  ElectionSafetyChecker,
  LeaderCompletenessChecker,
  LogMatchingChecker,
  StateMachineSafetyChecker,
} from '../../../scripts/sim/simulator/raft/checkers/figure-3.ts';
import { RaftPersistenceChecker } from '../../../scripts/sim/simulator/raft/checkers/persistence.ts';
import { entriesOf, makeGenesisEntry, nextRequest } from '../../consensus/raft/entries.ts';
import { idOf, makeConfiguration } from '../../../scripts/lib/cores/cluster.ts';

const genesis: Entry = makeGenesisEntry(makeConfiguration(3));

function vote(term: number, votedFor: number | null): StoreRecord {
  const record = {
    term: term as Term,
    votedFor: votedFor === null ? null : idOf(votedFor),
    committed: positionOf(genesis),
  };
  return { type: 'vote', record };
}

/** Nodes as a checker sees them. The test reports what they decide, store and send. */
class Rig {
  readonly #checker: InvariantChecker<RaftMessage, RaftState>;

  constructor(checker: InvariantChecker<RaftMessage, RaftState>) {
    this.#checker = checker;
    for (const number of [1, 2, 3]) this.starts(number, []);
  }

  /** Starts a node with entries above the genesis, none of which it knows to be committed. */
  starts(number: number, tail: readonly Entry[]): this {
    const recovered = { genesis, recent: [genesis], tail, vote: null } as unknown as RecoveredState;
    this.#checker.started?.(idOf(number), recovered);
    return this;
  }

  /** A node decides something in a role and a term. */
  decides(
    number: number,
    [role, term]: readonly [RaftRole, number],
    effects: readonly Effect<RaftMessage>[],
  ): this {
    const status = { role, term } as CoreStatus;
    this.#checker.decided?.(idOf(number), effects, () => status);
    for (const effect of effects)
      if (effect.type === 'apply') this.#checker.committed?.(idOf(number), effect.entries);
    return this;
  }

  stores(number: number, ...records: readonly StoreRecord[]): this {
    this.#checker.stored?.(idOf(number), records);
    return this;
  }

  hears(number: number, from: number, message: RaftMessage): this {
    this.#checker.received?.(idOf(number), idOf(from), message, {} as CoreStatus);
    return this;
  }
}

function writes(...entries: readonly Entry[]): Effect<RaftMessage> {
  const records = entries.map((entry) => ({ type: 'entry', entry }) as const);
  return { type: 'store', ticket: 1, records };
}

function drops(entry: Entry): Effect<RaftMessage> {
  const records = [{ type: 'drop', position: positionOf(entry) }] as const;
  return { type: 'store', ticket: 1, records };
}

function applies(...entries: readonly Entry[]): Effect<RaftMessage> {
  return { type: 'apply', entries };
}

const [first, second, third] = entriesOf(2, [1, 1, 1]) as [Entry, Entry, Entry];
const [other] = entriesOf(3, [2], 1) as [Entry];
/** An entry with the index and term of `second`, but with other content. */
const [forged] = entriesOf(3, [1], 1, [nextRequest()]) as [Entry];

test('Election Safety: one leader in a term, and not again after a restart', () => {
  const rig = new Rig(new ElectionSafetyChecker());
  rig.decides(1, ['leader', 1], [writes(first)]).decides(1, ['leader', 1], [writes(second)]);
  rig.decides(2, ['follower', 1], [writes(first)]).decides(2, ['leader', 2], [writes(other)]);
  expect(() => rig.decides(2, ['leader', 1], [writes(first)])).toThrow(/two leaders: n1.*n2/u);
  rig.starts(1, [first]);
  expect(() => rig.decides(1, ['leader', 1], [writes(first)])).toThrow(/n1 in its life 2/u);
});

test('Leader Append-Only: a leader writes above its log, and drops nothing', () => {
  const rig = new Rig(new LeaderAppendOnlyChecker());
  rig.decides(1, ['leader', 1], [writes(first, second)]);
  rig.decides(2, ['follower', 1], [writes(first, second)]);
  rig.decides(2, ['follower', 2], [drops(second), writes(other)]);
  expect(() => rig.decides(1, ['leader', 1], [writes(second)])).toThrow(
    /writes index 3, but its next index is 4/u,
  );
  expect(() => rig.decides(1, ['leader', 1], [drops(second)])).toThrow(/drops entry 3/u);
});

test('Log Matching: entries with the same index and term have the same content', () => {
  const rig = new Rig(new LogMatchingChecker());
  rig.decides(1, ['leader', 1], [writes(first, second)]);
  rig.decides(2, ['follower', 2], [writes(first, other)]);
  const [again] = entriesOf(3, [1], 1) as [Entry];
  rig.decides(3, ['follower', 1], [writes(first, again)]);
  expect(() => rig.decides(3, ['follower', 1], [writes(forged)])).toThrow(/different entries 3/u);
});

test('Log Matching: they have the same entry below them', () => {
  const rig = new Rig(new LogMatchingChecker());
  const [on1] = entriesOf(4, [3], 1) as [Entry];
  const [on2] = entriesOf(4, [3], 2) as [Entry];
  rig.decides(1, ['leader', 3], [writes(on1)]);
  expect(() => rig.decides(2, ['follower', 3], [writes(on2)])).toThrow(/different entries 4/u);
});

test('Leader Completeness: the leader of a later term has all committed entries, even if the commit is known only later', () => {
  const commits = (): Rig => {
    const rig = new Rig(new LeaderCompletenessChecker());
    rig.decides(1, ['leader', 1], [writes(first, second), applies(first, second)]);
    return rig.decides(2, ['follower', 1], [writes(first)]);
  };
  expect(() => commits().decides(2, ['leader', 2], [writes(other)])).toThrow(
    /n2 leads term 2 without entry 3/u,
  );
  const complete = commits().decides(2, ['follower', 1], [writes(second)]);
  complete.decides(2, ['leader', 2], [writes(...entriesOf(4, [2], 1))]);
  const late = new Rig(new LeaderCompletenessChecker());
  late.decides(1, ['leader', 1], [writes(first, second, third)]);
  late.decides(2, ['leader', 2], [writes(first, other)]);
  expect(() => late.decides(1, ['leader', 1], [applies(first, second)])).toThrow(
    /without entry 3/u,
  );
});

test('Leader Completeness: an earlier leader need not have entries that a later term commits', () => {
  const rig = new Rig(new LeaderCompletenessChecker());
  rig.decides(1, ['leader', 1], [writes(first)]);
  rig.decides(2, ['leader', 2], [writes(first, other), applies(first, other)]);
  rig.decides(1, ['follower', 2], [writes(other), applies(first, other)]);
});

test('State Machine Safety: all nodes apply the same entry at an index', () => {
  const rig = new Rig(new StateMachineSafetyChecker());
  rig.decides(1, ['leader', 1], [applies(first, second)]);
  rig.decides(2, ['follower', 1], [applies(first)]);
  expect(() => rig.decides(2, ['follower', 2], [applies(other)])).toThrow(/n2 and n1 apply/u);
  expect(() => rig.decides(2, ['follower', 1], [applies(forged)])).toThrow(/n2 and n1 apply/u);
});

test('figure 2: a node sends a vote once it is on its disk, and votes once in each term', () => {
  const term = 1 as Term;
  const voted = { kind: 'vote', term, isPreVote: false, granted: true } as const;
  const rig = (): Rig => new Rig(new RaftPersistenceChecker());
  expect(() => rig().hears(1, 2, voted)).toThrow(/n2 .* votes for n1/u);
  expect(() => rig().stores(2, vote(1, 3)).hears(1, 2, voted)).toThrow(/for n3/u);
  expect(() => rig().stores(2, vote(1, 3), vote(1, 1))).toThrow(/it voted for n3/u);
  expect(() => rig().stores(2, vote(2, 1)).starts(2, [])).toThrow(/nothing of a term/u);
  const holds = { kind: 'append-entries-response', term, matched: positionOf(first) } as const;
  const claims = (of: Rig): Rig => of.hears(1, 2, { ...holds, hint: null });
  expect(() => claims(rig().stores(2, vote(1, 1)))).toThrow(/it has entry 2/u);
  claims(rig().stores(2, vote(1, 1), { type: 'entry', entry: first })).hears(1, 2, voted);
});
