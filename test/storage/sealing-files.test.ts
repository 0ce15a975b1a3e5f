import fs from 'node:fs';
import {
  chmod,
  copyFile,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { isSealed } from '../../src/base/sealed-value.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { KeyFileError } from '../../src/storage/key-files.ts';
import {
  createSealingKeyFile,
  openSealer,
  readSealingKeyFiles,
} from '../../src/storage/sealing-files.ts';
import { formatSealingFile } from '../../src/wire/sealing-file.ts';
import { sealerOf, sealingKey, sealingKeys } from '../support/sealing.ts';
import { useTempDirectory } from './fixtures.ts';
import { shellQuote } from '../../src/base/text.ts';

let directory: string;
useTempDirectory((fresh) => (directory = fresh));

const key = utf8('acme/a');

const HOUR_MS = 3_600_000;
const sealingId = (location = directory) => openSealer(location).keyFor(key)?.id;

afterEach(() => void vi.useRealTimers());

test('each key has a private file with its id in the name, which rotation leaves alone', async () => {
  const first = await createSealingKeyFile(directory, 'acme/');
  const before = await readFile(first.path, 'utf8');
  const second = await createSealingKeyFile(directory, 'acme/');
  for (const { path, keys } of [first, second]) {
    expect(path).toContain(`_${keys[0]?.id}.key`);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
  }
  expect(await readFile(first.path, 'utf8')).toBe(before);
  expect(sealingId()).toBe(second.keys[0]?.id);
});

test('a key that is active at once supersedes one that is not active yet, under any names', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const first = await createSealingKeyFile(directory, 'acme/');
  const waiting = await createSealingKeyFile(directory, 'acme/', Date.now() + HOUR_MS);
  expect(sealingId()).toBe(first.keys[0]?.id);
  const urgent = await createSealingKeyFile(directory, 'acme/');
  await rename(waiting.path, join(directory, 'sealing', 'z.key'));
  for (const ms of [0, HOUR_MS, HOUR_MS]) {
    vi.advanceTimersByTime(ms);
    expect(sealingId()).toBe(urgent.keys[0]?.id);
  }
});

test('a file of release 0.3.0 with several keys keeps its order, and can be rotated', async () => {
  const keys = [sealingKey('one', 1_000), sealingKey('waited', 3_000), sealingKey('two', 2_000)];
  await mkdir(join(directory, 'sealing'));
  const text = formatSealingFile({ prefix: 'acme/', keys }, portableDigest);
  await writeFile(join(directory, 'sealing', 'acme.key'), text, { mode: 0o600 });
  expect(sealingId()).toBe(sealingKey('two').id);
  const made = await createSealingKeyFile(directory, 'acme/');
  expect(sealingId()).toBe(made.keys[0]?.id);
  // That release seals with the last file.
  expect(readSealingKeyFiles(directory).at(-1)?.path).toBe(made.path);
  const old = sealerOf(sealingKeys('acme/', 'one')).seal(key, utf8('x'));
  expect(openSealer(directory).open(key, old)).toEqual(utf8('x'));
});

test('a new key is stored beside the target of a linked one', async () => {
  const { path } = await createSealingKeyFile(directory, 'acme/');
  const volume = join(directory, 'volume', 'sealing');
  await mkdir(volume, { recursive: true });
  await rename(path, join(volume, 'acme.key'));
  await symlink(join(volume, 'acme.key'), path);
  const { keys } = await createSealingKeyFile(directory, 'acme/');
  expect([sealingId(), sealingId(join(directory, 'volume'))]).toEqual([keys[0]?.id, keys[0]?.id]);
});

test('a folder, its genesis document and its nodes find the same keys, and no hidden files', async () => {
  const { keys } = await createSealingKeyFile(directory, 'acme/');
  await writeFile(join(directory, 'sealing', '._acme.key'), 'Mac OS X');
  await mkdir(join(directory, 'n1'));
  for (const file of ['genesis.json', 'n1/genesis.json'])
    await writeFile(join(directory, file), '{}');
  for (const form of ['.', 'genesis.json', 'n1', 'n1/genesis.json'])
    expect(sealingId(join(directory, form))).toBe(keys[0]?.id);
});

