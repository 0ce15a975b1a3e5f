/**
 * The file of a sealing key. Each line has the time from which its key seals new values, in seconds since 1970, and
 * supersedes the lines above it. Files of release 0.3.0 may have several keys. All keys remain usable for decryption.
 *
 *     tangaroa-sealing-key 1 "acme/"
 *     1772355600 <64 hexadecimal characters of the secret> <16 of the checksum>
 */
import { concatBytes, fromHex, hasLoneSurrogate, toHex, utf8 } from '../base/bytes.ts';
import { describeLaterFormat } from '../base/later-release.ts';
import type { HashFunction } from '../consensus/model/ids.ts';

export interface SealingKey {
  /** 8 hexadecimal digits, by which a sealed value identifies its key. */
  readonly id: string;
  /** 32 bytes. */
  readonly secret: Uint8Array;
  /** The time from which this key seals new values, in milliseconds since 1970. */
  readonly fromMs: number;
}

export interface SealingKeyFile {
  /** Values under this key prefix are sealed. */
  readonly prefix: string;
  /** One key for each line of the file. */
  readonly keys: readonly SealingKey[];
}

export type SealingFileResult =
  | { readonly ok: true; readonly sealing: SealingKeyFile }
  | { readonly ok: false; readonly reason: string };

const MAGIC = 'tangaroa-sealing-key';
const LINE = /^(\d{1,12}) ([0-9a-f]{64}) ([0-9a-f]{16})$/u;

export function makeSealingKey(
  secret: Uint8Array,
  fromMs: number,
  digest: HashFunction,
): SealingKey {
  const id = digest(concatBytes(utf8('tangaroa sealing key'), secret)).slice(0, 8);
  return { id, secret, fromMs };
}

interface Line {
  readonly key: SealingKey;
  /**
   * Orders the keys of all files. It is the key's start time, raised if necessary so that each line ranks above the
   * previous line of its file.
   */
  readonly rankMs: number;
}

/**
 * Sorts the keys of all files, oldest first. The result depends on neither the names nor the order of the files, so all
 * computers with the same keys get the same order.
 */
function ranked(files: readonly SealingKeyFile[]): readonly Line[] {
  const lines = files.flatMap(({ keys }) => {
    let rankMs = -Infinity;
    return keys.map((key) => ({ key, rankMs: (rankMs = Math.max(key.fromMs, rankMs + 1)) }));
  });
  return lines.sort((a, b) => a.rankMs - b.rankMs || (a.key.id < b.key.id ? -1 : 1));
}

/** The newest key comes last. All files must be for the same prefix. */
export function sortSealingKeys(files: readonly SealingKeyFile[]): readonly SealingKey[] {
  return ranked(files).map(({ key }) => key);
}

/**
 * Returns the lines to write so that `key` supersedes all keys in `files`. If an existing key starts in the future,
 * `key` is written twice, first with a still later start time, which ranks it above that key. Otherwise the existing
 * key, which a departing user may have copied, would take over later.
 */
export function sealingKeysToAppend(
  key: SealingKey,
  files: readonly SealingKeyFile[],
): readonly SealingKey[] {
  const highestMs = ranked(files).at(-1)?.rankMs ?? -Infinity;
  if (key.fromMs > highestMs) return [key];
  return [{ ...key, fromMs: floorToSeconds(highestMs) + 1_000 }, key];
}

export function floorToSeconds(ms: number): number {
  return ms - (ms % 1_000);
}

/**
 * Returns the newest key whose start time has passed. If none has, for example because the clock is slow, it returns
 * the oldest key. `keys` is sorted oldest first.
 */
export function sealingKeyAtTime(
  keys: readonly SealingKey[],
  nowMs: number,
): SealingKey | undefined {
  return keys.findLast(({ fromMs }) => fromMs <= nowMs) ?? keys[0];
}

/** Escapes the prefix to ASCII without spaces, so that editors and mail programs do not change it. */
function quotedPrefix(prefix: string): string {
  return JSON.stringify(prefix).replace(/[^!-~]/gu, (character) =>
    character
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  );
}

function checksum(header: string, line: string, digest: HashFunction): string {
  return digest(utf8(`${header}\n${line}`)).slice(0, 16);
}

export function formatSealingFile({ prefix, keys }: SealingKeyFile, digest: HashFunction): string {
  const header = `${MAGIC} 1 ${quotedPrefix(prefix)}`;
  const lines = keys.map(({ secret, fromMs }) => {
    const line = `${Math.floor(fromMs / 1_000)} ${toHex(secret)}`;
    return `${line} ${checksum(header, line, digest)}`;
  });
  return `${[header, ...lines].join('\n')}\n`;
}

/** The reason for an invalid file never quotes the text, which contains secrets. */
export function parseSealingFile(text: string, digest: HashFunction): SealingFileResult {
  // Any white space separates words, because editors and mail programs may rewrap lines.
  const words = text.split(/\s+/u).filter((word) => word !== '');
  const [magic, format = '', quoted = '', ...rest] = words;
  const fail = (reason: string): SealingFileResult => ({ ok: false, reason });
  if (magic !== MAGIC || !/^\d{1,9}$/u.test(format))
    return fail(`it does not begin with '${MAGIC} 1 "<prefix>"'`);
  if (Number(format) > 1) return fail(describeLaterFormat(Number(format), 1));
  const prefix = unquoted(quoted);
  if (prefix === null) return fail('its first line does not end with the prefix in quotes');
  const keys: SealingKey[] = [];
  for (let at = 0; at < rest.length; at += 3) {
    const parts = LINE.exec(rest.slice(at, at + 3).join(' '));
    const [, from = '', secret = '', sum] = parts ?? [];
    const line = `${from} ${secret}`;
    if (parts === null || sum !== checksum(`${MAGIC} 1 ${quotedPrefix(prefix)}`, line, digest))
      return fail(`its key ${keys.length + 1} was changed or damaged: the checksum does not match`);
    keys.push(makeSealingKey(fromHex(secret) as Uint8Array, Number(from) * 1_000, digest));
  }
  if (keys.length === 0) return fail('no key follows the first line');
  return { ok: true, sealing: { prefix, keys } };
}

function unquoted(text: string): string | null {
  try {
    const prefix: unknown = JSON.parse(text);
    return typeof prefix === 'string' && !hasLoneSurrogate(prefix) ? prefix : null;
  } catch {
    return null;
  }
}
