/** C7: tests entries that are executed speculatively, before their commit. */
import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import type { EntryToExecute, RequestOutcome } from '../../src/machine/machine.ts';
import { encodeQuery } from '../../scripts/lib/protocol/queries.ts';
import { digestOfHistory, type HistoryStep } from './history.ts';
import {
  ALICE,
  entryAt,
  get,
  memoryDatabase,
  open,
  put,
  reopen,
  request,
  resultsOf,
  sha256,
} from '../../scripts/lib/fixtures/machine.ts';

/** An entry that is never applied, with other requests in place of `entry`. */
function rival(
  entry: EntryToExecute,
  random: Random,
  steps: readonly HistoryStep[],
): EntryToExecute {
  const { requests } = random.pick(steps).entry;
  return { ...entry, hash: 'ee'.repeat(32), requests: [...requests].reverse(), forgotten: [] };
}

/** Shortens results, which may have megabytes. */
function inShort({ results, ...outcome }: RequestOutcome): unknown {
  return { ...outcome, results: results?.map(sha256) };
}

test.each([0, 1, 2])(
  'C7: results and state do not depend on entries that were executed early, or undone (history %i)',
  async (seed) => {
    const steps: HistoryStep[] = [];
    await digestOfHistory(seed, steps);
    const random = new Random(seed);
    const machine = await open(memoryDatabase());
    for (const [at, { entry, outcomes, stateDigest }] of steps.entries()) {
      if (random.chance(1, 4) && machine.executed.index === machine.applied.index)
        await machine.execute(rival(entry, random, steps));
      for (const next of steps.slice(at, at + random.below(4)).map((step) => step.entry)) {
        if (next.forgotten.length > 0) break;
        if (next.index === machine.executed.index + 1) await machine.execute(next);
      }
      expect((await machine.apply(entry)).map(inShort)).toEqual(outcomes.map(inShort));
      expect(machine.stateDigest).toBe(stateDigest);
    }
  },
);

test('C7: queries, lookups and a restart do not see entries that were only executed early', async () => {
  const database = memoryDatabase();
  const machine = await open(database);
  await machine.apply(entryAt(1, [request({ first: 1n, commands: [put('k', 'old')] })]));
  const late = request({ first: 2n, acknowledged: 1n, commands: [put('k', 'new'), get('k')] });
  const [outcome] = (await machine.execute(entryAt(2, [late]))) ?? [];
  expect(resultsOf(outcome)).toMatchObject([{ type: 'put' }, { type: 'get' }]);

  const id = { client: ALICE, session: undefined, count: 2 };
  const query = encodeQuery({ type: 'state' });
  for (const each of [machine, await reopen(database)]) {
    expect(each.applied.index).toBe(1);
    expect(await each.lookup({ ...id, first: 2n, digest: late.digest })).toEqual({ type: 'new' });
    // The request's acknowledgement does not count yet either.
    const first = await each.lookup({ ...id, first: 1n, digest: '' });
    expect(first).toMatchObject({ type: 'known', index: 0 });
    expect(await each.query(query, { id: ALICE, role: 'reader' })).toMatchObject({ applied: 1 });
  }
});
