/** `--without`: the builds that lack a defence, and the manual's commands that use them. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { LAB_EXIT_CODES } from '../../scripts/attack/result.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { ATTACK_PAIRS } from '../../scripts/mutants/by-attacks.ts';
import { DEFENCE_NAMES, DEFENCES } from '../../scripts/mutants/defences.ts';
import { once } from '../support/wait.ts';
import { playInLab } from './lab-command.ts';

const PAGE = readFileSync(path.join(REPO_ROOT, 'docs/attacks.md'), 'utf8');
const sectionOf = (title: string): string => PAGE.split(`\n## ${title}\n`)[1]!.split('\n## ')[0]!;

const CLASSICS = [
  ...sectionOf('The three classic problems').matchAll(/^\$ npm run attack -- (.+)\n([^`]+)```/gmu),
].map(([, args, table]) => [args!, table!] as const);

test('the manual names each defence, with an attack that `npm run mutants` plays against the same build', () => {
  const rows = [
    ...sectionOf('What each defence is for').matchAll(
      /^\| `([a-z][a-z-]+)` .*?`([a-z-]+)` +\|[^|]+\|$/gmu,
    ),
  ];
  expect(rows.map(([, name]) => name)).toEqual(DEFENCE_NAMES);
  for (const [at, name] of DEFENCE_NAMES.entries()) {
    const pairs = ATTACK_PAIRS.filter(({ mutant }) => mutant === DEFENCES[name].mutant);
    expect(pairs.map(({ attack }) => attack)).toContain(rows[at]![2]);
  }
  expect(CLASSICS).toHaveLength(3);
});

test("the README's attack is one of those that the tests below play", () => {
  const readme = readFileSync(path.join(REPO_ROOT, 'README.md'), 'utf8');
  expect(CLASSICS.filter(([args, table]) => readme.includes(`${args}\n${table}`))).toHaveLength(1);
});

test.for(CLASSICS)(
  "the manual's attack %s ends with its table",
  { tags: 'long' },
  async ([args, table]) => {
    const { status, output, left } = await playInLab(args.split(' '));
    expect(output.replaceAll(/ +\n/gu, '\n')).toContain(table);
    expect([status, left]).toEqual([0, []]);
  },
);

test("a user's script reaches the clients of a weakened build", { tags: 'long' }, async () => {
  const script = path.join(REPO_ROOT, 'examples/attacks/stale-get.js');
  const { output } = await playInLab([script, '--without', 'reply-quorum']);
  expect(output).toMatch(/^stale-get +held +fell *$/mu);
});

test(
  'after a signal, the lab removes the weakened build and its cluster',
  { tags: 'long' },
  async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-lab-'));
    const args = ['nobody', '--seconds', '1', '--without', 'signatures'];
    const child = spawn(process.execPath, [path.join(REPO_ROOT, 'scripts/attack.mjs'), ...args], {
      env: { ...process.env, TMPDIR: directory },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    onTestFinished(() => {
      child.kill();
      rmSync(directory, { recursive: true, force: true });
    });
    let progress = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (progress += text));
    await expect.poll(() => progress, { timeout: 200_000 }).toContain('without signatures');
    await expect.poll(() => readdirSync(directory).join()).toMatch(/attack-.*without-signatures/u);
    const exited = once(child, 'close');
    child.kill('SIGTERM');
    expect(await exited).toEqual([LAB_EXIT_CODES.stopped, null]);
    expect(readdirSync(directory)).toEqual([]);
  },
);
