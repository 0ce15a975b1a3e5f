import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { chooseDevPorts } from '../../src/cli/dev/cluster.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { once } from '../support/wait.ts';

/** The lowest ephemeral port, which Linux assigns to outgoing connections (ip_local_port_range). */
const OUTGOING = 32_768;

test('free ports are different and free, and no outgoing connection takes them before their nodes start', async () => {
  const ports = await findFreePorts('127.0.0.1', 32);
  expect(new Set(ports).size).toBe(32);
  expect(Math.max(...ports)).toBeLessThan(OUTGOING);
  for (const port of ports) {
    const server = createServer();
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, '127.0.0.1', resolve);
    });
    await new Promise((resolve) => server.close(resolve));
  }
});

test("admin ports are the nodes' ports + 1000, or any free ones", async () => {
  const adminPorts = async (
    nodes: Parameters<typeof chooseDevPorts>[0],
  ): Promise<readonly number[]> => (await chooseDevPorts(nodes, false)).admin;
  const [port = 0] = await findFreePorts('127.0.0.1', 1);
  const nodes = [{ address: `127.0.0.1:${port - 1_000}` }];
  expect(await adminPorts(nodes)).toEqual([port]);
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  const others = await adminPorts(nodes);
  expect(others).toHaveLength(1);
  expect(others[0]).not.toBe(port);
  server.close();
  const high = await adminPorts([{ address: '127.0.0.1:65000' }]);
  expect(high[0]).toBeLessThan(65_536);
});

test('each node of a cluster with the etcd service has its own port for it', async () => {
  const nodes = [1, 2, 3].map(() => ({ address: '127.0.0.1:65000' }));
  const { admin, etcd } = await chooseDevPorts(nodes, true);
  expect(etcd).toHaveLength(3);
  expect(new Set([...admin, ...etcd]).size).toBe(6);
});
