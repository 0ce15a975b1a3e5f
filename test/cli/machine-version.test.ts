/** A11: tests the flag `--machine-version`, as far as no node is needed. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { run } from './fake-world.ts';

const cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-versions-'));
afterAll(() => rmSync(cwd, { recursive: true }));

test.for([1, 3])('init with version %i does not advise tangaroa start', async (version) => {
  const flags = ['--nodes=1', `--machine-version=${version}`];
  const { err } = await run(['init', `c${version}`, ...flags], { cwd });
  expect(err).toContain('start each node with your own program');
  const genesis = readFileSync(path.join(cwd, `c${version}/genesis.json`), 'utf8');
  expect({ machineVersion: 1, ...JSON.parse(genesis) }).toMatchObject({ machineVersion: version });
});

test('the etcd service has only version 1', async () => {
  const { code, err } = await run(['init', 'e', '--service=etcd', '--machine-version=2'], { cwd });
  expect([code, err]).toEqual([2, expect.stringContaining('only your own state machine')]);
});

test('the help says that a switch cannot be undone', async () => {
  const { out } = await run(['change', 'set', '--help']);
  expect(out).toContain('A switch cannot be undone.');
});

test('explain knows the error of a node that lacks a version', async () => {
  const { out } = await run(['explain', 'machine-version-missing']);
  expect(out).toContain('machine-version-missing the program lacks a version');
});