test.for<readonly [string, (path: string) => Promise<unknown>, boolean]>([
  ['has mode 0644', (path) => chmod(path, 0o644), true],
  ['does not begin with', (path) => writeFile(path, ''), false],
  ['is not a sealing key file', (path) => rm(path).then(() => mkdir(path)), false],
  ['whose target does not exist', (path) => rm(path).then(() => symlink('gone', path)), false],
])('a running process refuses to seal while a file %s', async ([reason, spoil, isPrefixKnown]) => {
  vi.useFakeTimers({ toFake: ['performance'] });
  await createSealingKeyFile(directory, 'acme/');
  const sealer = openSealer(directory);
  const { path } = await createSealingKeyFile(directory, 'acme/');
  await spoil(path);
  vi.advanceTimersByTime(1_001);
  expect(() => sealer.seal(key, utf8('x'))).toThrow(reason);
  expect(sealer.faultFor(utf8('beta/a')) === undefined).toBe(isPrefixKnown);
  await rm(path, { recursive: true });
  vi.advanceTimersByTime(51);
  expect(isSealed(sealer.seal(key, utf8('x')))).toBe(true);
});

test('a folder that is a broken link, or a file, is not mistaken for an empty one', async () => {
  const folder = join(directory, 'sealing');
  await symlink('volume', folder);
  expect(() => openSealer(directory)).toThrow('is a link whose target does not exist');
  await writeFile(join(directory, 'volume'), '');
  expect(() => openSealer(directory)).toThrow('ENOTDIR');
});

test('prefixes with similar names get files of their own', async () => {
  for (const prefix of ['a/', 'a-', '', '../a', '/', 'x'.repeat(300)])
    await createSealingKeyFile(directory, prefix);
  expect(
    readSealingKeyFiles(directory)
      .map(({ prefix }) => prefix)
      .toSorted(),
  ).toEqual(['a/', 'a-', '', '../a', '/', 'x'.repeat(300)].toSorted());
  expect(await readdir(directory)).toEqual(['sealing']);
});

test('a running process finds new keys, unseals values despite a damaged copy, and forgets nothing', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  try {
    const sealer = openSealer(directory);
    expect(sealer.covers(key)).toBe(false);
    const { path } = await createSealingKeyFile(directory, 'acme/');
    vi.advanceTimersByTime(1_001);
    const sealed = sealer.seal(key, utf8('x'));
    expect(isSealed(sealed)).toBe(true);
    await rename(path, `${path}.old`);
    await writeFile(path, 'tangaroa-sealing-key 1', { mode: 0o600 });
    vi.advanceTimersByTime(1_001);
    expect(sealer.open(key, sealed)).toEqual(utf8('x'));
    await rm(join(directory, 'sealing'), { recursive: true });
    vi.advanceTimersByTime(1_001);
    expect(isSealed(sealer.seal(key, utf8('x')))).toBe(true);
  } finally {
    vi.useRealTimers();
  }
});

test('a copy of a file under another name changes nothing', async () => {
  const { path } = await createSealingKeyFile(directory, 'acme/');
  const sealed = openSealer(directory).seal(key, utf8('x'));
  await copyFile(path, join(directory, 'sealing', 'acme (1).key'));
  expect(openSealer(directory).open(key, sealed)).toEqual(utf8('x'));
});

test('refuses a file that others may read, or that is damaged, and names it', async () => {
  const { path } = await createSealingKeyFile(directory, 'acme/');
  await chmod(path, 0o644);
  expect(() => openSealer(directory)).toThrow(KeyFileError);
  expect(() => openSealer(directory)).toThrow(`run: chmod 600 ${shellQuote(path)}`);
  await chmod(path, 0o600);
  await writeFile(path, 'x');
  expect(() => openSealer(directory)).toThrow('Copy it again from another machine');
});

test('an error that is not from the file system is not taken for a missing folder of keys', () => {
  const spy = vi.spyOn(fs, 'statSync').mockImplementation(() => {
    throw new RangeError('a bug');
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  expect(() => openSealer(directory).keyFor(key)).toThrow('a bug');
});
