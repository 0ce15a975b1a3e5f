/** Tests that each guarantee names rules in titles of tests, and attacks of the lab, because a guarantee needs evidence. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { LAB_ATTACKS } from '../../scripts/attack/catalogue.ts';
import { ATTACK_TOLERANCES } from '../../scripts/attack/lab/targets.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { RULES } from './rules.ts';

const read = (file: string): string => readFileSync(path.join(REPO_ROOT, file), 'utf8');

/** The page with the text of each link in its place. */
const page = read('docs/fault-model.md').replaceAll(/\[([^\]]+)\]\([^)]+\)/gu, '$1');
const [, guaranteed = ''] = /^## Guarantees\n(.*?)^## /msu.exec(page) ?? [];
const guarantees = [
  ...guaranteed.matchAll(
    /^- \*\*(?<guarantee>[^*]+)\*\*[^(]*\((?<rules>[^;)]+);\s(?<attacks>[^)]+)\)/gmu,
  ),
].map(({ groups = {} }) => groups);

/** The rules in the titles of tests. */
const tested = new Set(
  readdirSync(path.join(REPO_ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .flatMap(
      (file) => read(`test/${file}`).match(/\b(?:test|it|describe)[^\n]*\(\s*['"`].*/gu) ?? [],
    )
    .flatMap((title) => title.match(/\b[A-Z]\d+\b/gu) ?? []),
);

test('every guarantee has its rules and attacks', () => {
  expect(guarantees.length).toBeGreaterThan(12);
  expect(guarantees).toHaveLength(guaranteed.match(/^- /gmu)?.length ?? 0);
});

test.each(guarantees)('$guarantee', ({ rules: cited = '', attacks = '' }) => {
  for (const rule of cited.split(/,\s+/u)) {
    expect(RULES).toContain(rule);
    expect(tested).toContain(rule);
  }
  const known = LAB_ATTACKS.map(({ name }) => name);
  for (const [, name] of attacks.matchAll(/`([^`]+)`/gu)) expect(known).toContain(name);
});

test('the page has the limits of the attack lab', () => {
  const { takenMax, timeoutsMax, victimTimeoutsMax, peakBytesMax } = ATTACK_TOLERANCES;
  const text = page.replaceAll(/\s+/gu, ' ');
  expect(text).toContain(`more than ${100 * takenMax} %`);
  expect(text).toContain(`within ${timeoutsMax} election timeouts`);
  expect(text).toContain(`singled out within ${victimTimeoutsMax}`);
  expect(text).toContain(`about ${ATTACK_TOLERANCES.slowMs} ms on average`);
  expect(text).toContain(`within ${ATTACK_TOLERANCES.slowForMs / 1_000} s if it is throttled`);
  expect(text).toContain(
    `within ${ATTACK_TOLERANCES.delaysForMs / 1_000} s if it delays everything`,
  );
  expect(text).toContain(`below ${peakBytesMax / 2 ** 20} MiB`);
});
