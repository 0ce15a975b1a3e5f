/** Values that the product could mistake for its own data. Random bytes almost never look like it. */
import process from 'node:process';
import type { Random } from '../../src/base/random.ts';
import { formatSealed } from '../../src/base/sealed-value.ts';
import { encodeError, RESULT_CODES } from '../../src/machine/error-result.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { crc32c, maskedCrc32c } from '../../src/storage/leveldb/encoding.ts';
import { encodeWriteCount } from '../../src/storage/log-records.ts';

export const JOURNAL_BLOCK_BYTES = 32_768;
export const FRAGMENT_HEADER_BYTES = 7;
export const FRAGMENT_TYPE = { full: 1, first: 2, middle: 3, last: 4 } as const;

const WORDS =
  'the gateway region germany staging logging has a value with every change, Māori “tags”.\n'.split(
    ' ',
  );

/** The seeds of a test. `TEST_VALUE_SEEDS=100-900` selects others. */
export function valueSeeds(count: number): readonly number[] {
  const range = process.env['TEST_VALUE_SEEDS'] ?? `1-${count}`;
  const [first = 1, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

export function randomBytes(random: Random, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length; at++) bytes[at] = random.u32();
  return bytes;
}

export function journalFragment(type: number, content: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(6), Buffer.of(type), content]);
  bytes.writeUInt32LE(maskedCrc32c(bytes.subarray(6)));
  bytes.writeUInt16LE(content.length, 4);
  return bytes;
}

/** A record of the log as LevelDB writes it. It deletes a promise, or has a valid checksum. */
function logRecord(random: Random): Buffer {
  const key = random.pick(['t', 'a', 'm', 'w', 'h', 'g']).charCodeAt(0);
  const count = encodeWriteCount(1_000 + random.below(1_000), nativeDigest);
  return random.chance(1, 2) ? Buffer.of(0, 1, key) : Buffer.of(1, 1, key, count.length, ...count);
}

export function journalWrite(random: Random): Buffer {
  const batch = Buffer.concat([Buffer.alloc(8), Buffer.of(1, 0, 0, 0), logRecord(random)]);
  return journalFragment(FRAGMENT_TYPE.full, batch);
}

/** Changes the last four bytes, so that the CRC-32C of all bytes is `crc`. */
export function forceChecksum(bytes: Buffer, crc: number): Buffer {
  let state = ~crc;
  for (let bit = 0; bit < 32; bit++)
    state = state < 0 ? ((state ^ 0x82f6_3b78) << 1) | 1 : state << 1;
  bytes.writeInt32LE(state ^ ~crc32c(bytes.subarray(0, -4)), bytes.length - 4);
  return bytes;
}

function repeat(length: number, piece: () => Uint8Array | string): Buffer {
  return Buffer.alloc(
    length,
    Buffer.concat(Array.from({ length: 200 }, () => Buffer.from(piece()))),
  );
}

/** `offset` is where the value will begin in a journal. */
type DrawValue = (random: Random, length: number, offset: number) => Buffer;

const KINDS = {
  noise: randomBytes,
  zeros: (random, length) => Buffer.alloc(length, random.pick([0, 0, 1, 0xff])),
  prose: (random, length) => repeat(length, () => `${random.pick(WORDS)} `),
  json: (random, length) =>
    repeat(length, () =>
      JSON.stringify({ [random.pick(WORDS)]: [random.pick(WORDS), random.below(999)] }),
    ),
  journals: (random, length) =>
    repeat(length, () =>
      Buffer.concat([journalWrite(random), Buffer.alloc(random.pick([0, 0, 30]))]),
    ),
  records: (random, length) => repeat(length, () => logRecord(random)),
  replies: (random, length) => {
    const reply = encodeError(random.pick(RESULT_CODES));
    // A whole reply ends the value.
    return Buffer.alloc(length, reply.toReversed()).reverse();
  },
  sealed: (random, length) => {
    const [nonce, box] = [randomBytes(random, 24), randomBytes(random, length)];
    return Buffer.from(formatSealed({ keyId: '0123abcd', nonce, box }).subarray(0, length));
  },
  /** In each block that the value fills, the checksum also fits the bytes before a forged write. */
  earlyChecksums: (random, length, offset) => {
    const value = Buffer.alloc(length, 'x');
    const step = JOURNAL_BLOCK_BYTES - FRAGMENT_HEADER_BYTES;
    for (
      let at = JOURNAL_BLOCK_BYTES - (offset % JOURNAL_BLOCK_BYTES);
      at + step <= length;
      at += step
    ) {
      const checked = Buffer.alloc(1 + step, FRAGMENT_TYPE.middle);
      const early = random.between(1, 2_000);
      checked.set(journalWrite(random), early);
      value.set(forceChecksum(checked, crc32c(checked.subarray(0, early))).subarray(1), at);
    }
    return value;
  },
  /** Most sectors have the checksum of zeros, so LevelDB does not notice their loss. */
  neutralSectors: (random, length) => {
    const neutral = (): Buffer => forceChecksum(randomBytes(random, 8), crc32c(Buffer.alloc(8)));
    return repeat(length, () => Buffer.concat([neutral(), Buffer.alloc(300)]));
  },
} satisfies Record<string, DrawValue>;

export type ValueKind = keyof typeof KINDS;
export const VALUE_KINDS = Object.keys(KINDS) as readonly ValueKind[];

export function awkwardValue(
  random: Random,
  length: number,
  {
    kind = random.pick(VALUE_KINDS),
    offset = 0,
  }: { readonly kind?: ValueKind; readonly offset?: number } = {},
): Buffer {
  return KINDS[kind](random, length, offset);
}

/** A length with which `overhead` further bytes end a few bytes around a multiple of `unit`. */
export function lengthAround(random: Random, unit: number, overhead = 0): number {
  return Math.max(0, unit - (overhead % unit) + random.between(-8, 8));
}
