/** K1: tests parts in files. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { portableDigest as digest } from '../../src/crypto/digest.ts';
import { FileSnapshotPartStore } from '../../src/storage/part-files.ts';
import { useTempDirectory } from './fixtures.ts';

let directory = '';
useTempDirectory((fresh) => (directory = fresh));

const parts = Array.from({ length: 40 }, (_, i) => utf8(`part ${i}`));
const names = parts.map(digest);

test('a part that is needed again while it is deleted exists in the end', async () => {
  const files = await FileSnapshotPartStore.open(directory);
  for (const [i, part] of parts.entries()) await files.write(names[i]!, part);
  const deleted = files.keep(new Set());
  // A caller that asks now must write the part again.
  expect(names.filter((name) => files.has(name))).toEqual([]);
  const twice = [...parts.entries(), ...parts.entries()];
  await Promise.all(twice.map(([i, part]) => files.write(names[i]!, part)));
  await deleted;
  for (const [i, part] of parts.entries())
    expect(await files.read(names[i]!)).toEqual(Buffer.from(part));
  expect(readdirSync(directory).sort()).toEqual([...names].sort());
});

test('a part that a disk changed counts as missing, even after a restart, and incomplete ones are deleted', async () => {
  const [name, part] = [names[0]!, parts[0]!];
  await (await FileSnapshotPartStore.open(directory)).write(name, part);
  writeFileSync(join(directory, name), 'a flipped bit');
  writeFileSync(join(directory, `${names[1]}.new`), 'half');
  const files = await FileSnapshotPartStore.open(directory);
  expect(await files.read(name)).toBeNull();
  expect(files.has(name)).toBe(false);
  await files.write(name, part);
  expect(await files.read(name)).toEqual(Buffer.from(part));
  expect(readdirSync(directory)).toEqual([name]);
});

test('other files stay unchanged', async () => {
  writeFileSync(join(directory, 'notes.txt'), 'keep me');
  const files = await FileSnapshotPartStore.open(directory);
  await files.keep(new Set());
  expect(readdirSync(directory)).toEqual(['notes.txt']);
});

async function filled(path: string): Promise<FileSnapshotPartStore> {
  const files = await FileSnapshotPartStore.open(path);
  for (const [i, part] of parts.slice(0, 10).entries()) await files.write(names[i]!, part);
  return files;
}

test('K8: a check forgets deleted parts, and a write brings back their directory', async () => {
  const path = join(directory, 'snapshots');
  const files = await filled(path);
  rmSync(join(path, names[9]!));
  await files.check();
  expect(names.filter((name) => files.has(name))).toEqual(names.slice(0, 9));
  rmSync(path, { recursive: true });
  await files.check();
  expect(names.filter((name) => files.has(name))).toEqual([]);
  await Promise.all([0, 1].map((i) => files.write(names[i]!, parts[i]!)));
  expect(readdirSync(path)).toHaveLength(2);
});

test('K8: checks read all parts in turn, and all at once after they have met damage', async () => {
  const files = await filled(directory);
  for (const i of [5, 9]) writeFileSync(join(directory, names[i]!), 'part ?');
  const known = async (): Promise<number> => {
    await files.check();
    return names.filter((name) => files.has(name)).length;
  };
  expect([await known(), await known(), await known(), await known()]).toEqual([10, 10, 8, 8]);
});
