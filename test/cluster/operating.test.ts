/**
 * Tests the logs, commands and dashboard of real nodes, as an operator sees them.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { Browser, findBrowser } from '../docs/browser.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { once } from '../support/wait.ts';

const PATIENCE = { timeout: 60_000 };
const browser = findBrowser();

test.for(['tangaroa', 'raft'])(
  'a first start of %s logs no warning, and SIGUSR1 opens no debugger',
  async (protocol) => {
    await using cluster = await RealCluster.make(4, ['--protocol', protocol]);
    await cluster.start('node2');
    await expect.poll(() => cluster.log('node2'), PATIENCE).toContain('"suspect"');
    process.kill(cluster.pid('node2') as number, 'SIGUSR1');
    await cluster.start('node1', 'node3', 'node4');
    await cluster.leader();
    for (const id of cluster.nodes) expect(cluster.log(id)).not.toMatch(/"warn"|Debugger/u);
  },
);

test('watch prints a key and a prefix after each change, and exits with 0', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  await cluster.run(['put', 'a/1', 'old']);
  const [key, prefix] = [['a/2'], ['--prefix', 'a/']].map((words) => {
    const child = spawn(process.execPath, [
      CLI_MAIN_PATH,
      'watch',
      ...words,
      '-c',
      cluster.directory,
    ]);
    const watch = { child, out: '' };
    child.stdout.on('data', (data) => (watch.out += String(data)));
    return watch;
  });
  const prints = async (...texts: readonly string[]) => {
    await expect.poll(() => [key?.out, prefix?.out], PATIENCE).toEqual(texts);
  };
  await prints('\n', 'a/1\told\n');
  await cluster.run(['put', 'a/2', 'x\ny']);
  await prints('\nx\\ny\n', 'a/1\told\na/2\tx\\ny\n');
  await cluster.run(['delete', 'a/2']);
  await prints('\nx\\ny\n\n', 'a/1\told\na/2\tx\\ny\na/2\n');
  for (const { child } of [key!, prefix!]) {
    child.kill('SIGINT');
    expect(await once(child, 'exit')).toEqual([0, null]);
  }
  expect(await cluster.run(['watch'])).toMatchObject({ code: 2 });
});

test('readCluster picks the only key of a folder, and names the choices otherwise', async () => {
  await using cluster = await RealCluster.make(1);
  const file = (name: string) => path.join(cluster.directory, 'clients', name);
  const { secretKey } = await readCluster(cluster.directory, 'reader');
  renameSync(file('writer.key'), file('._reader.key'));
  await expect(readCluster(cluster.directory)).rejects.toThrow('pass one of admin, reader');
  rmSync(file('admin.key'));
  writeFileSync(file('notes.txt'), '');
  expect(await readCluster(cluster.directory)).toMatchObject({ secretKey });
});

test.skipIf(browser === null)('the dashboard of a dead node links to the others', async () => {
  await using cluster = await RealCluster.make();
  const ports = await findFreePorts('127.0.0.1', 3);
  const flags = (at: number) => (at < 3 ? ['--admin', String(ports[at])] : []);
  await Promise.all(cluster.nodes.map((id, at) => cluster.spawn(id, undefined, flags(at)).ready));
  await using running = await Browser.start(browser as string);
  const [own, ...others] = ports.map((port) => `http://127.0.0.1:${port}/`);
  const status = async () => (await fetch(`${own}status`)).json();
  await expect.poll(status, PATIENCE).toHaveProperty('dashboards.length', 2);
  const tab = await running.open(own as string);
  await expect.poll(() => tab.text(), PATIENCE).toContain('4 of 4 voters work');
  await cluster.end('SIGKILL', 'node1');
  const links = '[...document.querySelectorAll("#connection a")].map((a) => a.href).join()';
  await expect.poll(() => tab.evaluate(links), PATIENCE).toBe(others.join());
});
