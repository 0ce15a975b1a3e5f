/** Tests that the list of mutants fits the source and the pages of the protocol, and that the runner can fail. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { listAllAttacks } from '../../scripts/adversary/random-plans.ts';
import { SIM_FEATURES } from '../../scripts/sim/simulator/features.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from '../../scripts/sim/simulator/protocol-profiles.ts';
import { RULES } from '../docs/rules.ts';
import { ATTACK_PAIRS } from '../../scripts/mutants/by-attacks.ts';
import { MUTANTS } from '../../scripts/mutants/catalogue.ts';
import { mutate, readScenarios, readSources, type Mutant } from '../../scripts/mutants/mutant.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const sources = readSources(join(root, 'src'));
const ALL = [...new Set([...MUTANTS, ...ATTACK_PAIRS.map(({ mutant }) => mutant)])];
const names = ALL.map(({ name }) => name);

test.for(ALL)('$name applies to the source', (mutant) => {
  for (const [file, text] of mutate(mutant, sources)) expect(text).not.toBe(sources.get(file));
});

test('a mutant finds its text in any file, and with any line breaks', () => {
  const edits = [['f(a, [b, c], { d: 1 });', 'g();']] as const;
  const mutant = { name: 'moved', rule: '', why: '', edits };
  const text = 'x();\nf(\n  a,\n  [b, c],\n  {\n    d: 1,\n  },\n);\ny();\n';
  const moved = new Map([
    ['other.ts', 'f(a, [b], { d: 1 });'],
    ['new/place.ts', text],
  ]);
  expect([...mutate(mutant, moved)]).toEqual([['new/place.ts', 'x();\ng();\ny();\n']]);
  const twice = new Map([...moved, ['copy.ts', text]]);
  expect(() => mutate(mutant, twice)).toThrow('once, but is in src/new/place.ts, src/copy.ts');
});

/** Plain Raft's rules are sections of the paper, which its source cites. The pages define the others. */
test('every mutant has a unique name, and breaks a rule of the protocol', () => {
  expect(new Set(names).size).toBe(names.length);
  const page = readFileSync(join(root, 'docs/specification/protocol.md'), 'utf8');
  const core = readdirSync(join(root, 'src/consensus/raft'));
  const cited = core.map((file) => sources.get(`consensus/raft/${file}`)).join('\n');
  for (const { name, rule } of ALL)
    for (const one of rule.split(', ')) {
      const section = /^Raft (?<section>.+)$/u.exec(one)?.groups?.['section'];
      const isDefined = one.startsWith('section ')
        ? page.includes(`\n## ${one.slice(8)}. `)
        : RULES.includes(one);
      const stands = section === undefined ? isDefined : cited.includes(section);
      expect(stands, `${name}: ${one}`).toBe(true);
    }
});

test('the fixed features of every mutant exist', () => {
  for (const { fixed } of MUTANTS) {
    const { catalogue: arsenal } = SIM_SETTINGS_BY_PROTOCOL[fixed?.protocol ?? 'tangaroa'];
    const attacks = listAllAttacks(arsenal).map(({ name }) => name);
    for (const name of fixed?.attacks ?? []) expect(attacks).toContain(name);
    for (const name of fixed?.without ?? [])
      expect([...attacks, ...Object.keys(SIM_FEATURES)]).toContain(name);
  }
});

test('every mutant that a scenario names exists, and one without seeds or a test has a scenario', () => {
  const broken = readScenarios(root).flatMap(({ breaks }) => breaks);
  expect(names).toEqual(expect.arrayContaining(broken));
  for (const { name, seeds, open, test: file } of MUTANTS)
    expect(broken.includes(name), name).toBe(
      [seeds, open, file].every((each) => each === undefined),
    );
});

test(
  'the runner distinguishes detected mutants, surviving ones, and those that cannot run',
  { tags: 'long' },
  () => {
    const find = 'return Math.floor((voters + faults(voters)) / 2) + 1;';
    const mutants = Object.entries({
      same: `${find} // the same`,
      none: 'return voters + faults(voters) + 1;',
      wrong: 'return votes + 1;',
    }).map(([name, replace]): Mutant => {
      const edits = [[find, replace]] as const;
      // With the feature `programs`, the client library would time out first.
      const fixed = { without: ['programs'] };
      return { name, rule: 'section 1', why: 'nothing', edits, seeds: 1, fixed };
    });
    const file = join(tmpdir(), `tangaroa-mutants-${process.pid}.json`);
    const args = [join(root, 'scripts/mutants.mjs'), '--file', file];
    const run = (all: readonly Mutant[]) => {
      writeFileSync(file, JSON.stringify(all));
      return spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 300_000 });
    };
    try {
      const { status, stdout } = run(mutants);
      expect(stdout).toMatch(/^same .* SURVIVED 1 seeds$/mu);
      expect(stdout).toMatch(/^none .* 1 {2}liveness$/mu);
      expect(stdout).toMatch(/^wrong .* BROKE .*votes is not defined/mu);
      expect(stdout).toMatch(/^1 killed, 1 survived, 1 broke$/mu);
      expect(status).toBe(1);
      const stale: Mutant = { ...mutants[0]!, edits: [['return voters / 17;', '']] };
      expect(run([stale]).stderr).toContain(
        'no longer applies: this text must occur exactly once, but is in no file',
      );
    } finally {
      rmSync(file, { force: true });
    }
  },
);

test('the runner can tell whether a test detects a mutant', { tags: 'long' }, () => {
  const detected = MUTANTS.find(({ name }) => name === 'plain-link-vouches')!;
  const [find] = detected.edits[0]!;
  const mutants: readonly Mutant[] = [
    detected,
    { ...detected, name: 'same', edits: [[find, `${find} /* the same */`]] },
    { ...detected, name: 'wrong', edits: [[find, 'boundKey: (']] },
  ];
  const file = join(tmpdir(), `tangaroa-test-mutants-${process.pid}.json`);
  writeFileSync(file, JSON.stringify(mutants));
  const args = [join(root, 'scripts/mutants.mjs'), '--file', file];
  const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 280_000 });
  rmSync(file);
  expect(stdout).toMatch(/^1 killed, 1 survived, 1 broke$/mu);
});

test('an interrupted runner leaves nothing behind', { tags: 'long' }, async () => {
  const dist = join(root, 'dist');
  const before = readdirSync(dist);
  const left = () =>
    readdirSync(dist).filter((name) => name.startsWith('mutants-') && !before.includes(name));
  const args = [join(root, 'scripts/mutants.mjs'), '--only', 'quorum-f-plus-1'];
  const child = spawn(process.execPath, args, { stdio: 'ignore' });
  const ended = once(child, 'exit');
  await vi.waitFor(() => expect(left()).toHaveLength(1), 300_000);
  child.kill('SIGINT');
  await ended;
  expect(left()).toEqual([]);
});
