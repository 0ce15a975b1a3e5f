/** G4, G8: tests the keys in a node's data directory: the next key is prepared, and the old one leaves no trace. */
import { existsSync } from 'node:fs';
import { link, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import type { ClientId } from '../../src/consensus/model/ids.ts';
import { writeKeyFile } from '../../src/storage/key-files.ts';
import { eraseKeys, NodeKeys, REQUESTED_KEYS_MAX } from '../../src/storage/node-keys.ts';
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

const [anna, ben] = ['aa', 'bb'].map((byte) => byte.repeat(32)) as [ClientId, ClientId];
const unlisted = (): boolean => false;
const nonceOf = (query: number): string => query.toString(16).padStart(32, '0');

test('G4: each query gets a new key, which survives a restart and can become the present one', async () => {
  const keys = await open();
  const first = await keys.request(anna, unlisted, nonceOf(1));
  const second = await keys.request(anna, unlisted, nonceOf(2));
  const other = await keys.request(ben, unlisted, nonceOf(2));
  expect(await keys.request(anna, () => true, nonceOf(3))).toEqual(second);
  const again = await open();
  const all = [first, second, other];
  expect(new Set(all.map(({ publicKey }) => toHex(publicKey))).size).toBe(3);
  expect(all.map(({ publicKey }) => again.pairOf(publicKey))).toEqual(all);
  await again.settle(second.publicKey);
  expect((await open()).present).toEqual(second);
  expect((await open()).pairOf(keys.next.publicKey)).toBeNull();
  await eraseKeys(path);
  expect(await readdir(path)).toEqual([]);
});

test.each(['', '-1'])('G4: a key that an earlier release has numbered "%s" stays', async (end) => {
  const key = await (await open()).request(anna, unlisted, nonceOf(1));
  const stem = `node.next-${'a'.repeat(16)}`;
  const file = (await readdir(path)).find((name) => name.startsWith(stem)) as string;
  // Release 0.6.0 reads only such names, and adds one to the number.
  expect(file).toMatch(/^node\.next-a{16}-\d{1,15}\.key$/u);
  await rename(at(file), at(`${stem}${end}.key`));
  expect((await open()).pairOf(key.publicKey)).toEqual(key);
});

test('G4: repeated queries get their own keys, in any order and after a restart', async () => {
  const keys = await open();
  const answers = [];
  for (let query = 0; query < 12; query++)
    answers.push(await keys.request(anna, unlisted, nonceOf(query)));
  const files = await readdir(path);
  for (const node of [keys, await open()])
    for (const query of [11, 0, 0, 5, 3, 10, 1, 9, 2, 8, 4, 7, 6, 11])
      expect(await node.request(anna, unlisted, nonceOf(query))).toEqual(answers[query]);
  expect(await readdir(path)).toEqual(files);
});

test("G4: queries that were meant for other nodes delete no key, and only an administrator's flood does", async () => {
  const keys = NodeKeys.inMemory('alpha', (await open()).present);
  const other = await keys.request(ben, unlisted, nonceOf(0));
  const first = await keys.request(anna, unlisted, nonceOf(0));
  for (let query = 1; query < REQUESTED_KEYS_MAX; query++)
    await keys.request(anna, unlisted, nonceOf(query));
  expect(keys.pairOf(first.publicKey)).toEqual(first);
  const { length } = keys.all;
  await keys.request(anna, unlisted, nonceOf(REQUESTED_KEYS_MAX));
  expect([first, other].map(({ publicKey }) => keys.pairOf(publicKey))).toEqual([null, other]);
  expect(keys.all).toHaveLength(length);
});
