import { chmod, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import {
  createDataDirectory,
  openDataDirectory,
  openKeysAndGenesis,
} from '../../src/storage/data-directory.ts';
import { clearDamageMarker, writeDamageMarker } from '../../src/storage/databases.ts';
import {
  toDatabaseError,
  DiskError,
  toDiskError,
  type DiskErrorCode,
} from '../../src/storage/disk-error.ts';
import { KeyFileError, type KeyFileCode } from '../../src/storage/key-files.ts';
import { flushMemtable } from '../../src/storage/restore-state.ts';
import { nodeName, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import {
  DIRECTORY_CONTENT,
  genesis,
  useTempDirectory,
  openWhole,
  LOG_OPTIONS,
  termRecord,
} from './fixtures.ts';
import { keysOf, put } from '../../scripts/lib/fixtures/records.ts';
import { skipWithout } from '../support/capabilities.ts';
import { wrapSystemError } from '../../src/cli/cli-error.ts';

let parent: string;
let path: string;
useTempDirectory((directory) => {
  parent = directory;
  path = join(parent, 'n00');
});

async function codeOf(promise: Promise<unknown>): Promise<DiskErrorCode | KeyFileCode | 'none'> {
  try {
    await promise;
    return 'none';
  } catch (error) {
    if (error instanceof DiskError || error instanceof KeyFileError) return error.code;
    throw error;
  }
}

test('missing, or not a directory', async () => {
  expect(await codeOf(openDataDirectory(path))).toBe('data-missing');
  expect(await codeOf(createDataDirectory(join(path, 'deeper'), DIRECTORY_CONTENT))).toBe(
    'data-missing',
  );
  await writeFile(path, '');
  expect(await codeOf(openDataDirectory(path))).toBe('data-not-a-directory');
  await rm(path);
  await mkdir(path);
  await expect(openDataDirectory(path)).rejects.toThrow(
    /genesis\.json: does not exist; .*copy it from another/u,
  );
});

test('a key of another node, or of another cluster', async () => {
  await createDataDirectory(path, { ...DIRECTORY_CONTENT, secretKey: testSecretKey(1) });
  expect(await codeOf(openDataDirectory(path))).toBe('key-not-listed');
  await rm(path, { recursive: true });
  await createDataDirectory(path, { ...DIRECTORY_CONTENT, name: nodeName(9) });
  expect(await codeOf(openDataDirectory(path))).toBe('key-not-listed');
});

describe('the data directory', () => {
  beforeEach(() => createDataDirectory(path, DIRECTORY_CONTENT));

  test('can be opened again and again', async () => {
    expect((await stat(join(path, 'node.key'))).mode & 0o777).toBe(0o600);
    for (let round = 0; round < 2; round++) {
      await using directory = await openDataDirectory(path);
      expect(directory.self).toBe('n00');
      expect(directory.genesis).toEqual(genesis);
      expect(directory.keys.present.secretKey).toEqual(DIRECTORY_CONTENT.secretKey);
      await openWhole(directory.log, { ...LOG_OPTIONS, mark: directory.mark });
    }
  });

  test('does not replace an existing one', async () => {
    expect(await codeOf(createDataDirectory(path, DIRECTORY_CONTENT))).toBe('data-exists');
  });

  test('is locked for a second process, which does not release the lock', async () => {
    await using first = await openDataDirectory(path);
    expect(await codeOf(openDataDirectory(path))).toBe('data-locked');
    await put(first.log, Uint8Array.of(1), Uint8Array.of(1));
  });

  test('A1: belongs to one state machine, because another one would make another state from its log', async () => {
    const own = 'counter-1';
    // A node whose first start failed has promised nothing, so the next start may use another state machine.
    await writeFile(join(path, 'machine'), 'counter-0\n');
    for (let round = 0; round < 2; round++) await (await openDataDirectory(path, own)).close();
    await expect(openDataDirectory(path)).rejects.toThrow(
      `${path}: holds the log of the state machine "counter-1", not of "key-value". Start it with the program`,
    );
    await rm(join(path, 'machine'));
    expect(await codeOf(openDataDirectory(path, own))).toBe('other-machine');
    await (await openDataDirectory(path)).close();
  });

  test('an invalid genesis document', async () => {
    const file = join(path, 'genesis.json');
    const text = await readFile(file, 'utf8');
    for (const bad of ['', '{}', text.slice(0, -40), text.replace('"127.0.0.1:7001"', '7')]) {
      await writeFile(file, bad);
      expect(await codeOf(openDataDirectory(path))).toBe('genesis-invalid');
    }
    await writeFile(file, ' '.repeat(300_000));
    expect(await codeOf(openDataDirectory(path))).toBe('genesis-invalid');
  });

  test('a damaged epochs.json counts as missing, and the log names it', async () => {
    expect((await openKeysAndGenesis(path)).epochsDamage).toBeNull();
    await writeFile(join(path, 'epochs.json'), '["00');
    expect((await openKeysAndGenesis(path)).epochsDamage).toContain('epochs.json');
    await (await openDataDirectory(path)).close();
  });

  test('a file that was incomplete when the node was killed is removed', async () => {
    await writeFile(join(path, 'node.next.key.77.new'), 'tangaroa-key');
    await (await openDataDirectory(path)).close();
    expect(await readdir(path)).not.toContain('node.next.key.77.new');
  });

  test('G8: a node that was killed before it erased its keys erases them at its next start', async () => {
    await (await openDataDirectory(path)).close();
    await writeFile(join(path, 'node.old.key'), 'tangaroa-key');
    await writeFile(join(path, 'removed'), 'n00 was removed in epoch 1 by admin\n');
    await expect(openKeysAndGenesis(path)).rejects.toThrow('its key is erased');
    expect((await readdir(path)).filter((name) => name.endsWith('.key'))).toEqual([]);
  });

  test('D6: a damaged state is rebuilt, and the log does not change', async () => {
    const fill = async (): Promise<void> => {
      await using directory = await openDataDirectory(path);
      await put(directory.log, utf8('kept'), utf8('1'));
      for (const key of ['one table', 'another']) {
        await put(directory.state, utf8(key), utf8('a value'));
        await flushMemtable(directory.state);
      }
    };
    const tableIsGone = async (): Promise<void> => {
      const [table] = (await readdir(join(path, 'state'))).filter((name) => name.endsWith('.ldb'));
      await rm(join(path, 'state', table!));
    };
    // Like a node that finds damage while it runs.
    const isNoted = (): Promise<void> => writeDamageMarker(join(path, 'state'), 'missing files');
    for (const damage of [tableIsGone, isNoted]) {
      await fill();
      await damage();
      for (const found of [/is missing|missing files/u, null]) {
        await using directory = await openDataDirectory(path);
        if (found === null) expect(directory.damage.state).toBeNull();
        else expect(directory.damage.state).toEqual(expect.stringMatching(found));
        expect(directory.damage.log).toBeNull();
        expect(await keysOf(directory.state)).toEqual([]);
        expect(directory.log.getSync(utf8('kept'))).toBeDefined();
      }
    }
  });

  test('D4: a starting node uses only the synced part of the state', async () => {
    {
      await using directory = await openDataDirectory(path);
      await put(directory.state, utf8('synced'), utf8('1'));
      await flushMemtable(directory.state);
      await put(directory.state, utf8('in a journal'), utf8('2'));
    }
    await using directory = await openDataDirectory(path);
    expect(await keysOf(directory.state)).toEqual([Buffer.from('synced')]);
  });

  test('D6: a log counts as damaged until it has been checked', async () => {
    {
      await using directory = await openDataDirectory(path);
      const { store } = await openWhole(directory.log, { ...LOG_OPTIONS, mark: directory.mark });
      await store.write([termRecord(1)]);
    }
    for (const name of await readdir(join(path, 'log')))
      if (name.startsWith('MANIFEST')) await rm(join(path, 'log', name));
    for (let start = 0; start < 2; start++) {
      await using directory = await openDataDirectory(path);
      expect(directory.damage.log).toMatch(/MANIFEST-\d+ is missing/u);
    }
    await clearDamageMarker(join(path, 'log'));
    await using directory = await openDataDirectory(path);
    expect(directory.damage.log).toBeNull();
  });

  test('a damaged log that another process uses stays unchanged', async () => {
    await using first = await openDataDirectory(path);
    const current = join(path, 'log', 'CURRENT');
    await writeFile(current, 'rubbish');
    expect(await codeOf(openDataDirectory(path))).toBe('data-locked');
    expect(await readFile(current, 'utf8')).toBe('rubbish');
    await put(first.log, Uint8Array.of(1), Uint8Array.of(1));
  });

  test('a directory that is not writable', async ({ skip }) => {
    skipWithout(skip, 'a user other than root');
    await chmod(path, 0o500);
    expect(await codeOf(openDataDirectory(path))).toBe('data-not-writable');
    await chmod(path, 0o700);
  });
});

describe('errors of the disk', () => {
  /** Errors like those of Node and classic-level. */
  const withCode = (code: string, message = code, cause?: Error): Error =>
    Object.assign(new Error(message, { cause }), { code });
  const opening = (cause: Error): Error =>
    withCode('LEVEL_DATABASE_NOT_OPEN', 'Database failed to open', cause);

  test.each<[DiskErrorCode, Error]>([
    ['disk-full', withCode('ENOSPC')],
    ['disk-full', withCode('LEVEL_IO_ERROR', 'IO error: log/000003.log: No space left on device')],
    ['data-read-only', withCode('EROFS')],
    [
      'data-read-only',
      opening(withCode('LEVEL_IO_ERROR', 'IO error: LOCK: Read-only file system')),
    ],
    ['data-not-writable', withCode('EACCES')],
    ['data-not-writable', opening(withCode('LEVEL_IO_ERROR', 'IO error: LOCK: Permission denied'))],
    ['data-locked', opening(withCode('LEVEL_LOCKED', 'IO error: lock LOCK: already held'))],
    ['data-damaged', opening(withCode('LEVEL_CORRUPTION', 'Corruption: bad record'))],
    ['disk-failed', withCode('EIO', 'EIO: i/o error, write')],
  ])('%s: %s', (code, error) => {
    const described = toDiskError('/data/n1', error);
    expect(described.code).toBe(code);
    expect(described.message).toMatch(/^\/data\/n1: .+\(.+\)$/u);
    expect(described.cause).toBe(error);
  });

  test.for([
    withCode('EIO', 'EIO: i/o error, read'),
    withCode('LEVEL_IO_ERROR', 'IO error: 000005.ldb: Input/output error'),
    withCode('LEVEL_IO_ERROR', 'IO error: 000005.ldb: I/O error'),
  ])('D6: a state is rebuilt after "$message", and a log gets advice', (error) => {
    expect(toDatabaseError('state', '/data/n1', error).code).toBe('data-damaged');
    const { code, message } = toDatabaseError('log', '/data/n1', error);
    expect(code).toBe('disk-failed');
    expect(message).toContain('replace the disk, and let the node rejoin');
  });

  test('D6: a state is rebuilt if Node.js finds a directory in place of a file', async () => {
    const error = await readFile(import.meta.dirname).catch((thrown: unknown) => thrown);
    expect(toDatabaseError('state', '/data/n1', error).code).toBe('data-damaged');
  });

  test('a full quota is a full disk, although Node.js has no name for it', () => {
    const errno = -constants.errno.EDQUOT;
    const name = `Unknown system error ${errno}`;
    const error = Object.assign(withCode(name, `${name}: ${name}, write`), {
      errno,
      syscall: 'write',
    });
    expect(toDiskError('/data/n1', error)).toMatchObject({
      code: 'disk-full',
      message: expect.stringMatching(/full.*\(EDQUOT: disk quota exceeded, write\)$/u) as string,
    });
    expect(wrapSystemError('write a', error)).toMatchObject({
      code: 'edquot',
      message: 'cannot write a: disk quota exceeded (EDQUOT)',
    });
  });

  test('D6: a log that a file system cannot map into memory is not damaged, and is left alone', () => {
    // Some file systems refuse this, such as network folders. A repair would treat all tables as lost.
    const error = withCode('LEVEL_IO_ERROR', 'IO error: /data/n1/log/000005.ldb: No such device');
    const codeIn = (part: 'log' | 'state'): string => toDatabaseError(part, '/data/n1', error).code;
    expect([codeIn('log'), codeIn('state')]).toEqual(['disk-failed', 'data-damaged']);
  });
});
