/** Habits from other programs work, or get a message. */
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
  ['put key - --hex', true],
  ['put -- key -', false],
  ['put key -- -', false],
  ['put - value', false],
  ['put key --file -', false],
] as const)('%s is refused as ambiguous: %s', async ([line, refuses]) => {
  const { code, err } = await run(line.split(' '), { stdin: 'the next rows' });
  expect(code === 2 && /--file -.* put -- before/u.test(err)).toBe(refuses);
});

test.for([
  ['--request-timeout=61', 'tangaroa'],
  ['--timeout 5000', 'warning'],
  ['--election-timeout 60', undefined],
  ['--election-timeout 1000s', undefined],
] as const)('%s is told of a missing unit by: %s', async ([flags, speaker]) => {
  const { err } = await run(['change', 'set', ...flags.split(' ')]);
  expect(/^(\w+): --[a-z-]+ has no unit, so \d+ means seconds/u.exec(err)?.[1]).toBe(speaker);
});

test('explain names the field that scripts read, and knows a full quota', async () => {
  expect((await run(['explain', '11'])).out).toMatch(/--json.*`outcome`/su);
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
