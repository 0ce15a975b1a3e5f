/**
 * Runs the checks of `npm run test:unit` (`unit`), `npm test` (`short`) or `npm run check` (`all`). package.json sets
 * their time limits. Each check prints a line, and the last line has the totals. Further arguments go to vitest:
 * `npm test -- test/wire` runs a part of the tests. `npm run check -- --part seeds` runs a part of the check.
 */
import { randomInt } from 'node:crypto';
import { parse } from 'node:path';
import process from 'node:process';
import { Checks } from './test/checks.mjs';
import { describeMissingTools } from './test/tools.mjs';
import { root } from './lib/run.mjs';

/** @typedef {import('./test/checks.mjs').Check} Check */

/** A program of a package. @param {string} name @param {string} path @param {string[]} args @returns {Check} */
function tool(name, path, ...args) {
  const command = ['npm exec --', parse(path).name, ...args].join(' ');
  return { name, args: [`${root}/node_modules/${path}`, ...args], command };
}

/** A script of package.json. @param {string} name @param {string} file @param {string[]} args @returns {Check} */
function script(name, file, ...args) {
  const command = [`npm run ${file} --`, ...args].join(' ');
  return { name, args: [`${root}/scripts/${file}.mjs`, ...args], command };
}

const FORMAT = tool('format', 'prettier/bin/prettier.cjs', '--check', '--cache', '.');

const TSC = 'typescript/bin/tsc';
const BUILD = tool('types and build of src', TSC, '-b');
const SCRIPT_TYPES = tool('types of scripts and bench', TSC, '-p', 'scripts/tsconfig.json');
const PAGE_TYPES = tool('types of the playground', TSC, '-p', 'scripts/playground/tsconfig.json');
const TEST_TYPES = tool('types of tests and examples', TSC, '-p', 'test/tsconfig.json');

/** The tests of the modules that need no Node.js. They start no process, and run no seed of the simulator. */
const UNIT_TESTS = [
  'base',
  'consensus',
  'crypto',
  'wire',
  'machine',
  'etcd/machine',
  'client',
  'replica',
  'monitoring/health',
  'layers',
]
  .map((folder) => `test/${folder}/`)
  .concat('--exclude=test/client/writes/full-queue.test.ts');

/** `npm test` leaves out these tests of tools and examples, unless its arguments name them. It runs `attack/judge`. */
const TOOL_TESTS = ['attack/*.ts', 'examples/**', 'playground/**'].map(
  (files) => `--exclude=test/${files}`,
);

const OXLINT = 'oxlint/bin/oxlint';
const LINT = tool('lint', OXLINT, '--type-aware');
/** The rules that need types take nine tenths of the linter's time, so `npm test` applies them only to the source. */
const QUICK_LINT = [
  tool('lint of src', OXLINT, '--type-aware', 'src'),
  tool('lint of the rest', OXLINT, '--ignore-pattern=/src'),
];
const UNUSED_CODE = tool('unused code', 'knip/bin/knip.js', '--no-progress');

const SEEDS = [
  script('seeds', 'sim', '--seeds', '46'),
  script('calm seeds', 'sim', '--calm', '--from', '10', '--seeds', '50'),
  // test/sim/load.test.ts has the seeds 1, 11 and 15.
  script('load seeds', 'sim', '--load', '--from', '2', '--seeds', '8'),
  // test/sim/censorship.test.ts has the seed 2.
  script('censorship seeds', 'sim', '--censorship', '--from', '3', '--seeds', '20'),
  // These seeds have each pending operation once.
  script('schedules by term', 'sim', '--terms', '3', '--from', '19', '--seeds', '9'),
  script('seeds of plain Raft', 'sim', '--protocol=raft', '--seeds', '41'),
];

/** Together, these are the whole check. @satisfies {Record<string, () => Promise<void>>} */
const PARTS = {
  static: () => runEach([SCRIPT_TYPES, PAGE_TYPES, TEST_TYPES, FORMAT, LINT, UNUSED_CODE]),
  tests: () => runTests([]),
  seeds: () => runEach(SEEDS, { inherit: true }),
  mutants: () => runEach([script('mutants', 'mutants')], { inherit: true }),
  // A shorter run would not detect memory leaks.
  fuzzer: () => runEach([script('fuzzer', 'fuzz', '--minutes', '6')], { inherit: true }),
};

// The compiler and the linter are programs in Go. With these settings they collect garbage less often.
process.env['GOGC'] ??= '400';
process.env['GOMEMLIMIT'] ??= '2GiB';

const [extent, minutes, ...filters] = process.argv.slice(2);
const isAll = extent === 'all';
const [, partName] = /^--part\b[= ]?(.*)$/u.exec(filters.join(' ')) ?? [];
const [, part] = Object.entries(PARTS).find(([name]) => isAll && name === partName) ?? [];
if (partName !== undefined && part === undefined) {
  console.error(`usage: npm run check -- --part ${Object.keys(PARTS).join('|')}`);
  process.exit(2);
}
// Each process would read these certificates for a tenth of a second. Only long tests may need them, to install packages.
if (!isAll) delete process.env['NODE_EXTRA_CA_CERTS'];
// Each `npm run check` tries new values in the properties.
if (isAll) process.env['TANGAROA_PROPERTY_SEED'] ??= String(randomInt(2 ** 31));
const checks = new Checks(Number(minutes) * 60_000);
if (isAll && (partName ?? 'tests') === 'tests')
  for (const reason of describeMissingTools()) checks.fail(reason);

/** @param {readonly Check[]} list @param {{ inherit: boolean }} [options] */
async function runEach(list, options) {
  for (const check of list) await checks.run(check, options);
}

/** @param {readonly string[]} selection */
async function runTests(selection) {
  const suite = isAll ? '--mode=long' : '--tags-filter=!long';
  const args = ['run', '--config=test/vitest.config.ts', suite, ...selection];
  const command = isAll ? 'npm run check --' : 'npm test --';
  await checks.runTests({ ...tool('tests', 'vitest/vitest.mjs', ...args), command });
  const seed = process.env['TANGAROA_PROPERTY_SEED'];
  if (seed !== undefined)
    console.log(`to repeat the properties' values: TANGAROA_PROPERTY_SEED=${seed} ${command} FILE`);
}

await checks.run(BUILD);
if (part !== undefined) await part();
else if (filters.length > 0) await runTests(filters);
else if (extent === 'unit') await runTests(UNIT_TESTS);
else if (isAll) {
  const { tests, static: statics, ...others } = PARTS;
  // Tests of real processes often wait, so the static checks run beside them.
  await Promise.all([tests(), statics()]);
  for (const other of Object.values(others)) await other();
} else
  await Promise.all([runTests(TOOL_TESTS), runEach([SCRIPT_TYPES, PAGE_TYPES, ...QUICK_LINT])]);

const { passed, failed, skipped } = checks.count;
console.log(`${passed} passed, ${failed} failed${skipped === 0 ? '' : `, ${skipped} skipped`}`);
process.exitCode = failed === 0 ? 0 : 1;
