/**
 * Tests the runs of seeds: they are repeatable, reach the states that they aim at, and can fail.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { faultsTolerated } from '../../src/consensus/model/quorum.ts';
import { NO_PLAN_OVERRIDES, type SimPlanOverrides } from '../../scripts/sim/simulator/plan.ts';
import { runSeed, SimFailure } from '../../scripts/sim/simulator/run.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

test('the same seed gives the same run of plain Raft', async () => {
  for (const fixed of [RAFT, { ...RAFT, nodes: 5, traitors: 1, attacks: ['yes-man'] }]) {
    // With a traitor, plain Raft may fail, but it must fail in the same way each time.
    const run = (): Promise<unknown> => runSeed(7, NODE_RUNTIME, fixed).catch(String);
    expect(await run()).toEqual(await run());
  }
});

function areMet(sums: ReadonlyMap<string, number>): boolean {
  return sums.size > 0 && [...sums.values()].every((sum) => sum > 0);
}

/** Counters of quorum reads (C5) and of watches (C9), which seeds of plain Raft do not have. */
const NOT_IN_RAFT = ['reads without the log', 'values shown'];

/** Few seeds have all of these events, so their numbers are added up. */
test('seeds of plain Raft have forked logs, old entries, and leaders that step down or hand over', async () => {
  const sums = new Map<string, number>();
  for (let seed = 1; seed <= 30 && !areMet(sums); seed++)
    for (const [name, count] of Object.entries((await runSeed(seed, NODE_RUNTIME, RAFT)).tallies))
      if (!NOT_IN_RAFT.includes(name)) sums.set(name, (sums.get(name) ?? 0) + count);
  expect(sums.size).toBeGreaterThan(4);
  for (const [name, sum] of sums) expect(sum, name).toBeGreaterThan(0);
});

test('the same seed gives the same run, with traitors and without', async () => {
  const traitors = new Set<boolean>();
  for (const seed of [5, 6, 7, 8]) {
    const fixed = { ...NO_PLAN_OVERRIDES, etcd: seed > 6 };
    const outcome = await runSeed(seed, NODE_RUNTIME, fixed);
    expect(await runSeed(seed, NODE_RUNTIME, fixed)).toEqual(outcome);
    traitors.add(outcome.plan.traitors.length > 0);
  }
  expect(traitors.size).toBe(2);
});

const STATES = ['logs cut', 'states fetched', 'absences', 'lost states'];

test.for([
  {
    of: 'states',
    what: STATES,
    lies: ['wrong-parts', 'false-states', 'part-flood'],
    stormMs: 4_000,
  },
  { of: 'states', what: STATES, lies: ['no-parts', 'no-checkpoints'], stormMs: 4_000 },
  // An entry is lost every two seconds, and not each one is needed.
  {
    of: 'entries',
    what: ['damaged logs', 'logs repaired'],
    lies: ['poisoned-fetch'],
    stormMs: 12_000,
  },
])('nodes recover missing $of despite $lies', async ({ what, lies, stormMs }) => {
  const fixed: SimPlanOverrides = { ...NO_PLAN_OVERRIDES, ...CUTTING, attacks: lies, stormMs };
  const sums = new Map([...what, ...lies].map((name) => [name, 0]));
  for (let seed = 3; seed <= 10 && !areMet(sums); seed++) {
    const { tallies, faults, attacks } = await runSeed(seed, NODE_RUNTIME, fixed);
    const counts: Readonly<Record<string, number>> = { ...tallies, ...faults, ...attacks };
    for (const [name, sum] of sums) sums.set(name, sum + (counts[name] ?? 0));
  }
  for (const [name, sum] of sums) expect(sum, name).toBeGreaterThan(0);
});

/** With changes of epochs, which the proof of a state has to outlast (K6). */
const CUTTING = { snapshots: true, changes: true, nodes: 4, traitors: 1 };

const RAFT: SimPlanOverrides = { ...NO_PLAN_OVERRIDES, protocol: 'raft' };

/** The first seed up to `seedsMax` that breaks agreement, or null. */
async function breaksAgreement(fixed: SimPlanOverrides, seedsMax: number): Promise<number | null> {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const failure = await runSeed(seed, NODE_RUNTIME, fixed).then(
      () => null,
      (error: unknown) => error,
    );
    if (failure instanceof SimFailure && failure.checker === 'agreement') return seed;
  }
  return null;
}

test('negative control: with more than f traitors, agreement breaks', async () => {
  const fixed: SimPlanOverrides = {
    ...NO_PLAN_OVERRIDES,
    nodes: 4,
    traitors: faultsTolerated(4) + 1,
    attacks: ['equivocate', 'echo'],
  };
  expect(await breaksAgreement(fixed, 60)).not.toBeNull();
});
