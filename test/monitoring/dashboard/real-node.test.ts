/** The dashboard as a node's process serves it. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RealCluster } from '../../../scripts/lib/cluster/real-cluster.ts';
import { REPO_ROOT } from '../../../scripts/lib/repository.ts';
import { findFreePorts } from '../../../src/network/free-ports.ts';
import { Browser, findBrowser } from '../../docs/browser.ts';
import { followImports } from './served-scripts.ts';

let cluster: RealCluster;
let origin = '';

beforeAll(async () => {
  cluster = await RealCluster.make();
  await cluster.start('node2', 'node3', 'node4');
  const [port] = await findFreePorts('127.0.0.1', 1);
  await cluster.spawn('node1', undefined, ['--admin', `${port}`]).ready;
  origin = `http://127.0.0.1:${port}`;
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('a node serves every module that the page imports, and no other file of their folders', async () => {
  const needed = await followImports(origin);
  const served: string[] = [];
  for (const folder of new Set(needed.map((file) => path.posix.dirname(file))))
    for (const name of readdirSync(path.join(REPO_ROOT, 'dist', folder))) {
      const { status } = await fetch(`${origin}${folder}/${name}`, { method: 'HEAD' });
      if (status !== 404) served.push(`${folder}/${name}`);
    }
  expect(served.sort()).toEqual(needed.toSorted());
});

// `.ci/run` requires this test by its name.
test('a browser shows four nodes on the dashboard', async ({ skip }) => {
  const program = findBrowser() ?? skip('no browser in PATH: apt-get install chromium');
  await using browser = await Browser.start(program);
  const tab = await browser.open(origin);
  await expect.poll(() => tab.text(), { timeout: 60_000 }).toContain('4 of 4 voters work');
  expect(await tab.evaluate('document.querySelector("#members").innerText')).toMatch(
    /node1.*node2.*node3.*node4/su,
  );
});
