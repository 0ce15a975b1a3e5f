import { describe, expect, test } from 'vitest';
import { AssertionError } from '../../src/base/assert.ts';
import type { RequestOutcome } from '../../src/machine/machine.ts';
import { until } from '../support/wait.ts';
import { FaultyDatabase } from './faulty-database.ts';
import {
  BOB,
  applyNext,
  queryMachine,
  entryAt,
  get,
  increment,
  key,
  memoryDatabase,
  open,
  put,
  request,
} from '../../scripts/lib/fixtures/machine.ts';

describe('an entry', () => {
  test('out of order is an internal error', async () => {
    const machine = await open(memoryDatabase());
    await expect(machine.apply(entryAt(2, []))).rejects.toThrow(AssertionError);
    await machine.apply(entryAt(1, []));
    await expect(machine.apply(entryAt(1, []))).rejects.toThrow(AssertionError);
    await machine.apply(entryAt(2, []));
  });

  test('reports its outcomes before they are written, and later queries see the state that contains them', async () => {
    const database = new FaultyDatabase(memoryDatabase());
    const machine = await open(database);
    let letGo = (): void => undefined;
    database.gate = new Promise((resolve) => (letGo = resolve));
    const asked = request({ first: 1n, commands: [put('a', 'new')] });
    let heard: readonly RequestOutcome[] | null = null;
    const applied = new Promise<readonly RequestOutcome[]>((resolve, fail) => {
      const entry = entryAt(1, [asked]);
      machine.apply(entry, (outcomes) => (heard = outcomes)).then(resolve, fail);
    });
    await until(() => heard !== null);
    expect(machine.applied.index).toBe(0);
    const found = machine.lookup({ ...asked, count: 1 });
    const read = queryMachine(machine, get('a'));
    letGo();
    expect(await applied).toBe(heard);
    expect(await found).toMatchObject({ type: 'known', index: 1 });
    expect(await read).toMatchObject({ found: { value: key('new') } });
  });

  test('reads nothing from the database if it has only puts', async () => {
    const real = memoryDatabase();
    const machine = await open(real);
    await applyNext(machine, request({ first: 1n }));
    const read = (): never => {
      throw new Error('a read');
    };
    Object.assign(real, { getSync: read, iterator: read });
    const commands = [put('a', '1'), put('b', '2')];
    await applyNext(machine, request({ first: 2n, commands }), request({ first: 4n, commands }));
    expect(machine.applied.index).toBe(2);
  });

  test('reads the sessions of a client once, however many requests need them', async () => {
    const database = memoryDatabase();
    await applyNext(await open(database), request({ first: 1n }));
    const machine = await open(database);
    // The first entry after a start also looks for what has expired (X2).
    await applyNext(machine, request({ client: BOB, first: 1n }));
    const iterator = database.iterator.bind(database);
    let reads = 0;
    Object.assign(database, {
      iterator: (range: Parameters<typeof iterator>[0]) => {
        reads++;
        return iterator(range);
      },
    });
    const lookup = { ...request({ first: 1n }), count: 1 };
    const [before, , during] = await Promise.all([
      machine.lookup(lookup),
      applyNext(machine, request({ first: 2n })),
      machine.lookup(lookup),
    ]);
    expect([before.type, during.type]).toEqual(['known', 'known']);
    expect(await machine.lookup({ ...request({ first: 2n }), count: 1 })).toMatchObject({
      type: 'known',
    });
    // One read for the session of the key, and one for those of its processes.
    expect(reads).toBe(2);
  });

  test.each(['lost', 'written-and-lost'] as const)(
    'changes everything or nothing if its write is %s, and stops the state machine',
    async (fault) => {
      const database = new FaultyDatabase(memoryDatabase());
      let machine = await open(database);
      const first = request({ first: 1n, commands: [increment('n'), put('a', '1')] });
      const second = request({ first: 3n, commands: [increment('n'), put('a', '2')] });
      await applyNext(machine, first);
      const before = machine.stateDigest;
      database.fault = fault;
      await expect(applyNext(machine, second)).rejects.toThrow('disk');
      await expect(applyNext(machine, second)).rejects.toThrow('already failed');
      await expect(queryMachine(machine, get('a'))).rejects.toThrow('already failed');
      await expect(machine.lookup({ ...first, count: 2 })).rejects.toThrow('already failed');

      database.fault = 'none';
      machine = await open(database);
      expect(machine.applied.index).toBe(fault === 'lost' ? 1 : 2);
      if (fault === 'lost') {
        expect(machine.stateDigest).toBe(before);
        await applyNext(machine, second);
      }
      const untroubled = await open(memoryDatabase());
      await applyNext(untroubled, first);
      await applyNext(untroubled, second);
      expect(machine.stateDigest).toBe(untroubled.stateDigest);
      expect(await queryMachine(machine, get('n'))).toMatchObject({ found: { value: 2n } });
    },
  );
});
