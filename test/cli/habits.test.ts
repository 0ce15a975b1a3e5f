/** Habits from other programs work, or get a warning. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { loadClusterFiles } from '../../src/cli/cluster/files.ts';
import { loadClientTls } from '../../src/cli/cluster/tls.ts';
import { Folder } from '../examples/folder.ts';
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
  using folder = new Folder();
  const env = { TANGAROA_ELECTION_TIMEOUT: '1000' };
  const { code, err } = await run(['init', 'new', '--address=n1=127.0.0.1:1'], {
    cwd: folder.path,
    env,
  });
  expect(code).toBe(0);
  expect(err).toContain('TANGAROA_ELECTION_TIMEOUT has no unit, so 1000 means seconds');
});

test('explain names the field that scripts read, and knows a full quota', async () => {
  expect((await run(['explain', '6'])).out).toMatch(/--json.*`outcome`/su);
  expect((await run(['explain', 'edquot'])).out).toContain('disk quota exceeded');
});

test('a key from a pipe finds its certificate, and a certificate may come from a pipe', async () => {
  using folder = new Folder();
  const cwd = folder.path;
  await run(['init', 'c', '--tls', '--address=n1=127.0.0.1:1'], { cwd });
  const cluster = await loadClusterFiles('c', cwd);
  const pipe = folder.of('pipe');
  execFileSync('mkfifo', [pipe]);
  const usual = await loadClientTls('writer', { keyFile: pipe }, cluster, cwd);
  expect(usual?.cert).toContain('CERTIFICATE');
  const [piped] = await Promise.all([
    loadClientTls('writer', { keyFile: pipe, tlsCert: pipe }, cluster, cwd),
    writeFile(pipe, readFileSync(folder.of('c/clients/writer.pem'))),
  ]);
  expect(piped).toEqual(usual);
});
