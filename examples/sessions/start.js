/**
 * Starts four nodes in four networks, each with a web server: `node examples/sessions/start.js [FOLDER] [PORT]`. Here
 * one process runs all of them. Normally each node is a process on its own machine.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { openClient, readCluster, startNode } from 'tangaroa';
import { makeCluster } from '../make-cluster.js';
import { sessions } from './machine.js';
import { Web } from './web.js';

const [folder = 'data/sessions', port = '8401'] = process.argv.slice(2);
const NODES = [1, 2, 3, 4];
const KEYS_MS = 60_000;

/**
 * Gives each node an address in another network, which only Linux has on loopback (127.0.0.0/8).
 *
 * @param {number} node
 */
const hostOf = (node) => (process.platform === 'linux' ? `127.0.${node}.1` : '127.0.0.1');

makeCluster(folder, [
  ...NODES.flatMap((node) => [
    '--address',
    `node${node}=${hostOf(node)}:${Number(port) - 1_000 + node}`,
  ]),
  ...NODES.flatMap((node) => ['--client', `web${node}:writer`]),
  ...['--client', 'ops:admin'],
]);
const file = `${folder}/web.secret`;
if (!existsSync(file)) writeFileSync(file, randomBytes(32), { mode: 0o600 });
const secret = readFileSync(file);

const running = await Promise.all(
  NODES.map((node) => startNode({ store: `${folder}/node${node}`, machine: sessions })),
);
for (const [index, replica] of running.entries()) {
  const node = index + 1;
  const own = Number(port) + node - 1;
  const web = new Web({
    node: `node${node}`,
    home: `http://localhost:${own}`,
    sticky: `http://node${node}.localhost:${own}`,
    secret,
    replica,
    client: openClient(await readCluster(folder, `web${node}`)),
    mail: (user, link) => console.log(`mail to ${JSON.stringify(user)}: ${link}`),
  });
  await web.refreshKeys();
  setInterval(() => web.refreshKeys().catch((error) => console.error(error.message)), KEYS_MS);
  await web.listen(own);
  console.log(`node${node}: http://localhost:${own}`);
}

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, async () => {
    await Promise.all(running.map((node) => node.stop()));
    process.exit();
  });
