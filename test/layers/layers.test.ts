import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { checkModules, importsFromTests, importsFromTools } from './check.ts';

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

test('the sources follow the rules for modules', () => {
  expect(checkModules(here('../..'))).toEqual([]);
});

test('nothing outside test/ imports from it', () => {
  expect(importsFromTests(here('../..'))).toEqual([]);
});

test('the check finds each error in a test folder', () => {
  expect(checkModules(here('../fixtures/modules'))).toEqual([
    'scripts/adversary/clock.ts: reads the clock (Date)',
    'scripts/lib/protocol/tool.ts: imports scripts/sim/simulator (../../sim/simulator/clock.ts)',
    'scripts/playground/files.ts: imports node:fs, which only modules on Node may',
    'scripts/sim/simulator/clock.ts: reads the clock (Date)',
    'src/attic/lost.ts: belongs to no module',
    'src/base/chance.ts: draws random numbers (Math.random)',
    'src/base/clock.ts: reads the clock (Date)',
    'src/base/outside.ts: imports ../../../../layers/check.ts, which is in no module',
    'src/base/upwards.ts: imports consensus/model (../consensus/model/ids.ts)',
    'src/client/late.ts: imports machine (../machine/session.ts)',
    'src/machine/package.ts: imports the package classic-level',
    'src/replica/forger.ts: casts to Verified, only crypto/ may',
    'src/replica/sideways.ts: imports server (../server/open.ts)',
    'src/server/open.ts: reads arguments or environment, only cli/ may',
    'src/wire/builtin.ts: imports node:crypto, which only modules on Node may',
  ]);
});

test('the check finds a tool that imports from the tests', () => {
  expect(importsFromTests(here('../fixtures/modules'))).toEqual([
    'bench/main.ts: imports ../test/support.ts',
  ]);
});

test('scripts/lib imports from no tool', () => {
  expect(importsFromTools(here('../..'))).toEqual([]);
  expect(importsFromTools(here('../fixtures/modules'))).toEqual([
    'scripts/lib/protocol/tool.ts: imports ../../sim/simulator/clock.ts',
  ]);
});
