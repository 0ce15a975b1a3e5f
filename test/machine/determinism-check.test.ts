/** A4: the second run of a command has less of each budget than the first. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import type { Machine } from '../../src/machine/api.ts';
import { toRawMachine } from '../../src/machine/custom-adapter.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../src/machine/custom-encoding.ts';
import { withDeterminismCheck } from '../../src/machine/determinism-check.ts';
import { toItemDbKey } from '../../src/machine/layout.ts';
import {
  ALICE,
  BOB,
  entryAt,
  key,
  memoryDatabase,
  open,
  put,
  remove,
  request,
  resultsOf,
  runCommands,
  scan,
} from '../../scripts/lib/fixtures/machine.ts';

/** Runs the commands of Alice and of Bob in one entry, and returns the kinds of their results. */
async function runChecked(apply: Machine['apply'], ...commands: string[][]) {
  const database = memoryDatabase();
  await database.put(toItemDbKey(key('large')), new Uint8Array(limits.valueBytesMax));
  const machine = withDeterminismCheck(toRawMachine({ name: 'test', apply }, () => undefined));
  const requests = commands.map((own, n) =>
    request({
      client: [ALICE, BOB][n]!,
      first: 1n,
      raw: own.map((command) => encodeCustomMachineCommand('command', utf8(command))),
    }),
  );
  const executor = await open(database, machine);
  const outcomes = await executor.apply({ ...entryAt(1, requests), isMetered: true });
  return outcomes
    .flatMap(({ results }) => results!)
    .map((bytes) => {
      const result = decodeCustomMachineResult(bytes);
      return result.ok && (result.value.type === 'answer' ? 'ok' : result.value.code);
    });
}

/** The command `3 a` reads the key `a` three times. */
const read: Machine['apply'] = (command, { state }) => {
  const [count, name] = new TextDecoder().decode(command).split(' ');
  for (let left = Number(count); left > 0; left--) state.get(name!);
};

test.for([
  ['the bytes of a reserve', ['8 large'], '2 large'],
  ['the reads of a reserve', Array<string>(4).fill('4096 none'), '600 none'],
  ['the reads of an entry', Array<string>(4).fill('3400 none'), '4000 none'],
] as const)('A4: a command is busy if %s suffice for only one run', async ([, before, command]) => {
  expect(await runChecked(read, [...before], [command])).toEqual([
    ...before.map(() => 'ok'),
    'busy',
  ]);
  expect(await runChecked(read, [command])).toEqual(['ok']);
});

test('A4: a command passes if its own limit of bytes suffices for only one run', async () => {
  expect(await runChecked(read, ['201 large'])).toEqual(['ok']);
});

test('A4: two runs are charged, as in the logs of 0.6.0', async () => {
  expect(await runChecked(read, ['8 large', '1 large'])).toEqual(['ok', 'busy']);
});

test.for([
  ['counts its runs', (runs: number) => runs],
  ['alternates', (runs: number) => runs % 2],
  ['differs only in its first run', (runs: number) => runs === 0],
  ['differs only in its second run', (runs: number) => runs === 1],
] as const)('A4: a command that %s is rejected', async ([, answer]) => {
  let runs = 0;
  expect(await runChecked(() => `${answer(runs++)}`, [''])).toEqual(['not-deterministic']);
});

test('A4: a command that is not deterministic is rejected near a limit, too', async () => {
  let runs = 0;
  const apply: Machine['apply'] = async (command, context) => {
    await read(command, context);
    context.state.put('runs', `${runs++}`);
  };
  expect(await runChecked(apply, ['201 large'])).toEqual(['not-deterministic']);
});

test(
  'A4: a scan and a transaction of the key-value service pass if their bytes suffice for only one run',
  { tags: 'long' },
  async () => {
    const executor = await open(memoryDatabase(), withDeterminismCheck(keyValueMachine()));
    const names = Array.from({ length: 110 }, (_, n) => `${100 + n}`);
    const value = 'x'.repeat(limits.valueBytesMax);
    await runCommands(executor, ...names.map((name) => put(name, value)));
    const compares = names.map(
      (name) => ({ type: 'exists', key: key(name), exists: true }) as const,
    );
    const requests = [
      [...names.slice(0, 9).map((name) => put(name, 'v')), scan('100', '109', 99)],
      [{ type: 'transaction', compares, then: names.map(remove), else: [] } as const],
    ].map((commands, n) => request({ client: BOB, first: 1n + 99n * BigInt(n), commands }));
    const results = [];
    for (const each of requests) {
      const entry = { ...entryAt(executor.applied.index + 1, [each]), isMetered: true };
      results.push(resultsOf((await executor.apply(entry))[0]).at(-1));
    }
    expect(results).toMatchObject([{ items: { length: 9 }, next: null }, { succeeded: true }]);
  },
);
