/**
 * Tests conditions that need a separate process: a full disk, and a deleted directory.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';

let cwd = '';
beforeAll(() => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-machine-'));
});
afterAll(() => rmSync(cwd, { recursive: true }));

/** Runs a line of shell, in which "$@" is the command line program. */
function shell(script: string): { readonly status: number | null; readonly stderr: string } {
  const { status, stderr } = spawnSync(
    'sh',
    ['-c', script, 'sh', process.execPath, CLI_MAIN_PATH],
    {
      cwd,
      encoding: 'utf8',
    },
  );
  return { status, stderr };
}

test('a key that does not fit on the disk leaves no file, so that the next attempt succeeds', () => {
  const { status, stderr } = shell('ulimit -f 0; exec "$@" keys generate a.key');
  expect(stderr).toMatch(/^tangaroa: key file .*a\.key: cannot be written \(EFBIG\)\n$/u);
  expect(status).toBe(EXIT_CODES.environment);
  expect(existsSync(path.join(cwd, 'a.key'))).toBe(false);
  expect(shell('"$@" keys generate a.key').status).toBe(EXIT_CODES.ok);
});

test('doctor names a disk on which a node could write nothing', () => {
  const script = '"$@" init c --port 7601 && ulimit -f 0 && exec "$@" doctor c/node1 >&2';
  const { status, stderr } = shell(script);
  expect(stderr).toMatch(/^fault +disk +.*c\/node1: .*EFBIG/mu);
  expect(status).toBe(EXIT_CODES.environment);
});

test('the error names a current directory that was deleted', () => {
  const { status, stderr } = shell('mkdir gone; cd gone; rmdir ../gone; "$@" status');
  expect(stderr).toMatch(
    /^tangaroa: the current directory does not exist any more; cd to [^\n]*\n$/u,
  );
  expect(status).toBe(EXIT_CODES.environment);
});
