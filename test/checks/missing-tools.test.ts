/**
 * Runs the real checks with an empty PATH, so that all tools are missing.
 *
 * @module-tag long
 */
import process from 'node:process';
import { expect, test } from 'vitest';
import { run } from '../../scripts/lib/run.mjs';

const LONG_TESTS = 'test/monitoring/dashboard/dashboard.test.ts';
const SHORT_TESTS = 'test/monitoring/dashboard/real-node.test.ts';
const BROWSER_TEST = 'a browser shows four nodes on the dashboard';

async function runChecks(extent: 'short' | 'all', files: readonly string[], required = '') {
  const env = { PATH: '', TEST_REQUIRED: required };
  const args = ['scripts/test.mjs', extent, '4', ...files];
  const { status, output } = await run(process.execPath, args, { env });
  return { status, lines: output.trimEnd().split('\n') };
}

test('npm run check first names each missing tool, fails, and counts skipped long tests', async () => {
  const { status, lines } = await runChecks('all', [LONG_TESTS]);
  const tools = lines.filter((line) => line.includes('is not in PATH'));
  expect(lines[0]).toMatch(/^FAILED chromium .*apt-get install chromium/u);
  expect(lines.at(-1)).toMatch(new RegExp(`^1 passed, ${tools.length} failed, \\d+ skipped$`, 'u'));
  expect(status).toBe(1);
});

test('npm test names the test that it skips, and does not count long tests', async () => {
  const { status, lines } = await runChecks('short', [SHORT_TESTS, LONG_TESTS]);
  expect(lines).toContainEqual(expect.stringContaining(`skipped: ${BROWSER_TEST} (no browser`));
  expect([status, lines.at(-1)]).toEqual([0, expect.stringMatching(/ 0 failed, 1 skipped$/u)]);
});

test.for([
  ['skipped', SHORT_TESTS],
  ['absent', LONG_TESTS],
] as const)('npm test fails if the required test is %s', async ([, file]) => {
  const { status, lines } = await runChecks('short', [file], BROWSER_TEST);
  expect(lines).toContain(`FAILED the required test did not run: ${BROWSER_TEST}`);
  expect([status, lines.at(-1)]).toEqual([1, expect.stringContaining(' 1 failed')]);
});
