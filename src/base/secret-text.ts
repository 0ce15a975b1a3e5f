/**
 * Recognizes the text of a secret key. Containers and CI jobs get secrets as variables, so people pass that text where
 * a path belongs. Messages quote paths, and end up in logs that others read.
 */
import { fromBase64 } from './base64.ts';
import { fromHex, toBinaryString } from './bytes.ts';

/** Stands for a secret in a message. */
export const HIDDEN_SECRET = '[secret key]';
export const PATH_WANTED =
  "a path is wanted, not the text of a key. Save the key in a file with mode 600, and give that file's path";

/** White space, also as environment files, JSON and `sanitize` escape it. */
const GAP = String.raw`(?:\s|\\+[nrt]|\\+u000[9ad])`;

/** A message may have truncated the key, so no pattern depends on its end. */
const PLAIN = new RegExp(
  [
    // A key file or a sealing key's file.
    String.raw`tangaroa-(?:sealing-)?key${GAP}*\d+${GAP}*(?:node|client|\\*"|\s)[^]*[0-9a-f]{16}`,
    // Such a file's line with the secret and its checksum.
    String.raw`[0-9a-f]{64}${GAP}+[0-9a-f]{16}(?![0-9a-f])`,
    String.raw`-{0,5}BEGIN[ A-Z0-9]*PRIVATE ?KEY-----(?:[^]*END[ A-Z0-9]*PRIVATE ?KEY-*|[^]*)`,
  ].join('|'),
  'gu',
);

/** Both alphabets, with or without line breaks. */
const BASE64 = new RegExp(String.raw`[\w+/-]{20,}(?:${GAP}+[\w+/-]+)*=*`, 'gu');
const GAPS = new RegExp(`${GAP}|=`, 'gu');

/** The start of a private key in DER: a sequence, a version, and the first field of PKCS 8, PKCS 1, SEC 1 or PKCS 12. */
const DER =
  // oxlint-disable-next-line no-control-regex
  /\x30(?:[^\x80-\xff]|\x81.|\x82..)\x02\x01(?:[\0\x01]\x30.\x06|\0\x02[\x81\x82]|\x01\x04[\x20\x30\x42]|\x03\x30\x82)/su;

function encodesSecret(encoded: string): boolean {
  const digits = encoded.replace(GAPS, '').replaceAll('-', '+').replaceAll('_', '/');
  // The key may follow a directory's name, which consists of the same characters.
  const candidates = [0, 1, 2, 3].map((start) =>
    fromBase64(digits.slice(start).padEnd(4 * Math.ceil((digits.length - start) / 4), 'A')),
  );
  const hex = digits.slice(digits.lastIndexOf('/') + 1).toLowerCase();
  return [...candidates, fromHex(hex)].some((bytes) => {
    const decoded = toBinaryString(bytes ?? new Uint8Array());
    // Windows saves text in UTF-16.
    const text = decoded.replaceAll('\0', '');
    return DER.test(decoded) || /^[0-9a-f]{64}\s*$/u.test(text) || holdsSecretKey(text);
  });
}

/** Hides the keys of nodes and clients, sealing keys and TLS keys, also in base64 and hexadecimal. */
export function hideSecretKeys(text: string): string {
  return text
    .replace(PLAIN, HIDDEN_SECRET)
    .replace(BASE64, (encoded) => (encodesSecret(encoded) ? HIDDEN_SECRET : encoded));
}

export function holdsSecretKey(text: string): boolean {
  return hideSecretKeys(text) !== text;
}

/**
 * Whether the text is 32 bytes in hexadecimal or base64. That may be a secret without its file, but also a hash. It may
 * have quotes, because the environment files of Docker keep them.
 */
export function mayBeBareSecret(text: string): boolean {
  const bare = text.trim().replaceAll(/^["']|["']$/gu, '');
  // Without padding, base64url looks like a name, but few names of that length mix both cases.
  const isUnpadded = /^[\w-]{43}$/u.test(bare) && /[a-z]/u.test(bare) && /[A-Z]/u.test(bare);
  return isUnpadded || /^(?:(?:0x)?[0-9a-f]{64}(?:[0-9a-f]{16})?|[\w+/-]{43}=)$/iu.test(bare);
}
