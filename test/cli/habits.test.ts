/** Commands warn of input that other programs would read differently, and obey it. */
import { expect, test } from 'vitest';
import { AdminCommandFixture } from './fake-cluster.ts';
import { run } from './fake-world.ts';

test.for([
  ['put key -', true],
  ['put key - --', true],
  ['put -- key -', false],
  ['put key -- -', false],
  ['put - value', false],
  ['put key --file -', false],
] as const)('%s warns of its dash: %s', async ([line, warns]) => {
  const { err } = await run(line.split(' '));
  expect(/^warning: .*--file -/u.test(err)).toBe(warns);
});

test.for([
  ['--election-timeout 1000', true],
  ['--request-timeout=61', true],
  ['--heartbeat 100', true],
  ['--timeout 5000', true],
  ['--election-timeout 60', false],
  ['--election-timeout 1000s', false],
  ['--election-timeout 1000 --election-timeout 1000ms', false],
  ['--wait 600', false],
] as const)('%s warns of a missing unit: %s', async ([flags, warns]) => {
  const { err } = await run(['change', 'set', ...flags.split(' ')]);
  expect(/^warning: --[a-z-]+ has no unit, so \d+ means seconds/u.test(err)).toBe(warns);
});

test('init obeys a timeout without a unit, and names its variable', async () => {
  using stage = await AdminCommandFixture.make();
  const env = { TANGAROA_ELECTION_TIMEOUT: '1000' };
  const { code, err } = await run(['init', 'new', '--address=n1=127.0.0.1:1'], {
    cwd: stage.cwd,
    env,
  });
  expect(code).toBe(0);
  expect(err).toContain('TANGAROA_ELECTION_TIMEOUT has no unit, so 1000 means seconds');
});

test('explain names the field that scripts read, and knows a full quota', async () => {
  expect((await run(['explain', '6'])).out).toMatch(/--json.*`outcome`/su);
  expect((await run(['explain', 'edquot'])).out).toContain('disk quota exceeded');
});
