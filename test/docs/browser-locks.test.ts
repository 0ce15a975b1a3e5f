/**
 * C15: a page in a real browser waits for a lock of a Node program, and keeps it beyond its TTL.
 *
 * @module-tag long
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { openClient, readCluster } from '../../src/library/index.ts';
import { BLOCKS } from './blocks.ts';
import { INSTALLED_PACKAGES, visit } from './browser.ts';
import { startFirefox } from './firefox.ts';

const LOCKS = `
  import { TangaroaClient, browserDeps, parseGenesis, parseKeyFile, portableDigest } from 'tangaroa/client';
  const read = async (file) => (await fetch(file)).text();
  const { genesis } = parseGenesis(await read('genesis.json'), portableDigest);
  const { secretKey } = parseKeyFile(await read('writer.key'), portableDigest).key;
  const client = new TangaroaClient({ genesis, secretKey }, browserDeps(globalThis));
  const passes = async ({ guard }) => (await client.transaction({ if: [guard] })).succeeded;
  async function run() {
    const tried = await client.tryLock('locks/page');
    await client.put('waiting', 'page');
    const lock = await client.lock('locks/page', { ttlMs: 8000, timeoutMs: 30000 });
    await new Promise((resolve) => setTimeout(resolve, 9000));
    // Only a real AbortSignal is accepted here.
    await fetch('genesis.json', { signal: lock.signal });
    const held = await passes(lock);
    await lock.release();
    return { tried, held, released: !(await passes(lock)), code: lock.signal.reason.code, token: String(lock.token) };
  }
  const said = await run().catch((error) => ({ error: String(error) }));
  await fetch('/said', { method: 'POST', body: JSON.stringify(said) });
`;

for (const [name, start] of [
  ['chromium', undefined],
  ['firefox', startFirefox],
] as const) {
  const browser = findTool(name);
  const why = browser === null ? ': SKIPPED, it is not in PATH' : '';

  test.skipIf(browser === null)(`C15: a lock in ${name}${why}`, async () => {
    await using cluster = await RealCluster.make();
    await cluster.start();
    await using client = openClient(await readCluster(cluster.directory, 'writer'));
    const first = await client.lock('locks/page');
    const releaseForPage = async (): Promise<void> => {
      for await (const { value } of client.watch('waiting')) if (value !== null) break;
      await first.release();
    };
    const read = (file: string): string => readFileSync(path.join(cluster.directory, file), 'utf8');
    const content = {
      '/index.html': BLOCKS.find(({ language }) => language === 'html')?.text ?? '',
      '/app.js': LOCKS,
      '/genesis.json': read('genesis.json'),
      '/writer.key': read('clients/writer.key'),
    };
    const visiting = visit(browser as string, { content, folders: INSTALLED_PACKAGES }, start);
    await Promise.race([visiting, releaseForPage()]);
    const { token, ...seen } = JSON.parse(await visiting) as { token: string };
    expect(seen).toEqual({ tried: null, held: true, released: true, code: 'aborted' });
    expect(BigInt(token)).toBeGreaterThan(first.token);
  });
}
