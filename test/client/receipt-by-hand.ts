/**
 * Checks a receipt by the comment in src/wire/receipt-file.ts alone: fixed layouts, SHA-256 and Ed25519.
 * It shares no code with `src/`, so a change of the format that the comment does not describe fails here.
 */
import { createHash, createPublicKey, verify } from 'node:crypto';

export interface KnownVoters {
  /** Public keys in hexadecimal, by name. */
  readonly voters: Readonly<Record<string, string>>;
  /** The index of the entry that ended their epoch. */
  readonly endsAt: number;
  readonly endsAtMs: number;
}

export interface IndependentlyVerifiedReceipt {
  readonly commands: Buffer;
  readonly results: Buffer;
  readonly index: number;
  readonly timeMs: number;
  readonly question: string;
  readonly answer: string;
}

const sha = (...parts: readonly Uint8Array[]): Buffer =>
  parts.reduce((hash, part) => hash.update(part), createHash('sha256')).digest();
const withLength = (text: string): Buffer =>
  Buffer.concat([Buffer.of(Buffer.byteLength(text)), Buffer.from(text)]);
const keyOf = (hex: string) => {
  const x = Buffer.from(hex, 'hex').toString('base64url');
  return createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
};

/** Returns the content that the receipt proves, or the error in it. `epochs` are indexed by their number. */
export function verifyReceiptIndependently(
  text: string,
  epochs: readonly KnownVoters[],
): IndependentlyVerifiedReceipt | string {
  const file = JSON.parse(text) as Readonly<Record<string, string>>;
  const bytes = Buffer.from(file['bytes'] ?? '', 'base64');
  let at = 0;
  const take = (length: number): Buffer => bytes.subarray(at, (at += length));
  const statement = take(82);
  const commands = take(take(4).readUInt32BE());
  const header = take(97);
  const results = take(take(4).readUInt32BE());
  const epoch = take(8);
  const known = epochs[Number(epoch.readBigUInt64BE())];
  if (known === undefined) return 'unknown epoch';
  const question = sha(Buffer.of(0xfd), statement);
  const answer = sha(header, results);
  const signers = new Set<string>();
  for (let left = take(1).readUInt8(); left > 0; left--) {
    const signer = take(take(1).readUInt8()).toString();
    const [nonce, positions, signature] = [take(16), take(16), take(64)];
    const signed = Buffer.concat([
      withLength('tangaroa statement 1'),
      Buffer.from(file['clusterId'] ?? '', 'hex'),
      Buffer.of(17),
      withLength(signer),
      epoch,
      nonce,
      question,
      positions,
      answer,
    ]);
    const key = known.voters[signer];
    if (key === undefined || !verify(null, signed, keyOf(key), signature)) return `not ${signer}`;
    signers.add(signer);
  }
  const n = Object.keys(known.voters).length;
  if (signers.size < Math.floor((n + Math.floor((n - 1) / 3)) / 2) + 1) return 'no quorum';
  if (!sha(commands).equals(statement.subarray(42, 74))) return 'other commands';
  const index = Number(header.readBigUInt64BE(0));
  const timeMs = Number(header.readBigUInt64BE(57));
  if (header[56] !== 2 || index >= known.endsAt || timeMs > known.endsAtMs) return 'other entry';
  return {
    commands,
    results,
    index,
    timeMs,
    question: question.toString('hex'),
    answer: answer.toString('hex'),
  };
}
