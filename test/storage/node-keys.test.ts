/** G4, G8: tests the keys in a node's data directory: the next key is prepared, and the old one leaves no trace. */
import { existsSync } from 'node:fs';
import { link, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import type { ClientId } from '../../src/consensus/model/ids.ts';
import { writeKeyFile } from '../../src/storage/key-files.ts';
import { eraseKeys, NodeKeys } from '../../src/storage/node-keys.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { useTempDirectory } from './fixtures.ts';

let path: string;
const at = (name: string): string => join(path, name);
const open = (): Promise<NodeKeys> => NodeKeys.open(path);

useTempDirectory((directory) => (path = directory));
beforeEach(async () => {
  await writeKeyFile(at('node.key'), { kind: 'node', name: 'n1', secretKey: testSecretKey(1) });
});

/**
 * Keeps a link to a file's blocks, which a thief of the disk could read. The returned function says whether they were
 * erased.
 */
async function keepBlocksOf(name: string): Promise<() => Promise<boolean>> {
  await link(at(name), at(`${name}.blocks`));
  return async () => (await readFile(at(`${name}.blocks`))).every((byte) => byte === 0);
}

test('G8, execution 5: the disk of a removed node, or of one with a new key, has no trace of the old key', async () => {
  const keys = await open();
  const { present, next } = keys;
  const isRotatedErased = await keepBlocksOf('node.key');
  await keys.settle(next.publicKey);
  expect(keys.present).toEqual(next);
  expect(keys.pairOf(present.publicKey)).toBeNull();
  expect(await isRotatedErased()).toBe(true);

  const areErased = [await keepBlocksOf('node.next.key')];
  await rm(at('node.key.blocks'));
  areErased.push(await keepBlocksOf('node.key'));
  await eraseKeys(path);
  for (const isErased of areErased) expect(await isErased()).toBe(true);
  for (const name of ['node.key', 'node.next.key']) expect(existsSync(at(name))).toBe(false);
});

test.each([1, 2])(
  'G8: after a crash after rename %i, the next key is the present one',
  async (renames) => {
    const { next } = await open();
    const isErased = await keepBlocksOf('node.key');
    await rename(at('node.key'), at('node.old.key'));
    if (renames > 1) await rename(at('node.next.key'), at('node.key'));
    expect((await NodeKeys.read(path)).present).toEqual(next);
    expect(existsSync(at('node.old.key'))).toBe(true);
    const keys = await open();
    expect(keys.present).toEqual(next);
    expect(keys.next).not.toEqual(next);
    expect(await isErased()).toBe(true);
    expect(existsSync(at('node.old.key'))).toBe(false);
  },
);

test.each([
  ['nothing', ''],
  ['a part', 'tangaroa-key 1 node n1\n0123'],
  ['zeros', '\0'.repeat(105)],
])(
  'a next key of which a crash left %s is created again, because it has signed nothing yet',
  async (_, left) => {
    await writeFile(at('node.next.key'), left, { mode: 0o600 });
    const { next } = await open();
    expect((await open()).next).toEqual(next);
    expect((await readdir(path)).sort()).toEqual(['node.key', 'node.next.key']);
  },
);

test('a damaged next key that was complete once is not replaced, because a configuration may list it', async () => {
  await open();
  const text = await readFile(at('node.next.key'), 'utf8');
  await writeFile(
    at('node.next.key'),
    text.replace(/^[0-9a-f]/mu, (digit) => (digit === '0' ? '1' : '0')),
  );
  await expect(open()).rejects.toMatchObject({ code: 'key-corrupted' });
});

test("G4: each request gets a new key, and an administrator's last eight survive a restart", async () => {
  const [anna, ben] = ['aa', 'bb'].map((byte) => byte.repeat(32)) as [ClientId, ClientId];
  const keys = await open();
  const first = await keys.request(anna, () => false);
  const second = await keys.request(anna, () => false);
  const other = await keys.request(ben, () => false);
  expect(await keys.request(anna, () => true)).toEqual(second);
  // Release 0.4.0 did not number the files.
  await rename(at(`node.next-${'a'.repeat(16)}-1.key`), at(`node.next-${'a'.repeat(16)}.key`));
  expect((await open()).pairOf(first.publicKey)).toEqual(first);
  for (let count = 2; count < 9; count++) await (await open()).request(anna, () => false);
  const again = await open();
  expect([first, second, other].map(({ publicKey }) => again.pairOf(publicKey))).toEqual([
    null,
    second,
    other,
  ]);
  await again.settle(second.publicKey);
  expect((await open()).present).toEqual(second);
  expect((await open()).pairOf(keys.next.publicKey)).toBeNull();
  await eraseKeys(path);
  expect(await readdir(path)).toEqual([]);
});
