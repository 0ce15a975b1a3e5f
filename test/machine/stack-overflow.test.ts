/** @module-tag long */
import { execFile } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { BackupFixture } from '../backup/backup-fixture.ts';

const SCRIPT = fileURLToPath(new URL('../fixtures/stack-overflow.mjs', import.meta.url));

test(
  'A2: wherever the stack overflows in a call of the store, only that command or query fails',
  { timeout: 600_000 },
  async () => {
    await using stage = await BackupFixture.make(1);
    const args = ['--stack-size=256', SCRIPT, stage.path('old')];
    const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: Infinity });
    const calls = ['get', 'put', 'delete', 'list', 'row', 'page', 'end', 'close'];
    expect(stdout.trim().split('\n')).toEqual(calls.map((call) => `ok,command-failed ${call}`));
  },
);
