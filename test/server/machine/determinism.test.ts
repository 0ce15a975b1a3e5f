import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Context } from '../../../src/machine/api.ts';
import { trapNondeterminism } from '../../../src/server/machine/determinism.ts';
import { catchUnawaitedErrors } from '../../../src/server/machine/machine-errors.ts';

const DATE = new Date(0);

/** `Date`, and all properties of the objects that have traps. */
function builtIns(): unknown[] {
  const instances = [DATE, new Intl.Collator(), '', 0, 0n, performance, crypto];
  const owners = [
    Date,
    Math,
    Intl,
    performance,
    crypto,
    ...instances.map((one): unknown => Object.getPrototypeOf(one)),
  ];
  return [Date, ...owners.map((owner) => Object.entries(Object.getOwnPropertyDescriptors(owner)))];
}
const ORIGINALS = builtIns();

const execute = async (apply: () => Promise<string>): Promise<unknown> =>
  trapNondeterminism({ name: 'test-1', apply }).apply(new Uint8Array(), {} as Context);

/** Runs `call` outside of a command and then twice in one, and returns the warnings. */
async function warningsOf(call: () => unknown): Promise<unknown[]> {
  // A program's listener may read the clock.
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => void Date.now());
  const machine = trapNondeterminism({ name: 'test-1', apply: () => JSON.stringify(call()) });
  const expected = JSON.stringify(call());
  expect(warn).not.toHaveBeenCalled();
  for (let run = 0; run < 2; run++)
    expect(await machine.apply(new Uint8Array(), {} as Context)).toBe(expected);
  return warn.mock.calls.map(([text]) => text);
}

// This comes first, because each call causes only one warning in a process.
test('A4: calls that do not depend on the settings of the machine cause no warning', async () => {
  const zoned = ['2030-01-02', '2030-01-02T03:04Z', '2030-01-02T03:04:05.6+01:00'];
  const warnings = await warningsOf(() => [
    [DATE, DATE.getUTCHours(), new Date(Date.UTC(2030, 0)), zoned.map((text) => new Date(text))],
    DATE.toLocaleTimeString('de', { timeZone: 'Europe/Berlin' }),
    ['I'.toLocaleLowerCase('tr'), new Intl.Collator('sv').compare('ä', 'z')],
  ]);
  expect(warnings).toEqual([]);
});

test.each<[RegExp, () => unknown]>([
  [/getHours\(\).*use getUTCHours\(\)/u, () => DATE.getHours()],
  [/setDate\(\).*use setUTCDate\(\)/u, () => new Date(0).setDate(2)],
  [/toString\(\).*toISOString/u, () => String(DATE)],
  [/getTimezoneOffset/u, () => DATE.getTimezoneOffset()],
  [/new Date\(year, month\).*Date\.UTC/u, () => new Date(2030, 0)],
  [/new Date\(\) on a text/u, () => new Date('2030-01-02T03:04')],
  [/Date\.parse\(\) on a text/u, () => Date.parse('Jan 2, 2030')],
  [/toLocaleDateString\(\).*timeZone/u, () => DATE.toLocaleDateString('en')],
  [/toLocaleString\(\).*pass a locale/u, () => [1_000].toLocaleString()],
  [/localeCompare/u, () => 'ä'.localeCompare('z')],
  [/Intl\.NumberFormat/u, () => new Intl.NumberFormat().format(1_000)],
])('A4: the check warns once of %s, and keeps the result', async (text, call) => {
  expect(await warningsOf(call)).toEqual([expect.stringMatching(text)]);
});

test('the program sees the original globals while a command waits, and after it has failed', async () => {
  let resume = (): void => undefined;
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const command = execute(async () => {
    await nextTurn();
    await resumed;
    return String(Math.random());
  });
  for (let turn = 0; turn < 3; turn++, await nextTurn()) expect(builtIns()).toEqual(ORIGINALS);
  await execute(async () => 'another command ends meanwhile');
  resume();
  await expect(command).rejects.toThrow('Math.random()');
  expect(builtIns()).toEqual(ORIGINALS);
});

test.each<[string, () => unknown]>([
  ['new Date()', () => new Date()],
  ['performance.now()', () => performance.now()],
  ['crypto.randomUUID()', () => crypto.randomUUID()],
])('A4: a command that calls %s in a callback fails', async (name, call) => {
  const check = async (): Promise<string> => String(call());
  const command = execute(() => new Promise((resolve) => setImmediate(() => resolve(check()))));
  await expect(command).rejects.toThrow(name);
});

test('in a command, objects have their classes as constructors', async () => {
  const answer = await execute(async () =>
    [
      DATE.constructor === Date,
      new Intl.Collator('en').constructor === Intl.Collator,
      Date.name,
    ].join(),
  );
  expect(answer).toBe('true,true,Date');
});

test('the wrappers for unawaited errors keep the names of the functions', () => {
  const names = (): string[] => [process.emit.name, queueMicrotask.name];
  const before = names();
  catchUnawaitedErrors({} as never, () => undefined);
  expect(names()).toEqual(before);
});
