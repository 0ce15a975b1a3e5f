/** @module-tag long */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

const HIDE_SODIUM = `
const Module = require('node:module');
const load = Module._load;
Module._load = (name, ...rest) => load(name === 'sodium-native' ? 'not-installed' : name, ...rest);`;

afterEach(() => void vi.unstubAllEnvs());

test('doctor and the start line say when a node runs without libsodium', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  await cluster.end('SIGTERM');
  expect(cluster.log('node1')).not.toContain('libsodium');

  const preload = path.join(cluster.cwd, 'hide-sodium.cjs');
  writeFileSync(preload, HIDE_SODIUM);
  vi.stubEnv('NODE_OPTIONS', `--require=${JSON.stringify(preload)}`);
  const { out } = await cluster.run(['doctor', 'c/node1']);
  expect(out).toMatch(/warning +signatures.*runs without libsodium/u);
  await cluster.start();
  await expect.poll(() => cluster.log('node1')).toMatch(/"listening".*runs without libsodium/u);
});
