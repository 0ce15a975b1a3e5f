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
import { findTool } from '../../scripts/test/tools.mjs';

const LIBRARY = new URL('../library/index.js', pathToFileURL(CLI_MAIN_PATH)).href;

const NODE = [process.execPath, '--input-type=module', '--eval'];

async function run(program: string, [runtime = '', ...args] = NODE): Promise<string> {
  const options = { timeout: 120_000, env: { ...process.env, DENO_NO_UPDATE_CHECK: '1' } };
  return (await promisify(execFile)(runtime, [...args, program], options)).stdout;
}

test('clients and test clusters work under fake timers, and afterwards', async () => {
  const out = await run(`
    import { mock } from 'node:test';
    import { startTestCluster } from '${LIBRARY}';
    const machine = { name: 'rows-1', async apply(command, { state }) {
      state.put('row', command);
      for await (const [key] of state.list('')) state.delete(key);
      if (state.get('row') !== null) throw new Error('the scan missed the row');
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

test('L1: Deno has no channel binding, and connects only to a node whose certificate it trusts', async ({
  skip,
}) => {
  skip(findTool('deno') === null, 'needs deno');
  await using certified = await RealCluster.make(1, ['--tls']);
  await using anonymous = await RealCluster.make(1, ['--encrypted']);
  await Promise.all([certified.start(), anonymous.start()]);
  const change = ['change', 'set', '--encrypted', 'yes', '--key=admin', '--timeout=60s'];
  expect((await certified.run(change)).code).toBe(0);
  const out = await run(
    `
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
    }`,
    ['deno', 'eval', '--no-lock'],
  );
  expect(out).toMatch(/^(?:.*Deno cannot .*tls\.ca\n){2}$/u);
});
