/**
 * Runs a client in Firefox, which connects only one WebSocket at a time to each IP address.
 *
 * @module-tag long
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { BLOCKS } from './blocks.ts';
import { INSTALLED_PACKAGES, visit } from './browser.ts';
import { startFirefox } from './firefox.ts';

const firefox = findTool('firefox');
const why = firefox === null ? ': SKIPPED, no Firefox in PATH (apt-get install firefox-esr)' : '';

const INCREMENTS = `
  import { TangaroaClient, browserDeps, parseGenesis, parseKeyFile, portableDigest } from 'tangaroa/client';
  const read = async (file) => (await fetch(file)).text();
  const { genesis } = parseGenesis(await read('genesis.json'), portableDigest);
  const { secretKey } = parseKeyFile(await read('writer.key'), portableDigest).key;
  const client = new TangaroaClient({ genesis, secretKey }, browserDeps(globalThis));
  const body = await client.increment('visits').then(({ value }) => 'visits: ' + value, String);
  await fetch('/said', { method: 'POST', body });
`;

/** Accepts connections at a node's address and never answers, as a hung process does. Returns the page's requests. */
async function hangAt(address: string): Promise<readonly string[]> {
  const sockets: Socket[] = [];
  const fromFirefox: string[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => undefined));
    socket.on('data', (data) => String(data).includes('Firefox') && fromFirefox.push(String(data)));
  });
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server.listen(Number(address.split(':')[1]), '127.0.0.1'), 'listening');
  return fromFirefox;
}

test.skipIf(firefox === null)(
  `L6: a page in Firefox writes, although the first of the nodes at one IP address hangs${why}`,
  async () => {
    await using cluster = await RealCluster.make();
    const hungDials = await hangAt(cluster.genesis.document.voters[0]!.address);
    await cluster.start('node2', 'node3', 'node4');
    await cluster.leader();
    const read = (file: string): string => readFileSync(path.join(cluster.directory, file), 'utf8');
    const content = {
      '/index.html': BLOCKS.find(({ language }) => language === 'html')?.text ?? '',
      '/app.js': INCREMENTS,
      '/genesis.json': read('genesis.json'),
      '/writer.key': read('clients/writer.key'),
    };
    const site = { content, folders: INSTALLED_PACKAGES };
    expect(await visit(firefox as string, site, startFirefox)).toBe('visits: 1');
    expect(hungDials).not.toEqual([]);
  },
);
