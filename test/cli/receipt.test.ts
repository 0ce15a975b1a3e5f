/** Tests `tangaroa receipt verify` with files in formats that users save, and with invalid receipts. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import type { KeyValueCommand } from '../../src/key-value/command.ts';
import type { KeyValueResult } from '../../src/key-value/result.ts';
import { bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import { formatReceipt } from '../../src/wire/receipt-file.ts';
import { FakeCluster } from '../client/fake-cluster.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { makeReceipt } from '../support/valid-receipt.ts';
import { run, type CommandRunResult } from './fake-world.ts';

const VECTORS = path.join(REPO_ROOT, 'test/fixtures/receipts');
const PUT = readFileSync(path.join(VECTORS, 'put.json'), 'utf8');
const HOLDS =
  'alice put greeting = kia ora, in entry 5124 at 2026-12-20T18:09:29.000Z; signed by n1, n2 and n3, 3 of 4 voters of epoch 1';
let cwd = '';

beforeAll(() => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-receipt-'));
});
afterAll(() => rmSync(cwd, { recursive: true }));

function verify(text: string | Uint8Array, ...flags: readonly string[]): Promise<CommandRunResult> {
  writeFileSync(path.join(cwd, 'r.json'), text);
  return run(['receipt', 'verify', 'r.json', '--cluster', VECTORS, ...flags], { cwd });
}

test('says what a receipt proves', async () => {
  expect(await verify(PUT)).toEqual({ code: 0, out: `verified: ${HOLDS}\n`, err: '' });
  const { out } = await verify(PUT, '--json', '--of', 'greeting', '--min-index', '5124');
  expect(JSON.parse(out)).toEqual({
    client: 'alice',
    type: 'put',
    key: 'greeting',
    value: 'kia ora',
    revision: '5124.0',
    index: '5124',
    time: '2026-12-20T18:09:29.000Z',
    epoch: '1',
    signers: ['n1', 'n2', 'n3'],
    replaced: [],
    voters: 4,
  });
});

test('accepts the changes of editors: line ends, byte order marks, UTF-16, and JSON over several lines', async () => {
  const pretty = JSON.stringify(JSON.parse(PUT), null, 2);
  const texts = [PUT, `\ufeff${PUT}`, `\r\n ${pretty.replaceAll('\n', '\r\n')}\r\n`];
  for (const text of texts)
    for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`, 'utf16le')])
      expect(await verify(bytes)).toMatchObject({ code: 0 });
  const stdin = await run(['receipt', 'verify', '-', '--cluster', `${VECTORS}/genesis.json`], {
    cwd,
    stdin: PUT,
  });
  expect(stdin.out).toContain(HOLDS);
});

test('says what is wrong with an invalid receipt, with an exit code for each case', async () => {
  const fields = JSON.parse(PUT) as Readonly<Record<string, string>>;
  const bytes = Buffer.from(fields['bytes'] ?? '', 'base64');
  bytes[bytes.length - 1]! ^= 1;
  const forged = JSON.stringify({ ...fields, bytes: bytes.toString('base64') });
  const foreign = JSON.stringify({ ...fields, clusterId: 'ab'.repeat(32) });
  const evidence = readFileSync(path.join(REPO_ROOT, 'test/fixtures/evidence.jsonl'), 'utf8');
  const cases = [
    [forged, 'not-proven', 'r.json DOES NOT HOLD: bad read-reply signature of n3'],
    [foreign, 'damaged', 'r.json is not judged: it belongs to cluster abababababababab…'],
    [PUT.slice(0, 300), 'input', 'r.json cannot be read: not JSON: it ends unexpectedly'],
    ['', 'input', 'r.json cannot be read: not JSON: it is empty'],
    [evidence.split('\n')[0]!, 'input', 'receipt.tangaroa must be "receipt", not "evidence"'],
    [Buffer.of(0x41, 0xff, 0x0a), 'input', 'r.json is not UTF-8'],
  ] as const;
  for (const [text, exit, said] of cases) {
    const { code, out, err } = await verify(text);
    expect([code, out]).toEqual([EXIT_CODES[exit], '']);
    expect(err).toContain(said);
  }
});

test('checks the conditions that the verifier sets', async () => {
  const demands = [
    [['--of', 'price'], 'it is not about the requested key'],
    [['--min-index', '6000'], 'it is from entry 5124, but entry 6000 or later was required'],
  ] as const;
  for (const [flags, said] of demands)
    expect(await verify(PUT, ...flags)).toMatchObject({
      code: EXIT_CODES['not-proven'],
      err: expect.stringContaining(said) as string,
    });
  const old = readFileSync(path.join(VECTORS, 'get.json'), 'utf8');
  expect((await verify(old, '--max-age', '24h')).err).toMatch(
    /it is \d+ d old, but the maximum age is 1 d/u,
  );
});

describe('a receipt for every operation', () => {
  const cluster = new FakeCluster(4, 'tangaroa', { ed25519: bestNativeEd25519() });
  const { genesis } = cluster;
  const revision = { index: 5_124, order: 0 };
  const key = utf8('a');
  const put = { type: 'put', key, value: utf8('1') } as const;
  const item = { key, value: utf8('x\u001b[2J'), revision };
  const operations: readonly (readonly [KeyValueCommand, KeyValueResult, string])[] = [
    [{ type: 'get', key }, { type: 'get', found: null }, 'alice get a, which was absent, in'],
    [{ type: 'get', key }, { type: 'get', found: { value: 5n, revision } }, 'alice get a = 5, in'],
    [{ type: 'delete', key }, { type: 'delete', existed: true }, 'delete a, which existed, in'],
    [
      { type: 'increment', key, by: 2n },
      { type: 'increment', value: 7n, revision },
      'alice increment a by 2 = 7, in',
    ],
    [
      { type: 'scan', start: key, end: null, limit: 1 },
      { type: 'scan', items: [item], next: utf8('b') },
      'alice scan from a, limit 1: 1 item, and more may follow from b, in',
    ],
    [
      { type: 'transaction', compares: [], then: [put], else: [] },
      { type: 'transaction', succeeded: true, results: [{ type: 'put', revision }] },
      'alice txn, whose "then" was done, in',
    ],
  ];

  test.each(operations)('%o', async (command, result, said) => {
    const receipt = makeReceipt(genesis, bestNativeEd25519(), { command, result, epoch: 1 });
    const { out, err } = await verify(formatReceipt({ clusterId: genesis.clusterId, receipt }));
    expect(err).toBe('');
    expect(out).toContain(said);
    expect(out).not.toContain('\u001b');
  });
});
