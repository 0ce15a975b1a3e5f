/**
 * Tests that each guarantee names rules in titles of tests, and cites only what fails without the defence.
 * Also tests that each power of an attacker has a fault, an attack or a test that exercises it.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { LAB_ATTACKS } from '../../scripts/attack/catalogue.ts';
import { ATTACK_TOLERANCES } from '../../scripts/attack/lab/targets.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { ATTACK_PAIRS } from '../../scripts/mutants/by-attacks.ts';
import { MUTANTS } from '../../scripts/mutants/catalogue.ts';
import { readScenarios, type Mutant } from '../../scripts/mutants/mutant.ts';
import { listAllAttacks } from '../../scripts/adversary/random-plans.ts';
import { SIM_FEATURES } from '../../scripts/sim/simulator/features.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from '../../scripts/sim/simulator/protocol-profiles.ts';
import { RULES } from './rules.ts';

const read = (file: string): string => readFileSync(path.join(REPO_ROOT, file), 'utf8');

/** The page with the text of each link in its place. */
const page = read('docs/fault-model.md').replaceAll(/\[([^\]]+)\]\([^)]+\)/gu, '$1');
const [, guaranteed = ''] = /^## Guarantees\n(.*?)^## /msu.exec(page) ?? [];
const guarantees = [
  ...guaranteed.matchAll(
    /^- \*\*(?<guarantee>[^*]+)\*\*[^(]*\((?<rules>[^;)]+);\s(?<evidence>[^)]+)\)/gmu,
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

test('every guarantee has its rules and evidence', () => {
  expect(guarantees.length).toBeGreaterThan(12);
  expect(guarantees).toHaveLength(guaranteed.match(/^- /gmu)?.length ?? 0);
});

const scenarios = readScenarios(REPO_ROOT);

/** The mutants on which a scenario or a test file fails. */
function mutantsDetectedBy(file: string): readonly Mutant[] {
  const breaks = scenarios.find(({ name }) => `${name}.scenario` === file)?.breaks ?? [];
  return MUTANTS.filter((mutant) => mutant.test === file || breaks.includes(mutant.name));
}

test.each(guarantees)('$guarantee', ({ guarantee = '', rules = '', evidence = '' }) => {
  const cited = rules.split(/,\s+/u);
  for (const rule of cited) {
    expect(RULES).toContain(rule);
    expect(tested).toContain(rule);
  }
  const names = [...evidence.matchAll(/`([^`]+)`/gu)].map(([, name = '']) => name);
  const paired = ATTACK_PAIRS.filter((pair) =>
    pair.guarantees.some((words) => guarantee.includes(words)),
  );
  const [files, attacks] = [
    names.filter((name) => name.includes('.')),
    names.filter((name) => !name.includes('.')),
  ];
  expect(names).not.toEqual([]);
  expect(new Set(attacks)).toEqual(new Set(paired.map(({ attack }) => attack)));
  for (const file of files) {
    const removed = mutantsDetectedBy(file).flatMap(({ rule }) => rule.split(', '));
    expect(
      removed.some((rule) => cited.includes(rule)),
      `${file} must detect a mutant of ${rules}`,
    ).toBe(true);
  }
});

test('the pairs of attacks and mutants name guarantees of the page', () => {
  for (const words of ATTACK_PAIRS.flatMap((pair) => pair.guarantees))
    expect(
      guarantees.filter(({ guarantee }) => guarantee?.includes(words)),
      words,
    ).toHaveLength(1);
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

const [, table = ''] = /^\| -[^\n]*\n(.*?)\n\n/msu.exec(read('test/attacker-powers.md')) ?? [];
const namesIn = (cell = ''): readonly string[] => cell.match(/[\w/-]+/gu) ?? [];
const powers = table.split('\n').map((row) => {
  const [, who = '', power = '', ...cells] = row.split('|').map((cell) => cell.trim());
  const [faults, attacks, tests] = [namesIn(cells[0]), namesIn(cells[1]), namesIn(cells[2])];
  return { who, power, faults, attacks, tests };
});

test.each(powers)('$who: "$power" is exercised', ({ faults, attacks, tests }) => {
  const { catalogue } = SIM_SETTINGS_BY_PROTOCOL.tangaroa;
  const simulated = [
    ...Object.keys(SIM_FEATURES).filter((name) => SIM_FEATURES[name]?.protocol !== 'raft'),
    ...listAllAttacks(catalogue).map(({ name }) => name),
  ];
  for (const name of faults) expect(simulated).toContain(name);
  for (const name of attacks) expect(LAB_ATTACKS.map((attack) => attack.name)).toContain(name);
  for (const name of tests)
    expect(existsSync(path.join(REPO_ROOT, `test/${name}.test.ts`)), name).toBe(true);
  // An attack of the lab alone is not enough, because the lab is too slow to run after every change.
  expect(faults.length + tests.length).toBeGreaterThan(0);
});
