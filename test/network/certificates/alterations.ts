/** Alters one value of a certificate, and keeps the lengths around it right, so that parsers reach the change. */
import { createPrivateKey, sign } from 'node:crypto';
import type { Random } from '../../../src/base/random.ts';
import { derToPem, pemToDer } from '../../../src/network/tls/pem.ts';

interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
}

const [BITS, OCTETS, SEQUENCE, CONSTRUCTED] = [0x03, 0x04, 0x30, 0x20];
/** Kinds of strings, times and alternative names. */
const TAGS = [0x0c, 0x16, 0x18, 0x1c, 0x1e, 0x81, 0x82, 0x86, 0x87, 0x88, 0x8f, 0xa0];

function encode({ tag, content }: DerValue): Buffer {
  const { length } = content;
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...(length < 128 ? [length] : long)]), content]);
}

function decode(bytes: Buffer): readonly DerValue[] {
  if (bytes.length === 0) return [];
  const extra = Math.max(0, bytes.readUInt8(1) - 0x80);
  const end = 2 + extra + (extra === 0 ? bytes.readUInt8(1) : bytes.readUIntBE(2, extra));
  const first = { tag: bytes.readUInt8(0), content: bytes.subarray(2 + extra, end) };
  return [first, ...decode(bytes.subarray(end))];
}

function alter({ tag, content }: DerValue, random: Random): readonly Buffer[] {
  const drawn = Buffer.from(content);
  drawn[random.below(Math.max(1, drawn.length))] = random.below(256);
  // As a public key, two zeros are the point at infinity.
  const contents = [Buffer.alloc(0), Buffer.alloc(2), drawn];
  const isNested = (tag & CONSTRUCTED) !== 0 || (tag === OCTETS && content[0] === SEQUENCE);
  const children = isNested ? decode(content) : [];
  const encoded = children.map(encode);
  for (const [at, child] of children.entries())
    for (const other of alter(child, random)) contents.push(Buffer.concat(encoded.with(at, other)));
  const tags = [SEQUENCE, TAGS[random.below(TAGS.length)] as number];
  return [
    Buffer.alloc(0),
    ...tags.map((other) => encode({ tag: other, content })),
    ...contents.map((other) => encode({ tag, content: other })),
  ];
}

/** Several alterations of each value of a certificate or request, all signed with `key`. */
export function alterationsOf(pem: string, key: string, random: Random): readonly string[] {
  const [whole] = decode(Buffer.from(pemToDer(pem))) as [DerValue];
  const [body, algorithm] = decode(whole.content) as [DerValue, DerValue];
  const secret = createPrivateKey(key);
  return alter(body, random).map((other) => {
    const signature = Buffer.concat([Buffer.alloc(1), sign('sha256', other, secret)]);
    const parts = [other, encode(algorithm), encode({ tag: BITS, content: signature })];
    return derToPem('CERTIFICATE', encode({ tag: SEQUENCE, content: Buffer.concat(parts) }));
  });
}
