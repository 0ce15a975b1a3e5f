/** @module-tag long */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readDataFile } from '../../bench/load/data-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'tangaroa-bench-test-'));
afterAll(() => rmSync(directory, { recursive: true }));

function read(content: string | Uint8Array) {
  const file = join(directory, 'd.jsonl');
  writeFileSync(file, content);
  return readDataFile(file);
}

const LINES = '{"key":"a","value":"hi"}\r\n\r\n{"keyHex":"ff","valueBase64":"AAEC"}\r\n';

test.for([LINES, `\uFEFF${LINES}`, Buffer.from(`\uFEFF${LINES}`, 'utf16le')])(
  'records keep their bytes, however the file is saved (%#)',
  async (content) => {
    const records = await read(content);
    expect(records.map(({ key, value }) => [[...key], [...value]])).toEqual([
      [[97], [104, 105]],
      [[255], [0, 1, 2]],
    ]);
  },
);

test.for([
  ['', /d\.jsonl has no records/u],
  ['{"key":"a","value":"b"}\n{"key":"a"}', /d\.jsonl:2: /u],
  ['{"key":"a","value":{"b":1}}', /d\.jsonl:1: /u],
  ['{"key":"a","counter":"1"}', /:1: .*counters/u],
  ['{"key":"a","value":"b","ttlMs":5000}', /:1: .*expire/u],
] as const)('%j is refused', async ([content, message]) => {
  await expect(read(content)).rejects.toThrow(message);
});
