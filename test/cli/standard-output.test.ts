/** @module-tag long */
import { spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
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
