/** Q1 to Q3: tests limits of the space under prefixes of keys. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type { SpaceLimit } from '../../src/base/space-limit.ts';
import type { KeyValueCommand } from '../../src/key-value/command.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import {
  entryAt,
  get,
  memoryDatabase,
  open,
  put,
  reopen,
  request,
  resultsOf,
  resultKind,
} from '../../scripts/lib/fixtures/machine.ts';

const RECORD_BYTES = 64;
/** In addition to key and value, a record contains its revision and the type of its value. */
const ITEM_BYTES = 13;
const sizeOf = (key: string, value: string): number =>
  RECORD_BYTES + key.length + value.length + ITEM_BYTES;
const remove = (key: string): KeyValueCommand => ({ type: 'delete', key: utf8(key) });

let first = 0n;
async function run(
  machine: ReplicatedStateMachine,
  limits: readonly SpaceLimit[],
  ...commands: readonly KeyValueCommand[]
): Promise<readonly string[]> {
  first += 300n;
  const asked = request({ first, acknowledged: first - 1n, commands });
  const [outcome] = await machine.apply({
    ...entryAt(machine.applied.index + 1, [asked]),
    limits,
  });
  return resultsOf(outcome).map(resultKind);
}

test('Q1: a record counts as docs/sharing.md says', async () => {
  const page = readFileSync(new URL('../../docs/sharing.md', import.meta.url), 'utf8');
  const [, more] = /counts its key, its value and (\d+) bytes/u.exec(page) ?? [];
  const machine = await open(memoryDatabase());
  await run(machine, [{ prefix: '', bytes: 1_000 }], put('abcd', 'efgh'));
  expect(machine.usedSpace[0]?.used).toBe(8 + Number(more));
});

describe('a limit', () => {
  const limits = [{ prefix: 'a/', bytes: 2 * sizeOf('a/1', 'xx') }];

  test('Q2: refuses a write that would leave more than the limit, and more than before', async () => {
    const machine = await open(memoryDatabase());
    expect(await run(machine, limits, put('a/1', 'xx'))).toEqual(['put']);
    expect(await run(machine, limits, put('a/2', 'xx'), put('a/3', ''), put('b', 'xxx'))).toEqual([
      'put',
      'no-space',
      'put',
    ]);
    expect(await run(machine, limits, put('a/2', 'xxx'), get('a/3'), put('a/2', 'x'))).toEqual([
      'no-space',
      'get',
      'put',
    ]);
    expect(await run(machine, limits, remove('a/1'), put('a/3', 'xx'))).toEqual(['delete', 'put']);
    expect(machine.usedSpace).toEqual([
      { prefix: 'a/', used: sizeOf('a/2', 'x') + sizeOf('a/3', 'xx'), isCounted: true },
    ]);
  });

  test('Q2: allows writes that free space if it was set too low, and is forgotten when no configuration has it', async () => {
    const machine = await open(memoryDatabase());
    await run(machine, [], put('a/1', 'xxxxxxxx'), put('a/2', 'xx'));
    const low = [{ prefix: 'a/', bytes: 1 }];
    await run(machine, low, get('a/1'));
    expect(await run(machine, low, put('a/1', 'x'), put('a/2', 'xxx'), remove('a/2'))).toEqual([
      'put',
      'no-space',
      'delete',
    ]);
    await run(machine, [], put('a/2', 'xxx'));
    expect(machine.usedSpace).toEqual([]);
  });

  test('Q3: applies once older records are counted, a part of them with each entry', async () => {
    const machine = await open(memoryDatabase());
    for (let i = 0; i < 16; i++)
      await run(machine, [], ...Array.from({ length: 200 }, (_, j) => put(`a/${i}/${j}`, '')));
    const low = [{ prefix: '', bytes: 1 }];
    const answers: string[] = [];
    while (answers.at(-1) !== 'no-space' && answers.length < 20)
      answers.push(...(await run(machine, low, put(`b${answers.length}`, ''))));
    expect(answers.length).toBe(5);
    const [all] = machine.usedSpace;
    expect(all?.used).toBeGreaterThan(3_200 * RECORD_BYTES);
  });
});

test('Q3: the sums match the records, whatever was written, undone and executed early', async () => {
  const key = fc.constantFrom('a', 'a/1', 'a/2', 'b', 'b/1');
  const command = fc.oneof(
    fc.record({ key, value: fc.string({ maxLength: 9 }) }).map((each) => put(each.key, each.value)),
    key.map(remove),
  );
  const entry = fc.record({
    commands: fc.array(command, { minLength: 1, maxLength: 6 }),
    limits: fc.subarray(
      [
        { prefix: '', bytes: 400 },
        { prefix: 'a', bytes: 200 },
        { prefix: 'b/', bytes: 90 },
      ],
      { minLength: 1 },
    ),
    isAhead: fc.boolean(),
    restarts: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(entry, { minLength: 1, maxLength: 12 }), async (entries) => {
      const database = memoryDatabase();
      let machine = await open(database);
      for (const { commands, limits, isAhead, restarts } of entries) {
        first += 300n;
        const asked = request({ first, acknowledged: first - 1n, commands });
        const next = { ...entryAt(machine.applied.index + 1, [asked]), limits };
        if (isAhead) await machine.execute(next);
        await machine.apply(next);
        if (restarts) machine = await reopen(database);
        // The key of the item begins at the second byte of the record's key.
        const rows = await database.iterator({ gte: Uint8Array.of(2), lt: Uint8Array.of(3) }).all();
        for (const { prefix, used } of machine.usedSpace) {
          const own = rows.filter(([at]) => Buffer.from(at).toString().slice(1).startsWith(prefix));
          const sum = own.reduce((all, [at, value]) => all + at.length - 1 + value.length + 64, 0);
          expect(used).toBe(sum);
        }
      }
    }),
    { numRuns: 60 },
  );
});
