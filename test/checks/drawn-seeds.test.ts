import process from 'node:process';
import { expect, test } from 'vitest';
import { run } from '../../scripts/lib/run.mjs';
import { SEED_RUNS } from '../../scripts/test/parts.mjs';

/** A check without time runs nothing, and prints the command of each run. */
async function firstSeed(...variables: readonly string[]): Promise<string> {
  const check = [process.execPath, 'scripts/test.mjs', 'all', '0', '--part', 'seeds'];
  const { output } = await run('env', ['-u', 'TEST_PROPERTY_SEED', ...variables, ...check]);
  const seed = /TEST_PROPERTY_SEED=(\d+) npm run check/u.exec(output)![1]!;
  for (const { flags } of SEED_RUNS)
    expect(output).toContain(['npm run sim --', ...flags, `--from=${seed} `].join(' '));
  return seed;
}

test('each check draws new seeds for all modes, and prints how to repeat them', async () => {
  const seed = await firstSeed();
  expect(await firstSeed()).not.toBe(seed);
  expect(await firstSeed(`TEST_PROPERTY_SEED=${seed}`)).toBe(seed);
});
