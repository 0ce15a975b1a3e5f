/**
 * C18, C19: a page in a real browser follows, watches and scans a prefix.
 *
 * @module-tag long
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { BLOCKS } from './blocks.ts';
import { INSTALLED_PACKAGES, visit } from './browser.ts';

const FEED = `
  import * as library from 'tangaroa/client';
  const read = async (file) => (await fetch(file)).text();
  const { genesis } = library.parseGenesis(await read('genesis.json'), library.portableDigest);
  const { secretKey } = library.parseKeyFile(await read('writer.key'), library.portableDigest).key;
  const client = new library.TangaroaClient({ genesis, secretKey }, library.browserDeps(globalThis));
  const range = { prefix: 'm/' };
  const write = (value) => client.transaction({ then: ['m/a', 'm/b'].map((key) => ({ type: 'put', key, value })) });
  const texts = (items) => items.map((item) => item.text()).join();
  async function run() {
    await write('old');
    const [feed, watch, scanned] = [client.changes(range), client.watch(range), []];
    await Promise.all([feed.next(), watch.next()]);
    for await (const item of client.scan(range, { pageSize: 1 })) if (scanned.push(item) === 1) await write('new');
    return [scanned, (await feed.next()).value.changes, (await watch.next()).value.items].map(texts);
  }
  await fetch('/said', { method: 'POST', body: JSON.stringify(await run().catch(String)) });
`;

const browser = findTool('chromium');

test.skipIf(browser === null)('C18: a feed, a watch and a scan in chromium', async () => {
  await using cluster = await RealCluster.make();
  await cluster.start();
  const content = {
    '/index.html': BLOCKS.find(({ language }) => language === 'html')?.text ?? '',
    '/app.js': FEED,
    '/genesis.json': readFileSync(path.join(cluster.directory, 'genesis.json'), 'utf8'),
    '/writer.key': readFileSync(path.join(cluster.directory, 'clients/writer.key'), 'utf8'),
  };
  const shown = await visit(browser as string, { content, folders: INSTALLED_PACKAGES });
  expect(JSON.parse(shown)).toEqual(['old,old', 'new,new', 'new,new']);
});
