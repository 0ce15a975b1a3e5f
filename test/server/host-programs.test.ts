/**
 * The library in programs that fake the timers, or whose runtime lacks a part of Node.js. Each has its own process.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';

const LIBRARY = new URL('../library/index.js', pathToFileURL(CLI_MAIN_PATH)).href;

async function run(program: string): Promise<string> {
  const args = ['--input-type=module', '--eval', program];
  return (await promisify(execFile)(process.execPath, args, { timeout: 120_000 })).stdout;
}

test('clients and test clusters work under fake timers, and afterwards', async () => {
  const out = await run(`
    import { mock } from 'node:test';
    import { startTestCluster } from '${LIBRARY}';
    const machine = { name: 'rows-1', async apply(command, { state }) {
      for await (const row of state.list('')) state.delete(row.key);
      return command.length > 1 ? String(Date.now()) : '';
    } };
    mock.timers.enable();
    // Like Jest, this also fakes microtasks, and deletes the global if its marker is gone.
    const real = queueMicrotask;
    globalThis.queueMicrotask = Object.assign(() => {}, { isFake: true });
    const cluster = await startTestCluster({ machine });
    const client = cluster.client();
    await client.propose('.');
    for (const { id } of cluster.nodes) await cluster.restart(id);
    await client.propose('.');
    mock.timers.reset();
    globalThis.queueMicrotask = queueMicrotask.isFake ? real : undefined;
    await client.propose('.');
    await cluster.stop();
    const later = await startTestCluster({ machine, nodes: 1 });
    await later.client().propose('clock').catch((error) => console.log(error.rejection.code));
    await later.stop();`);
  expect(out).toBe('not-deterministic\n');
});

test('L1: without channel binding, as in Deno, a client connects only to a node whose certificate it trusts', async () => {
  await using certified = await RealCluster.make(1, ['--tls']);
  await using anonymous = await RealCluster.make(1, ['--encrypted']);
  await Promise.all([certified.start(), anonymous.start()]);
  const change = ['change', 'set', '--encrypted', 'yes', '--key=admin', '--timeout=60s'];
  expect((await certified.run(change)).code).toBe(0);
  const out = await run(`
    delete (await import('node:tls')).TLSSocket.prototype.exportKeyingMaterial;
    const { openClient, readCluster } = await import('${LIBRARY}');
    const certified = await readCluster(${JSON.stringify(certified.directory)}, 'writer');
    const anonymous = await readCluster(${JSON.stringify(anonymous.directory)}, 'writer');
    const client = openClient(certified);
    await client.put('a', '1');
    await client.close();
    for (const options of [{ ...certified, tls: undefined }, anonymous]) {
      const client = openClient(options);
      while (client.missing[0]?.code === 'connecting') await new Promise((done) => setTimeout(done, 10));
      console.log(client.missing[0]?.reason);
      await client.close();
    }`);
  expect(out).toMatch(/^.*certificate\. Deno cannot .*tls\.ca\n.*Deno cannot .*tls\.ca\n$/u);
});
