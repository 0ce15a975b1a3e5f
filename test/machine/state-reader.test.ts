import { expect, test } from 'vitest';
import { fromUtf8, utf8 } from '../../src/base/bytes.ts';
import type { DatabaseSnapshot, MachineDatabase } from '../../src/machine/database.ts';
import { APPLIED_POSITION_KEY } from '../../src/machine/layout.ts';
import type { RawQueryContext } from '../../src/machine/raw.ts';
import { StateNotAppliedError, CrossThreadStateReader } from '../../src/machine/state-reader.ts';
import {
  ALICE,
  applyNext,
  memoryDatabase,
  open,
  put,
  request,
  type MemoryDatabase,
} from '../../scripts/lib/fixtures/machine.ts';

const KEYS = ['a', 'b'].map(utf8);

/** The state after one entry, and after another that writes the same keys. */
async function twoStates(): Promise<readonly [MemoryDatabase, MemoryDatabase]> {
  const states = [memoryDatabase(), memoryDatabase()] as const;
  for (const [at, database] of states.entries()) {
    const machine = await open(database);
    for (let entry = 0; entry <= at; entry++) {
      const commands = ['a', 'b'].map((key) => put(key, `value ${entry}`));
      await applyNext(machine, request({ first: 1n + 2n * BigInt(entry), commands }));
    }
  }
  return states;
}

/** A database in which another thread writes the second entry after a number of reads. */
function written(
  states: readonly [MemoryDatabase, MemoryDatabase],
  reads: number,
): MachineDatabase {
  let left = reads;
  const now = (): MemoryDatabase => states[left-- > 0 ? 0 : 1];
  const snapshots = new Map<DatabaseSnapshot, MemoryDatabase>();
  const stateAt = (snapshot?: DatabaseSnapshot): MemoryDatabase =>
    (snapshot && snapshots.get(snapshot)) ?? now();
  return {
    getSync: (key, { snapshot } = {}) => stateAt(snapshot).getSync(key),
    iterator: ({ snapshot, ...range }) => stateAt(snapshot).iterator(range),
    snapshot: () => {
      const snapshot = { close: () => Promise.resolve() };
      snapshots.set(snapshot, now());
      return snapshot;
    },
    open: () => Promise.resolve(),
    close: () => Promise.resolve(),
    batch: () => states[0].batch(),
  };
}

const textOf = (record: Uint8Array | null): string =>
  /value \d/u.exec(fromUtf8(Uint8Array.from(record ?? [], (byte) => byte & 127)) ?? '')?.[0] ?? '';

const ASKED: Readonly<Record<string, (context: RawQueryContext) => unknown>> = {
  keys: ({ state }) => KEYS.map((key) => textOf(state.get(key))),
  'a key and then a range': async ({ state }) => {
    const found = [textOf(state.get(KEYS[0]!))];
    for await (const [, record] of state.scan(KEYS[1]!, null)) found.push(textOf(record));
    return found;
  },
};

test.each(Object.keys(ASKED))(
  'W9: a query for %s sees one state, whenever the next one is written',
  async (name) => {
    const states = await twoStates();
    const seen = new Set<string>();
    for (let reads = 0; reads < 24; reads++) {
      const reader = new CrossThreadStateReader(written(states, reads), {
        id: ALICE,
        role: 'reader',
      });
      // The second query uses the position that the first one has read.
      for (let queries = 0; queries < 2; queries++) {
        const [first, second, ...others] = (await reader.ask(ASKED[name]!, 1)) as string[];
        expect(others).toEqual([]);
        expect(second).toBe(first);
        seen.add(String(first));
      }
    }
    expect(seen).toEqual(new Set(['value 0', 'value 1']));
  },
);

test('queries of one state get the same snapshot token, and those of the next state another one', async () => {
  const [state] = await twoStates();
  const reader = new CrossThreadStateReader(state, { id: ALICE, role: 'reader' });
  const ask = (index: number): unknown => reader.ask((_, moment) => moment, index);
  const first = ask(1);
  expect(ask(1)).toBe(first);
  const machine = await open(state);
  await applyNext(machine, request({ first: 3n, commands: [put('a', 'value 2')] }));
  const next = ask(2);
  expect(next).not.toBe(first);
  expect(ask(1)).toBe(next);
});

test('K6: a state without a position, or with a lower one, is not read', async () => {
  const [state] = await twoStates();
  const reader = new CrossThreadStateReader(state, { id: ALICE, role: 'reader' });
  const ask = (index: number): unknown => reader.ask(ASKED['keys']!, index);
  expect(ask(1)).toEqual(['value 0', 'value 0']);
  expect(() => ask(2)).toThrow(StateNotAppliedError);
  await state.del(APPLIED_POSITION_KEY);
  await expect(ask(0)).rejects.toThrow(StateNotAppliedError);
});
