import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { describeReceiptContent } from '../../src/cli/output/receipt-content.ts';
import type { ReceiptContent } from '../../src/client/receipt-proof.ts';

const TEXTS = [
  '',
  '""',
  'a',
  'b',
  'a ',
  '5',
  'a to b',
  'a = b',
  'b = b',
  '\n',
  '\\n',
  '\\xff',
  '0xff',
  'b, which expires after 1 s',
  'b, and if a exists',
];
const BYTES = [...TEXTS.map(utf8), Uint8Array.of(0xff)];
const pairs = <A, B>(as: readonly A[], bs: readonly B[]) =>
  as.flatMap((a) => bs.map((b) => [a, b] as const));

const records = pairs(BYTES, [...BYTES, 5n]).map(([key, value]) => ({ key, value }));
const operations = [
  ...pairs(records, [
    {},
    { ttlMs: 1_000 },
    { expiresAtMs: 1_000 },
    { expiresAtMs: 2 ** 53 - 1 },
  ]).map(([record, expiry]) => ({ type: 'put', ...record, ...expiry })),
  ...pairs(BYTES, ['get', 'delete']).map(([key, type]) => ({ type, key })),
  ...pairs(BYTES, [0n, 5n]).map(([key, by]) => ({ type: 'increment', key, by })),
];
const key = utf8('a');
const exists = { type: 'exists', key, exists: true };
const compares = ['equal', 'not-equal', 'less', 'greater'].flatMap((relation) => [
  ...records.map((record) => ({ type: 'value', relation, ...record })),
  ...pairs([0, 5], [0, 5]).map(([index, order]) => ({
    type: 'revision',
    key,
    relation,
    revision: { index, order },
  })),
]);
const empty = { type: 'transaction', compares: [], then: [], else: [] };
const commands = [
  ...operations,
  ...pairs(pairs(BYTES, [...BYTES, null]), [1, 2]).map(([[start, end], limit]) => ({
    type: 'scan',
    start,
    end,
    limit,
  })),
  ...operations.map((operation) => ({ ...empty, else: [operation] })),
  ...pairs([...compares, exists, { ...exists, exists: false }], [[], [exists]]).map(
    ([first, rest]) => ({ ...empty, compares: [first, ...rest] }),
  ),
];

test('R3: different commands with the same answer never look alike', () => {
  const answer = { items: [], next: null, succeeded: true, results: [], value: 5n, revision: 1n };
  const shown = commands.map((command) =>
    describeReceiptContent({ command, answer } as unknown as ReceiptContent, 'text'),
  );
  expect(new Set(shown.map(({ json }) => JSON.stringify(json))).size).toBe(commands.length);
  expect(new Set(shown.map(({ text, details = [] }) => [text, ...details].join('\n'))).size).toBe(
    commands.length,
  );
});
