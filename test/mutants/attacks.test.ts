/** Tests the table that pairs attacks with mutants, and how its runner judges a round. `npm run check` plays the pairs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { attackNamed } from '../../scripts/attack/catalogue.ts';
import type { AttackVerdict } from '../../scripts/attack/result.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { argumentsOf, ATTACK_PAIRS } from '../../scripts/mutants/by-attacks.ts';
import { judgePairRound, withMutantCommand } from '../../scripts/mutants/run-attacks.ts';
import { makeAttackResult } from '../attack/reports.ts';
import { LEADER_ATTACK } from '../attack/rounds.ts';

test('every pair has an attack of the lab', () => {
  for (const { attack } of ATTACK_PAIRS) expect(attackNamed(attack).name).toBe(attack);
});

test('the quick pairs are the attacks that the README links, each in its file, and some over TLS', () => {
  const read = (file: string): string => readFileSync(join(REPO_ROOT, file), 'utf8');
  const links = [...read('README.md').matchAll(/^\[`([a-z-]+)`\]: (scripts\/attack\/.+)$/gmu)];
  const quick = ATTACK_PAIRS.filter(({ isQuick }) => isQuick).map(argumentsOf);
  const overTls = [
    'other-member --encrypted',
    'tls-flood --seconds 6 --rounds 3',
    'member-tls-flood --seconds 6 --rounds 3',
  ];
  expect([...links.map(([, name]) => name!), ...overTls].sort()).toEqual(quick.sort());
  for (const [, name, file] of links) expect(read(file!)).toContain(`name: '${name}'`);
});

const [HARM, CRASH] = ['a write is lost', 'node2 stopped'];
const DOUBTED = `not judged: ${HARM}, but the machine was overloaded`;

test.for<[isMutant: boolean, AttackVerdict, reasons: string[], shown: string, isExpected: boolean]>(
  [
    [true, 'broken', [CRASH, HARM], 'broken', true],
    [true, 'broken', [CRASH], 'broken', false],
    [true, 'broken', [CRASH, DOUBTED], 'not judged', false],
    [true, 'failed', [DOUBTED], 'not judged', false],
    [true, 'held', [], 'held', false],
    [true, 'fell', [HARM], 'fell', false],
    [false, 'held', [], 'held', true],
    [false, 'broken', [HARM], 'broken', false],
    [false, 'failed', [DOUBTED], 'not judged', false],
    [false, 'failed', ['the attack did not take place'], 'failed', false],
  ],
)('against a mutant: %s; %s by %j', ([isMutant, verdict, reasons, shown, isExpected]) => {
  const result = { ...makeAttackResult(LEADER_ATTACK, []), verdict, reasons };
  const judged = judgePairRound({ harm: /is lost/u }, isMutant, result);
  expect(judged).toMatchObject({ verdict: shown, isExpected });
});

test("the report of a mutant's round names no command that runs the real build", () => {
  const reportWith = (command: string): string =>
    `censor: broken\n  again: ${command}\n\n1 broken\nagain: ${command}\n`;
  expect(
    withMutantCommand(reportWith('npm run attack -- censor --seed 1'), { attack: 'censor' }),
  ).toBe(reportWith('npm run mutants -- --attacks --only censor --mutants-only --trace'));
});
