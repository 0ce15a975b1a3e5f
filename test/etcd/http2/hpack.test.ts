import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import {
  encodeHpackHeaders,
  HpackDecoder,
  type DecodedHeaderBlock,
} from '../../../src/etcd/http2/hpack.ts';

const text = (...lines: string[]): Buffer => Buffer.from(lines.join('').replaceAll(' ', ''), 'hex');

const PAGE = [
  [':method', 'GET'],
  [':scheme', 'http'],
  [':path', '/'],
  [':authority', 'www.example.com'],
];
const REQUESTS = [
  PAGE,
  [...PAGE, ['cache-control', 'no-cache']],
  [
    [':method', 'GET'],
    [':scheme', 'https'],
    [':path', '/index.html'],
    [':authority', 'www.example.com'],
    ['custom-key', 'custom-value'],
  ],
];
const AT = 'https://www.example.com';
const RESPONSES = [
  [
    [':status', '302'],
    ['cache-control', 'private'],
    ['date', 'Mon, 21 Oct 2013 20:13:21 GMT'],
    ['location', AT],
  ],
  [
    [':status', '307'],
    ['cache-control', 'private'],
    ['date', 'Mon, 21 Oct 2013 20:13:21 GMT'],
    ['location', AT],
  ],
  [
    [':status', '200'],
    ['cache-control', 'private'],
    ['date', 'Mon, 21 Oct 2013 20:13:22 GMT'],
    ['location', AT],
    ['content-encoding', 'gzip'],
    ['set-cookie', 'foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1'],
  ],
];
/** Sets the size of the table, as the examples of responses expect. */
const TABLE_OF_256 = '3fe101';

test.each([
  [
    'C.3',
    REQUESTS,
    '828684410f7777772e6578616d706c652e636f6d',
    '828684be58086e6f2d6361636865',
    '828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565',
  ],
  [
    'C.4, in Huffman code',
    REQUESTS,
    '828684418cf1e3c2e5f23a6ba0ab90f4ff',
    '828684be5886a8eb10649cbf',
    '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
  ],
  [
    'C.5, with a table that forgets',
    RESPONSES,
    `${TABLE_OF_256}4803333032580770726976617465611d4d6f6e2c203231204f637420323031332032303a31333a3231
    20474d546e1768747470733a2f2f7777772e6578616d706c652e636f6d`,
    '4803333037c1c0bf',
    `88c1611d4d6f6e2c203231204f637420323031332032303a31333a323220474d54c05a04677a69707738666f6f3d4153
    444a4b48514b425a584f5157454f50495541585157454f49553b206d61782d6167653d333630303b2076657273696f6e3d31`,
  ],
  [
    'C.6, with both',
    RESPONSES,
    `${TABLE_OF_256}488264025885aec3771a4b6196d07abe941054d444a8200595040b8166e082a62d1bff6e919d29ad17
    1863c78f0b97c8e9ae82ae43d3`,
    '4883640effc1c0bf',
    `88c16196d07abe941054d444a8200595040b8166e084a62d1bffc05a839bd9ab77ad94e7821dd7f2e6c7b335dfdfcd5b
    3960d5af27087f3672c1ab270fb5291f9587316065c003ed4ee5b1063d5007`,
  ],
])('RFC 7541, %s', (_, expected, ...blocks) => {
  const reader = new HpackDecoder();
  const read = blocks.map((block) => reader.read(text(block.replaceAll(/\s/gu, ''))).headers);
  expect(read).toEqual(expected);
});

test('written headers are read again', async () => {
  const value = fc.string({ maxLength: 300, unit: 'binary-ascii' });
  await fc.assert(
    fc.property(fc.dictionary(fc.stringMatching(/^[a-z-]{1,20}$/u), value), (headers) => {
      const read = new HpackDecoder().read(encodeHpackHeaders(headers));
      expect(read).toEqual({ headers: Object.entries(headers), isTooLong: false });
    }),
  );
});

test('a block may be split anywhere, also in a header that is too long', async () => {
  const most = limits.http2HeadersBytesMax;
  const length = fc.constantFrom(0, 1, 126, 127, 5_000, most - 100, most + 1, 2 * most);
  const header = fc.record({ name: fc.constantFrom(1, 200, most + 1), value: length });
  const block = fc.record({
    headers: fc.array(header, { maxLength: 5 }),
    cuts: fc.array(fc.nat()),
  });
  const summary = ({ headers, isTooLong }: DecodedHeaderBlock): unknown => {
    const texts = headers.map(([name, value]) => `${name.length} ${value.length}`);
    return { texts, isTooLong };
  };
  /** The newest header in the reader's dynamic table. */
  const newest = (reader: HpackDecoder): unknown => {
    try {
      return summary(reader.read(Buffer.of(0xbe)));
    } catch (error) {
      return String(error);
    }
  };
  await fc.assert(
    fc.property(fc.array(block, { maxLength: 4 }), (blocks) => {
      const [whole, parts] = [new HpackDecoder(), new HpackDecoder()];
      for (const { headers, cuts } of blocks) {
        const bytes = Buffer.concat(
          headers.map(({ name, value }) => encodeKept('n'.repeat(name), 'v'.repeat(value))),
        );
        let from = 0;
        for (const cut of cuts.map((at) => at % (bytes.length + 1)).toSorted((a, b) => a - b)) {
          expect(parts.read(bytes.subarray(from, cut), false)).toBeNull();
          from = cut;
        }
        const expected = whole.read(bytes);
        expect(summary(parts.read(bytes.subarray(from)))).toEqual(summary(expected));
        expect(expected.headers.length < headers.length).toBe(expected.isTooLong);
      }
      expect(newest(parts)).toEqual(newest(whole));
    }),
  );
});

test.each([
  ['invalid HPACK index 62', 'be'],
  ['invalid HPACK index 0', '80'],
  ['truncated HPACK header block', '410f7777'],
  ['truncated HPACK header block', '7f'],
  ['HPACK integer overflow', 'ffffffffffffffff'],
  ['HPACK table size exceeds the limit', '3fe1ff03'],
  ['HPACK table size update inside a header block', '8220'],
  ['truncated Huffman code in a header', '4181 00'],
  ['invalid Huffman code in a header', '4184 ffffffff'],
])('refuses a block: %s', (message, block) => {
  expect(() => new HpackDecoder().read(text(block))).toThrow(`http2: ${message}`);
});

test('a block that becomes too large by decoding keeps only what fits', () => {
  const reader = new HpackDecoder();
  reader.read(encodeKept('x', 'y'.repeat(4_000)));
  for (const [references, isTooLong] of [
    [16, false],
    [100_000, true],
  ] as const) {
    const block = reader.read(Buffer.alloc(references, 0xbe));
    expect(block).toMatchObject({ headers: { length: 16 }, isTooLong });
  }
});

/** Encodes a literal that the reader keeps in its table. */
function encodeKept(name: string, value: string): Buffer {
  const block = Buffer.from(encodeHpackHeaders({ [name]: value }));
  block[0] = 0x40;
  return block;
}
