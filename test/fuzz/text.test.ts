/**
 * Tests parsers of text from users and untrusted parties. If any part of a valid text is replaced, the parser must
 * report the error in one clean line, or accept a text that the program would write itself.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { formatRecordLine, parseRecordLine } from '../../src/cli/input/record.ts';
import { parseTransaction } from '../../src/cli/input/transaction.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { FileWriteCounter } from '../../src/storage/write-counter.ts';
import { formatEvidenceLine, parseEvidenceLine } from '../../src/wire/evidence-file.ts';
import { formatGenesis, parseGenesis } from '../../src/wire/genesis.ts';
import { formatReceipt, parseReceipt } from '../../src/wire/receipt-file.ts';
import { document } from '../wire/genesis-document.ts';

const vector = (file: string): string =>
  readFileSync(new URL(`../fixtures/${file}`, import.meta.url), 'utf8').split('\n')[0] as string;

const deep = (open: string, close: string): string => open.repeat(20_000) + close.repeat(20_000);
const long = (digit: string): string => digit.repeat(100_000);

/** Strings that replace a field's name, a value or a punctuation mark. */
const STRANGE = [
  ...['', 'null', 'true', '-0', '1.5', '1e999', '9007199254740993', '[]', '{}', '\u0001\u001b[2J'],
  ...['""', '"\\ud800"', '"\\u0000"', '"\\u001b[2J"', '"\\u009b31m\\u202e"', '"a\\r\\nb"'],
  ...['"__proto__"', '"constructor"', '"toString"', '{"__proto__":{"polluted":1}}'],
  ...[deep('[', ']'), deep('{"a":', '}'), long('9'), `"${long('x')}"`, `"${long('9')}"`],
];

/** Returns the error in a text, or the text that the program would write for the value that it read. */
type Reader = (text: string) => { readonly reason: string } | { readonly written: string };

const recordOf: Reader = (text) => {
  const record = parseRecordLine(text);
  return record.ok ? { written: formatRecordLine(record.value).trim() } : record;
};

const READERS: readonly (readonly [string, string, Reader])[] = [
  ['a record', '{"key":"a","valueBase64":"AAECAw=="}', recordOf],
  ['a counter', '{"keyHex":"00ff","counter":"-9223372036854775808"}', recordOf],
  [
    'a transaction',
    `{"if":[{"key":"lock","exists":false},{"key":"seats","relation":"greater","counter":"0"},{"keyHex":"00","revision":"17.2"}],
      "then":[{"type":"put","key":"lock","value":"me"},{"type":"increment","key":"seats","by":"-1"}],"else":[]}`,
    (text) => {
      const transaction = parseTransaction(text);
      return transaction.ok ? { written: '{}' } : transaction;
    },
  ],
  [
    'a genesis document',
    formatGenesis({ ...document, voters: document.voters.slice(0, 1) }),
    (text) => {
      const parsed = parseGenesis(text, digest);
      return parsed.ok ? { written: formatGenesis(parsed.genesis.document) } : parsed;
    },
  ],
  [
    'evidence',
    vector('evidence.jsonl'),
    (text) => {
      const parsed = parseEvidenceLine(text, digest);
      if (!parsed.ok) return parsed;
      const { clusterId, body } = parsed.value;
      return { written: formatEvidenceLine(clusterId, body, digest) };
    },
  ],
  [
    'a receipt',
    vector('receipts/put.json'),
    (text) => {
      const parsed = parseReceipt(text);
      return parsed.ok ? { written: formatReceipt(parsed.value) } : parsed;
    },
  ],
];

const TOKEN = /"(?:[^"\\]|\\.)*"|[-\w.]+|[{}[\],:]/gu;

test.each(READERS)('%s', (_, sound, read) => {
  const tokens: readonly string[] = sound.match(TOKEN) ?? [];
  for (const [at, token] of tokens.entries())
    for (const strange of STRANGE) {
      const result = read(tokens.with(at, strange).join(''));
      const what = `${strange.slice(0, 40)} for ${token}`;
      if ('reason' in result) expect(result.reason, what).toMatch(/^\P{C}{1,1000}$/u);
      else expect(read(result.written), what).toEqual(result);
    }
  expect('polluted' in {}).toBe(false);
});

test('D1: the write counter beside the log is written again, whatever the file contained', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-mark-'));
  const file = join(directory, 'mark');
  for (const strange of STRANGE) {
    writeFileSync(file, strange);
    const mark = new FileWriteCounter(file);
    expect(mark.writes).toBe(0);
    await mark.advance(7);
    await mark.close();
    const again = new FileWriteCounter(file);
    await again.close();
    expect(again.writes).toBe(7);
  }
  rmSync(directory, { recursive: true });
});
