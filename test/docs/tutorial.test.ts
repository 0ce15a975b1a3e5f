/**
 * Tests that the tutorial and the upgrade install the chosen commit, and that the units of systemd and the upgrade assume
 * the layout that the tutorial makes.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Folder } from '../examples/folder.ts';
import { skipWithout } from '../support/capabilities.ts';
import { BLOCKS } from './blocks.ts';

const read = (file: string): string => readFileSync(path.join(REPO_ROOT, file), 'utf8');
const tutorial = read('docs/tutorial.md');
const captured = (text: string, pattern: RegExp): string =>
  pattern.exec(text)?.[1] ?? expect.unreachable(`nothing matches ${pattern}`);

const link = captured(tutorial, /^ +ln --symbolic "\S+-\$COMMIT" (\S+)/mu);
const program = captured(tutorial, /^ +ln --symbolic (\S+) \S+\/bin\/tangaroa$/mu);

test('the unit runs the installed program, with the directory, user and flags of the tutorial', () => {
  const unit = read(captured(tutorial, new RegExp(`^cp ${link}/(\\S+)`, 'mu')));
  const directory = captured(tutorial, /scp .* root@\S+:(\S+)/u);
  expect(unit.split('\n')).toEqual(
    expect.arrayContaining([
      `ExecStart=${captured(tutorial, /`(\S+\/node)`/u)} ${program} start ${directory}`,
      `StateDirectory=${path.relative('/var/lib', directory)}`,
      `User=${captured(tutorial, /^useradd --system (\S+)/mu)}`,
      `EnvironmentFile=-${captured(tutorial, /^echo .* > (\S+)/mu)}`,
    ]),
  );
  expect(read('examples/deploy/tangaroa-gateway.service')).toContain(` ${program} gateway `);
});

test('an upgrade moves the link to the program, and probes the admin port', () => {
  const upgrade = read('docs/upgrading.md');
  expect(path.relative(link, program)).toBe('dist/cli/main.js');
  expect(captured(upgrade, /^ +ln .* (\S+) &&$/mu)).toBe(link);
  expect(upgrade).toContain(`:${captured(tutorial, /TANGAROA_ADMIN=(\d+)/u)}/readyz`);
});

/** Runs a page's commands for installing, below `root`. Only `git` and `ln` are real. Returns the calls of the others. */
function install(page: string, root: string, commit: string): string {
  const block = BLOCKS.find(
    ({ place, text }) => place.startsWith(page) && text.includes('git clone'),
  );
  const script = (block?.text ?? '').replaceAll(/\/opt\/|\/usr\/local\/bin\//gu, `${root}$&`);
  const fakes = ['apt-get', 'npm', 'systemctl', 'curl'].map(
    (name) => `${name}() { echo ${name} "$@"; }`,
  );
  const env = { ...process.env, REPOSITORY: path.join(root, 'origin'), COMMIT: commit };
  return spawnSync('bash', ['-c', [...fakes, script].join('\n')], { env, encoding: 'utf8' }).stdout;
}

test('the tutorial and the upgrade install the chosen commit, without tags', ({ skip }) => {
  for (const needed of ['bash', 'GNU ln', 'a Git clone'] as const) skipWithout(skip, needed);
  using folder = new Folder();
  for (const name of ['origin', 'opt', 'usr/local/bin'])
    mkdirSync(folder.of(name), { recursive: true });
  const settings = [
    'user.name=test',
    'user.email=test@example.org',
    'commit.gpgSign=false',
  ].flatMap((each) => ['-c', each]);
  const git = (...args: string[]): string =>
    execFileSync('git', [...settings, ...args], {
      cwd: folder.of('origin'),
      encoding: 'utf8',
    }).trim();
  git('init', '--quiet');
  const [first = '', second = ''] = ['first', 'second', 'newest'].map((release) => {
    folder.write('origin/release', release);
    git('add', 'release');
    git('commit', '--message', release);
    return git('rev-parse', 'HEAD');
  });
  const installed = (): string => readFileSync(folder.of(`${link}/release`), 'utf8');

  const calls = install('docs/tutorial.md', folder.path, first);
  expect(calls).toContain(`npm ci --prefix ${readlinkSync(folder.of(link))}`);
  expect(installed()).toBe('first');
  for (const wrong of ['', 'f'.repeat(40)]) {
    expect(install('docs/upgrading.md', folder.path, wrong)).toBe('');
    expect(installed()).toBe('first');
  }
  expect(install('docs/upgrading.md', folder.path, second)).toContain('systemctl restart');
  expect(installed()).toBe('second');
});
