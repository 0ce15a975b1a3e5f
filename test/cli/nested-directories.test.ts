/** Tests the messages about the place of a data directory. */
import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { displayPath } from '../../src/cli/cluster/files.ts';
import { findNestedDataDirectories } from '../../src/cli/cluster/nested-directories.ts';
import { run } from './fake-world.ts';

let cwd = '';
beforeAll(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-nested-'));
  // No node listens on ports 1 to 4.
  for (const name of ['old', 'new']) await run(['init', name, '--port', '1'], { cwd });
  mkdirSync(path.join(cwd, 'empty'));
  renameSync(path.join(cwd, 'new/node1'), path.join(cwd, 'old/node1/node1'));
  renameSync(path.join(cwd, 'new/node2'), path.join(cwd, 'empty/node2'));
});
afterAll(() => rmSync(cwd, { recursive: true }));

test.for([
  ['old/node1', 'old/node1/node1 is inside old/node1,'],
  ['old/node1/node1', 'old/node1/node1 is inside old/node1,'],
  ['empty', 'empty/node2 is inside empty,'],
] as const)('doctor reports the nested directory of %s', async ([directory, warning]) => {
  const { out, err } = await run(['doctor', directory], { cwd });
  expect(out + err).toContain(warning);
});

test.for(['old', 'old/node2', 'missing'])('%s has no nested directory', (directory) => {
  expect(findNestedDataDirectories(directory, cwd)).toEqual([]);
});

test('paths stay absolute in the root directory, where systemd starts a service', () => {
  expect(displayPath('/var/lib/tangaroa', '/')).toBe('/var/lib/tangaroa');
  expect(displayPath('/var/lib/tangaroa', '/var')).toBe('lib/tangaroa');
});

test('init does not advise removing a directory that holds the keys of a cluster', async () => {
  const { err } = await run(['init', 'old'], { cwd });
  expect(err).toContain("may hold the only copies of that cluster's keys");
});
