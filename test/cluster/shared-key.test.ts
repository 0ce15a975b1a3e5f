/**
 * C2, C13: tests programs and commands that share a client key, on real nodes.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/ports.ts';
import { nodeClientDeps, openClient } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

test('none waits for another or fails, and each command is executed once', async () => {
  await using cluster = await RealCluster.make();
  await cluster.start();
  await using program = openClient(await readCluster(cluster.directory, 'writer'));
  let isOver = false;
  let own = 0;
  const goOn = async (): Promise<void> => {
    for (; !isOver; own++) {
      await program.increment('program');
      await sleep(2);
    }
  };
  const commands = async (): Promise<readonly string[]> => {
    const printed: string[] = [];
    for (let i = 0; i < 3; i++) {
      const { code, out, err } = await cluster.run(['increment', 'commands']);
      expect({ code, err }).toEqual({ code: 0, err: '' });
      printed.push(out.trim());
    }
    return printed;
  };
  const running = Promise.all([goOn(), goOn(), goOn()]);
  const printed = await Promise.all([commands(), commands()]);
  const leader = await cluster.leader();
  await cluster.end('SIGKILL', leader);
  printed.push(...(await Promise.all([commands(), commands()])));
  isOver = true;
  await running;
  expect(new Set(printed.flat()).size).toBe(12);
  expect((await program.get('commands')).value).toBe(12n);
  expect((await program.get('program')).value).toBe(BigInt(own));
  expect(own).toBeGreaterThan(20);
});

/** Opens a client that reports the size of each frame that it receives. */
function openObserved(options: ClientOptions, onFrame: (bytes: number) => void): TangaroaClient {
  const deps = nodeClientDeps();
  return new TangaroaClient(options, {
    ...deps,
    transport: (address, events, ...rest) => {
      const received = (frame: Uint8Array): void => {
        onFrame(frame.length);
        events.received(frame);
      };
      return deps.transport(address, { ...events, received }, ...rest);
    },
  });
}

test('C13: an idle program gets no answers of the others', async () => {
  await using cluster = await RealCluster.make();
  await cluster.start();
  const options = await readCluster(cluster.directory, 'writer');
  const page = 'x'.repeat(20_000);
  const sizes = { idle: [0], busy: [0] };
  await using idle = openObserved(options, (bytes) => sizes.idle.push(bytes));
  await using busy = openObserved(options, (bytes) => sizes.busy.push(bytes));
  await idle.put('other', '1');
  await busy.put('page', page);
  await busy.get('page');
  await busy.get('page', { consistency: 'local' });
  await busy.get('page', { receipt: true });
  // An answer on each of its connections follows whatever the nodes sent there before.
  for (const node of cluster.nodes) await idle.status(node);
  expect(Math.max(...sizes.busy)).toBeGreaterThan(page.length);
  expect(Math.max(...sizes.idle)).toBeLessThan(page.length);
});

test('L2: a node serves 1,024 connections of a key, and names the limit to further ones', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  const options = await readCluster(cluster.directory, 'reader');
  const clients = Array.from({ length: limits.connectionsPerClientMax }, () => openClient(options));
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  await Promise.all(clients.map((client) => client.get('a', { consistency: 'local' })));
  await using excess = openClient(options);
  const limit = /limit of 1,024 connections/u;
  await expect(excess.get('a', { timeoutMs: 3_000 })).rejects.toThrow(limit);
  for (const key of ['writer', 'reader'])
    expect((await cluster.run(['why', '--key', key])).out).toMatch(limit);
  expect(cluster.log('node1')).toMatch(limit);
  await Promise.all(clients.map((client) => client.get('a')));
});
