import { spawnSync } from 'node:child_process';
import { chmodSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { MAIN } from '../../scripts/cluster/real-cluster.ts';

const PREPARE = fileURLToPath(new URL('../../scripts/prepare.mjs', import.meta.url));

test.skipIf(process.platform === 'win32')('the built program is executable, also with npx', () => {
  chmodSync(MAIN, 0o644);
  const { status, stderr } = spawnSync(process.execPath, [PREPARE], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([0, '']);
  expect(statSync(MAIN).mode & 0o111).toBe(0o111);
});
