/**
 * Tests that a check does not count as failed if it reaches the time limit, but does if it ends early for another
 * reason.
 */
import { expect, test } from 'vitest';
import { Checks, type Results } from '../../scripts/test/checks.mjs';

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
  const write = `fs.writeFileSync(process.env.TANGAROA_TEST_RESULTS, ${JSON.stringify(JSON.stringify(results))})`;
  const args = ['-e', `${write}; process.exit(${status})`];
  await checks.runTests({ name: 'tests', args, command: 'npm test --' });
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
  expect(lines).toEqual([expect.stringMatching(/^FAILED tests .*vitest ended with status 1/u)]);
});
