/** A11: tests which version of a state machine executes an entry or a query. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { checkArguments } from '../../src/client/errors.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import type { RawMachine } from '../../src/machine/raw.ts';
import { MissingVersionError } from '../../src/machine/versions.ts';
import {
  ALICE,
  entryAt,
  memoryDatabase,
  request,
  sha256,
} from '../../scripts/lib/fixtures/machine.ts';

const marking = (mark: string): RawMachine => ({
  raw: true,
  name: 'marks',
  apply: () => utf8(mark),
  query: () => utf8(mark),
});
const VERSIONS = new Map([
  [2, marking('b')],
  [5, marking('e')],
]);
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

const open = (queryVersion = () => 2) =>
  openExecutor({
    database: memoryDatabase(),
    digest: sha256,
    machine: { ...marking('no version'), versions: VERSIONS },
    queryVersion,
    queryLimit: undefined,
  });

function entry(index: number, machineVersion: number | undefined, first = BigInt(index)) {
  return { ...entryAt(index, [request({ first, raw: [Uint8Array.of(7)] })]), machineVersion };
}

test('A11: the version of its epoch executes an entry, also ahead of its commit', async () => {
  const executor = await open();
  expect(text((await executor.apply(entry(1, 2)))[0]?.results?.[0])).toBe('b');
  expect(text((await executor.execute(entry(2, 5)))?.[0]?.results?.[0])).toBe('e');
  expect(text((await executor.apply(entry(2, 5)))[0]?.results?.[0])).toBe('e');
});

test('A11: a request that is repeated after a switch keeps the result of the former version', async () => {
  const executor = await open();
  await executor.apply(entry(1, 2));
  const [repeated] = await executor.apply(entry(2, 5, 1n));
  expect([repeated?.index, text(repeated?.results?.[0])]).toEqual([1, 'b']);
});

test('A11: the version in force answers a query', async () => {
  let inForce = 2;
  const executor = await open(() => inForce);
  const ask = async () =>
    text((await executor.query(Uint8Array.of(8), { id: ALICE, role: 'reader' })).result);
  expect(await ask()).toBe('b');
  inForce = 5;
  expect(await ask()).toBe('e');
});

test.for([undefined, 3, 6])('A11: no other version stands in for version %s', async (version) => {
  const executor = await open();
  await expect(executor.apply(entry(1, version))).rejects.toThrow(MissingVersionError);
  expect(executor.applied.index).toBe(0);
});

test('A11: a state machine that is given alone is only version 1', async () => {
  const deps = { database: memoryDatabase(), digest: sha256, queryLimit: undefined };
  const executor = await openExecutor({ ...deps, machine: marking('a') });
  await executor.apply(entry(1, undefined));
  await expect(executor.apply(entry(2, 2))).rejects.toThrow(
    /needs version 2 .* only version 1 of marks/u,
  );
});

const ONE = { name: 'marks', apply: () => undefined };
const many = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [at + 1, ONE]));
const check = (machine: unknown) => () => checkArguments('startNode', [{ store: 'd', machine }]);

test('A11: a list may skip numbers, and have 256 versions', () => {
  for (const machine of [{ 3: ONE, 999_999_999: ONE }, many(256), { ...ONE, 1: 'a field' }])
    expect(check(machine)).not.toThrow();
});

test.for([
  [{ 0: ONE }, 'has the key "0"'],
  [{ '-1': ONE }, 'has the key "-1"'],
  [{ '01': ONE }, 'has the key "01"'],
  [{ 1.5: ONE }, 'has the key "1.5"'],
  [{ 1_000_000_000: ONE }, 'a whole number from 1 to 999999999'],
  [{ 1: ONE, two: ONE }, 'has the key "two"'],
  [{ 1: ONE, 2: undefined }, 'machine[2]'],
  [{ 1: { 1: ONE } }, 'machine[1]'],
  [{ 1: ONE, 2: { ...ONE, name: 'other' } }, 'machine[2].name must be that of the other versions'],
  [many(257), 'more than 256 versions'],
  [{}, 'machine'],
  [[ONE, ONE], 'machine'],
] as const)('A11: an invalid list of versions is refused: %#', ([machine, reason]) => {
  expect(check(machine)).toThrow(reason);
});
