import { execFileSync } from 'node:child_process';
import { chmod, chown, open, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { toDiskFullErrorOrElse } from '../../src/storage/disk-error.ts';
import {
  KeyFileError,
  readKeyFile,
  writeKeyFile,
  type KeyFileCode,
} from '../../src/storage/key-files.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { formatKeyFile, parseKeyFile, type KeyFile } from '../../src/wire/key-file.ts';
import { useTempDirectory } from './fixtures.ts';
import { skipWithout } from '../support/capabilities.ts';
import { lowerLimit } from '../support/limits.ts';

let directory: string;
let path: string;
const secretKey = Uint8Array.from({ length: 32 }, (_, i) => 7 * i + 3);
const key: KeyFile = { kind: 'node', name: 'alpha', secretKey };

useTempDirectory((fresh) => {
  directory = fresh;
  path = join(directory, 'node.key');
});

async function codeOf(promise: Promise<unknown>): Promise<KeyFileCode | 'none'> {
  try {
    await promise;
    return 'none';
  } catch (error) {
    if (error instanceof KeyFileError) return error.code;
    throw error;
  }
}

describe('key files', () => {
  test('accepts the changes of editors, mail programs and shells', async () => {
    const text = formatKeyFile(key, nativeDigest);
    const spaced = `\ufeff\n  ${text.trimEnd().replaceAll(/\s/gu, ' \r\n\t')}`;
    const wide = Buffer.from(`\ufeff${text}`, 'utf16le');
    for (const saved of [spaced, text.replaceAll('\n', '\r'), wide]) {
      await writeFile(path, saved, { mode: 0o600 });
      expect(await readKeyFile(path, 'node')).toEqual(key);
    }
  });

  test('round trip, with mode 0600', async () => {
    await writeKeyFile(path, key);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    expect(await readKeyFile(path, 'node')).toEqual(key);
  });

  test('every key can be read from its text', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 32, maxLength: 32 }),
        fc.constantFrom('node', 'client'),
        fc.stringMatching(/^[a-z0-9][a-z0-9._-]{0,31}$/u),
        (secret, kind, name) => {
          const value: KeyFile = { kind, name, secretKey: secret };
          expect(parseKeyFile(formatKeyFile(value, nativeDigest), nativeDigest)).toEqual({
            ok: true,
            key: value,
          });
        },
      ),
    );
  });

  test('notices any changed character', async () => {
    const text = formatKeyFile(key, nativeDigest);
    await fc.assert(
      fc.property(fc.nat(text.length - 2), fc.constantFrom(...'0f9azq -'), (at, character) => {
        // White space does not matter.
        fc.pre(text[at] !== character && (character !== ' ' || text[at] !== '\n'));
        const changed = text.slice(0, at) + character + text.slice(at + 1);
        expect(parseKeyFile(changed, nativeDigest).ok).toBe(false);
      }),
    );
  });

  test('notices any truncation', () => {
    const text = formatKeyFile(key, nativeDigest);
    for (let length = 0; length < text.length - 1; length++)
      expect(parseKeyFile(text.slice(0, length), nativeDigest).ok).toBe(false);
  });

  test('writing never replaces an existing key', async () => {
    await writeKeyFile(path, key);
    const before = await readFile(path, 'utf8');
    const other = { ...key, secretKey: new Uint8Array(32) };
    expect(await codeOf(writeKeyFile(path, other))).toBe('key-exists');
    expect(await readFile(path, 'utf8')).toBe(before);
  });

  test('writing does not follow a link', async () => {
    await symlink(join(directory, 'elsewhere'), path);
    expect(await codeOf(writeKeyFile(path, key))).toBe('key-exists');
  });

  test('the error about a corrupted file does not quote it', async () => {
    await writeKeyFile(path, key);
    const text = await readFile(path, 'utf8');
    await writeFile(path, text.replace(/[0-9a-f]{4} /u, '0000 '));
    const failure = readKeyFile(path, 'node');
    await expect(failure).rejects.toThrow(/checksum/u);
    await expect(failure).rejects.not.toThrow(/[0-9a-f]{32}/u);
    expect(await codeOf(readKeyFile(path, 'node'))).toBe('key-corrupted');
  });

  test.each([
    ...[0o644, 0o640, 0o660, 0o604, 0o700].map((mode) => [mode, 'key-permissions'] as const),
    ...[0o600, 0o400].map((mode) => [mode, 'none'] as const),
  ])('mode %o: %s', async (mode, code) => {
    await writeKeyFile(path, key);
    await chmod(path, mode);
    expect(await codeOf(readKeyFile(path, 'node'))).toBe(code);
  });

  test('a file of another user is refused', async ({ skip }) => {
    skipWithout(skip, 'root');
    await writeKeyFile(path, key);
    await chown(path, 65_534, 65_534);
    expect(await codeOf(readKeyFile(path, 'node'))).toBe('key-owner');
    // The message must not tell root to remove access that a service needs.
    await expect(readKeyFile(path, 'node')).rejects.toThrow(
      /user 0; run the command as that user: begin it with runuser -u "\$\(id -nu 65534\)" --$/u,
    );
  });

  test.for([
    [0o440, 'none'],
    [0o640, 'none'],
    [0o444, 'key-permissions'],
    [0o460, 'key-permissions'],
  ] as const)(
    'a file of root with mode %o, read by its group: %s',
    async ([mode, code], { skip }) => {
      skipWithout(skip, 'root');
      await writeKeyFile(path, key);
      await chmod(path, mode);
      vi.spyOn(process, 'geteuid').mockReturnValue(1_000);
      expect(await codeOf(readKeyFile(path, 'node'))).toBe(code);
    },
  );

  test.for([
    [[0], /run as root: chmod 640 [^&]+node\.key'?$/u],
    [[1_000], /run as root: chown 1000 (.+node\.key'?) && chmod 600 \1$/u],
  ] as const)(
    'the advice on a public file of root leaves it readable to a user with the groups %j',
    async ([groups, advice], { skip }) => {
      skipWithout(skip, 'root');
      await writeKeyFile(path, key);
      await chown(path, 0, 0);
      await chmod(path, 0o644);
      vi.spyOn(process, 'geteuid').mockReturnValue(1_000);
      vi.spyOn(process, 'getgroups').mockReturnValue([...groups]);
      await expect(readKeyFile(path, 'node')).rejects.toThrow(advice);
    },
  );

  test('a key comes from a pipe, also slowly and in pieces', async () => {
    execFileSync('mkfifo', [path]);
    const text = formatKeyFile(key, nativeDigest);
    const writer = await open(path, 'r+');
    const reading = readKeyFile(path, 'node');
    for (const piece of [text.slice(0, 40), text.slice(40)]) {
      await writer.write(piece);
      await sleep(50);
    }
    // A pipe drops its content if the writer closes it before a reader has opened it.
    await using _reader = await open(path, 'r');
    await writer.close();
    expect(await reading).toEqual(key);
    lowerLimit('pipeWriterWaitMs', 20);
    await expect(readKeyFile(path, 'node')).rejects.toThrow('is an empty pipe');
  });

  test('the writer of a named pipe may come second', async () => {
    execFileSync('mkfifo', [path]);
    const reading = readKeyFile(path, 'node');
    await sleep(50);
    await writeFile(path, formatKeyFile(key, nativeDigest));
    expect(await reading).toEqual(key);
  });

  test('an endless pipe is no key', async () => {
    execFileSync('mkfifo', [path]);
    await using writer = await open(path, 'r+');
    await writer.write('x'.repeat(2_000));
    await expect(readKeyFile(path, 'node')).rejects.toThrow('Check the command that writes');
  });

  test('a missing file, a key of the wrong kind, or no regular file', async () => {
    expect(await codeOf(readKeyFile(path, 'node'))).toBe('key-missing');
    await writeKeyFile(path, key);
    expect(await codeOf(readKeyFile(path, 'client'))).toBe('key-wrong-kind');
    await chmod(directory, 0o600);
    expect(await codeOf(readKeyFile(directory, 'node'))).toBe('key-corrupted');
    await chmod(directory, 0o700);
    expect(await codeOf(writeKeyFile(join(directory, 'none', 'x.key'), key))).toBe(
      'key-unwritable',
    );
  });

  test('the error names a full disk, whatever was written', () => {
    const full = Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' });
    const other = new Error('other');
    expect(toDiskFullErrorOrElse('x.key', full, other).message).toMatch(
      /^x\.key: the disk is full/u,
    );
    expect(toDiskFullErrorOrElse('x.key', new Error('EIO'), other)).toBe(other);
  });

  test('a name that does not fit into the header is an internal error', () => {
    expect(() => formatKeyFile({ ...key, name: 'two words' }, nativeDigest)).toThrow(RangeError);
    expect(() => formatKeyFile({ ...key, secretKey: new Uint8Array(31) }, nativeDigest)).toThrow(
      RangeError,
    );
  });
});
