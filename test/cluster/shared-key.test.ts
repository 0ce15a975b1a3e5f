/**
 * C2: tests a program and commands that share a client key, on real nodes.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openClient } from '../../src/network/client-transport.ts';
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
