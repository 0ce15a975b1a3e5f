import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readLabReport, readLabReports, serializeLabReports } from '../../scripts/attack/result.ts';
import { makeLabReport, makeAttackResult } from './reports.ts';
import { makeRound, LEADER_ATTACK, OUTSIDER_ATTACK } from './rounds.ts';

const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-format-'));
afterAll(() => rmSync(directory, { recursive: true }));

function read(text: string) {
  const file = path.join(directory, 'report.json');
  writeFileSync(file, text);
  return readLabReport(file);
}

test("a report is one line, is read back unchanged, and leaves out the lab's internal data", () => {
  const failures = [{ seed: 44, message: '"late"\n' }];
  const report = makeLabReport([
    makeAttackResult(LEADER_ATTACK, [makeRound()], { failures }),
    makeAttackResult(OUTSIDER_ATTACK, []),
  ]);
  const text = serializeLabReports([report]);
  expect(text.match(/\n/gu)).toHaveLength(1);
  expect(read(text)).toEqual({ format: 'tangaroa-attack 2', ...report });
  for (const word of ['convicts', 'tangaroa":[', 'ledgers']) expect(text).not.toContain(word);
});

test('a report of a release that had only plain links is read as such', () => {
  const report = makeLabReport([makeAttackResult(LEADER_ATTACK, [makeRound()])]);
  const older = serializeLabReports([report]).replaceAll('"links":"plain",', '');
  expect(older).not.toContain('"links"');
  expect(read(older)).toEqual({ format: 'tangaroa-attack 2', ...report });
});

test('an error names a file that contains no report', () => {
  for (const text of ['[]', 'null', '{"format":"tangaroa-bench 1"}'])
    expect(() => read(text)).toThrow(/report\.json is not what --json wrote/u);
  expect(() => read('')).toThrow(RangeError);
  expect(() => readLabReport(path.join(directory, 'none'))).toThrow(/none: ENOENT/u);
});

test('the reports of several variants are one line of JSON, too', () => {
  const results = [makeAttackResult(LEADER_ATTACK, [makeRound()])];
  const reports = [makeLabReport(results), makeLabReport(results, { without: 'hash-chain' })];
  const file = path.join(directory, 'variants.json');
  writeFileSync(file, JSON.stringify(JSON.parse(serializeLabReports(reports)), null, 2));
  expect(readLabReports(file)).toEqual(reports);
});
