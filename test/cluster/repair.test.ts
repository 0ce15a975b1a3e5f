/**
 * D6: tests that a node repairs damage to committed entries automatically.
 *
 * @module-tag long
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

/** A text that LevelDB does not compress, except that its ends and their neighbours may repeat earlier bytes. */
const RARE = 'kQ7zVb3Wm9Xt';

/** Flips a bit in the middle of `text`, in every file of the log that has it. */
function damage(directory: string, text: string): number {
  let found = 0;
  for (const name of readdirSync(directory).filter((each) => /\.(?:log|ldb)$/u.test(each))) {
    const file = path.join(directory, name);
    const bytes = readFileSync(file);
    const at = bytes.indexOf(text.slice(3, -3));
    if (at < 0) continue;
    bytes[at] = (bytes[at] as number) ^ 1;
    writeFileSync(file, bytes);
    found++;
  }
  return found;
}

test('a flipped bit in a committed entry', async () => {
  await using cluster = await RealCluster.make();
  await cluster.start();
  for (const value of ['one', RARE, 'three'])
    expect((await cluster.run(['put', value, `${value}-${'x'.repeat(40)}`])).code).toBe(0);
  await cluster.convergedDigests();
  for (const [id, where] of [
    ['node2', 'journal'],
    ['node3', 'table'],
  ] as const) {
    await cluster.end('SIGKILL', id);
    if (where === 'table') {
      // LevelDB converts its journal into a table when it is opened.
      await cluster.start(id);
      await cluster.end('SIGKILL', id);
    }
    expect(damage(path.join(cluster.dataDirectory(id), 'log'), RARE)).toBeGreaterThan(0);
    await cluster.start(id);
    expect(cluster.log(id)).toMatch(
      /"code":"log-damaged"[^]*"code":"repairing"[^]*"code":"entries-repaired"/u,
    );
    expect(await cluster.run(['put', 'after', id])).toMatchObject({ code: 0 });
    expect(new Set(await cluster.convergedDigests()).size).toBe(1);
  }
});

test('a node without peers says that it repairs its log, and stops on request', async () => {
  await using cluster = await RealCluster.make();
  await cluster.start();
  await cluster.run(['put', 'a', RARE]);
  await cluster.convergedDigests();
  await cluster.end('SIGKILL');
  expect(damage(path.join(cluster.dataDirectory('node1'), 'log'), RARE)).toBeGreaterThan(0);
  const roleOfNode1 = async (): Promise<string | undefined> =>
    (await cluster.status()).nodes.find(({ id }) => id === 'node1')?.report?.core.role;

  const alone = cluster.spawn('node1');
  await expect.poll(roleOfNode1, { timeout: 300_000 }).toBe('repairing');
  expect((await cluster.run(['status'])).err).toContain('no quorum');
  await cluster.end('SIGTERM', 'node1');
  expect(await alone.exited).toEqual({ code: 0, signal: null });

  await cluster.start();
  expect(await cluster.run(['get', 'a'])).toMatchObject({ out: `${RARE}\n` });
  expect(new Set(await cluster.convergedDigests()).size).toBe(1);
});
