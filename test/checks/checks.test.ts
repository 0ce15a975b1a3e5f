/** Tests how checks and their parts are counted and reported. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Checks, type Results } from '../../scripts/test/checks.mjs';
import { PART_NAMES } from '../../scripts/test/parts.mjs';

const command = 'npm run it';

function checksWithin(limitMs: number) {
  const lines: string[] = [];
  return { lines, checks: new Checks(limitMs, (line) => lines.push(line)) };
}

test('a failed check prints its output, and warnings are no failure', async () => {
  const { lines, checks } = checksWithin(60_000);
  await checks.run({ name: 'good', args: ['-e', 'console.log("Found 2 warnings")'], command });
  await checks.run({ name: 'bad', args: ['-e', 'console.log("why"); process.exit(3)'], command });
  expect(checks.count).toEqual({ passed: 1, failed: 1, skipped: 0 });
  expect(lines[0]).toMatch(/^ok +good +[\d.]+ s \(2 warnings: npm run it\)$/u);
  expect(lines[1]).toMatch(/^FAILED bad +[\d.]+ s$/u);
  expect(lines[2]).toBe('why');
});

test('checks that reach the time limit, or come after it, have failed', async () => {
  const { lines, checks } = checksWithin(100);
  await checks.run({ name: 'endless', args: ['-e', 'setInterval(() => {}, 1000)'], command });
  await checks.run({ name: 'next', args: ['-e', 'process.exit(1)'], command });
  await checks.runTests({ name: 'tests', args: ['-e', 'process.exit(1)'], command });
  expect(checks.count).toEqual({ passed: 0, failed: 3, skipped: 0 });
  expect(lines).toEqual([
    'not run: endless, because the time limit was reached; run it with `npm run it`',
    'not run: next, because the time limit was reached; run it with `npm run it`',
    'not run: tests, because the time limit was reached; run it with `npm run it test`',
  ]);
});

/** Imitates a vitest that writes these results and ends with this status. */
async function afterTests(results: Results, status: number) {
  const { lines, checks } = checksWithin(60_000);
  const write = `fs.writeFileSync(process.env.TEST_RESULTS, ${JSON.stringify(JSON.stringify(results))})`;
  const args = ['-e', `${write}; process.exit(${status})`];
  await checks.part('one', (own) => own.runTests({ name: 'tests', args, command: 'npm test --' }));
  return { lines, count: checks.count };
}

/** The exit status of a process that was killed at its time limit. */
const TIME_OVER = 124;

test('tests that ended in time count, and the report names the files of the others', async () => {
  const notRun = ['test/a.test.ts', 'test/b.test.ts'];
  const results = { passed: 5, failed: 1, skipped: 0, notRun };
  const { lines, count } = await afterTests(results, TIME_OVER);
  expect(count).toEqual({ passed: 5, failed: 3, skipped: 0 });
  expect(lines[0]).toMatch(/^FAILED tests .* \(5 passed, 1 failed\)$/u);
  expect(lines[1]).toContain('run it with `npm test -- test/a.test.ts test/b.test.ts`');
});

test('errors outside of tests are a failure', async () => {
  const { lines, count } = await afterTests({ passed: 5, failed: 0, skipped: 1, notRun: [] }, 1);
  expect(count).toEqual({ passed: 5, failed: 1, skipped: 1 });
  expect(lines[0]).toMatch(/^FAILED tests .*vitest ended with status 1/u);
});

test('a part ends with its slowest files, its time, and the commands that repeat its failures', async () => {
  const files = [
    { name: 'quick', seconds: 2, hasFailed: true },
    { name: 'slow', seconds: 10, hasFailed: false },
  ];
  const { lines } = await afterTests({ passed: 5, failed: 1, skipped: 0, notRun: [], files }, 1);
  expect(lines.slice(1, 3)).toEqual(['    10.0 s  slow', '     2.0 s  quick']);
  expect(lines.at(-1)).toMatch(
    /^part one: [\d.]+ min, 5 passed, 1 failed\n {2}FAILED npm test -- quick$/u,
  );
});

test('the nightly workflow runs every part', () => {
  const workflow = readFileSync(
    new URL('../../.github/workflows/nightly.yml', import.meta.url),
    'utf8',
  );
  expect(/part:\s+\[(.*?)\]/su.exec(workflow)?.[1]?.match(/\w+/gu)).toEqual(PART_NAMES);
});
