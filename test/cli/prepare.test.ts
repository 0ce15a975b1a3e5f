import { spawnSync } from 'node:child_process';
import { chmodSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { skipWithout } from '../support/capabilities.ts';

const PREPARE = fileURLToPath(new URL('../../scripts/prepare.mjs', import.meta.url));

/** Runs the script as if Node had this version, and returns its status and its errors. */
function prepareWithNode(version: string, ...flags: readonly string[]): readonly unknown[] {
  const pretend = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
  const args = ['--import', `data:text/javascript,${pretend}`, PREPARE, ...flags];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  return [status, stderr];
}

test.each([
  ['24.24.0', 1, /^tangaroa: Node 26\.0\.0 or newer is needed, this is 24\.24\.0\n$/u],
  ['26.0.0', 0, /^$/u],
])('with Node %s, the status is %i', (version, status, text) => {
  expect(prepareWithNode(version, '--install-only')).toEqual([status, expect.stringMatching(text)]);
});

test('the built program is executable, also with npx', ({ skip }) => {
  skipWithout(skip, 'a POSIX system');
  chmodSync(CLI_MAIN_PATH, 0o644);
  expect(prepareWithNode('26.0.0')).toEqual([0, '']);
  expect(statSync(CLI_MAIN_PATH).mode & 0o111).toBe(0o111);
});
