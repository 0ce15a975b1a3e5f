import { spawnSync } from 'node:child_process';
import { chmodSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';

const PREPARE = fileURLToPath(new URL('../../scripts/prepare.mjs', import.meta.url));

test.skipIf(process.platform === 'win32')('the built program is executable, also with npx', () => {
  chmodSync(CLI_MAIN_PATH, 0o644);
  const { status, stderr } = spawnSync(process.execPath, [PREPARE], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([0, '']);
  expect(statSync(CLI_MAIN_PATH).mode & 0o111).toBe(0o111);
});
