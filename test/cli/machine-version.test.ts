/** A11: tests the flag `--machine-version`, as far as no node is needed. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { run } from './fake-world.ts';

const cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-versions-'));
afterAll(() => rmSync(cwd, { recursive: true }));
const env = { TANGAROA_MACHINE_VERSION: '3' };

test('init takes the version from the variable, and does not advise tangaroa start', async () => {
  const { err } = await run(['init', 'c', '--nodes=1'], { cwd, env });
  expect(err).toContain('start each node with your own program');
  const genesis = readFileSync(path.join(cwd, 'c/genesis.json'), 'utf8');
  expect(JSON.parse(genesis)).toMatchObject({ machineVersion: 3 });
});

test.for([[[]], [['--election-timeout=2s']]])('change set %j refuses it', async ([flags]) => {
  const { code, err } = await run(['change', 'set', ...flags!], { cwd, env });
  expect([code, err]).toEqual([2, expect.stringMatching(/TANGAROA_MACHINE_VERSION.*for init/u)]);
});

test('the flag overrides the variable', async () => {
  const { err } = await run(['change', 'set', '--machine-version=2', '--cluster=x'], { cwd, env });
  expect(err).not.toContain('TANGAROA_MACHINE_VERSION');
});

test('the etcd service has only version 1', async () => {
  const { code, err } = await run(['init', 'e', '--service=etcd', '--machine-version=2'], { cwd });
  expect([code, err]).toEqual([2, expect.stringContaining('only your own state machine')]);
});

test('the help says what the first switch cuts off', async () => {
  const { out } = await run(['change', 'set', '--help']);
  expect(out).toMatch(/cannot be undone.*0\.16\.0 and earlier cannot use the cluster/su);
});

test('explain knows the error of a node that lacks a version', async () => {
  const { out } = await run(['explain', 'machine-version-missing']);
  expect(out).toContain('machine-version-missing the program lacks a version');
});
