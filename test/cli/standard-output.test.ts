/** @module-tag long */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { skipWithout } from '../support/capabilities.ts';

test('output that cannot be written is an error, because a backup on a full disk is incomplete', () => {
  // The file is open for reading only, so each write fails.
  const out = openSync(CLI_MAIN_PATH, 'r');
  const { status, stderr } = spawnSync(process.execPath, [CLI_MAIN_PATH, 'completion', 'bash'], {
    stdio: ['ignore', out, 'pipe'],
    encoding: 'utf8',
  });
  closeSync(out);
  expect(stderr).toMatch(/^tangaroa: cannot write standard output: .*\(EBADF\)/u);
  expect(status).toBe(EXIT_CODES.environment);
});

test('it is also an error if only the last chunk does not fit', ({ skip }) => {
  skipWithout(skip, 'a POSIX system');
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-output-'));
  const file = path.join(directory, 'out');
  // The file may have 512 or 1,024 bytes. The system writes that much of a longer chunk, and reports no error yet.
  const script = `ulimit -f 1; exec "$0" "$1" completion bash > "$2"`;
  const { status, stderr } = spawnSync(
    'sh',
    ['-c', script, process.execPath, CLI_MAIN_PATH, file],
    {
      encoding: 'utf8',
    },
  );
  rmSync(directory, { recursive: true });
  expect(stderr).toMatch(/^tangaroa: cannot write standard output: .*\(EFBIG\)/u);
  expect(status).toBe(EXIT_CODES.environment);
});

test('a command whose messages nobody reads does its work, and keeps its exit code', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const withoutReader = async (...words: string[]): Promise<unknown> => {
    // A timeout without a unit causes a warning before the work.
    const args = [CLI_MAIN_PATH, ...words.toSpliced(1, 0, '--timeout=100')];
    const env = { TANGAROA_CLUSTER: stage.path('old') };
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.destroy();
    return (await once(child, 'exit'))[0];
  };
  expect(await withoutReader('put', 'a', 'stored')).toBe(0);
  expect(await stage.do('get', 'a')).toBe('stored\n');
  expect(await withoutReader('get', 'missing')).toBe(EXIT_CODES['not-found']);
  expect(await withoutReader('lock', 'b', '--', process.execPath, '-e', 'process.exit(42)')).toBe(
    42,
  );
});

test('only a command that streams ends with the reader of its output', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const withoutReader = async (...words: string[]): Promise<unknown> => {
    const options = { cwd: stage.cwd, env: { TANGAROA_CLUSTER: 'old', TANGAROA_TIMEOUT: '1m' } };
    const child = spawn(process.execPath, [CLI_MAIN_PATH, ...words], options);
    child.stdout.destroy();
    return (await once(child, 'exit'))[0];
  };
  expect(await withoutReader('put', 'a', '1', '--receipt=put.json')).toBe(0);
  expect(await withoutReader('scan', '--receipt=scan.json')).toBe(0);
  expect(readdirSync(stage.cwd)).toEqual(['old', 'put.json', 'scan.json']);
  writeFileSync(stage.path('take.json'), '{"if":[{"key":"a","exists":false}]}');
  expect(await withoutReader('txn', 'take.json')).toBe(EXIT_CODES['condition-failed']);
  expect(await withoutReader('watch', 'a')).toBe(0);
  expect(await withoutReader('status', '--watch')).toBe(0);
  await stage.stop('old', ['node1']);
  expect(await withoutReader('status', '--timeout=1s')).toBe(EXIT_CODES.unavailable);
});
