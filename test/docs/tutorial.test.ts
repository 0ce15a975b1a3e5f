/** Tests that the units of systemd and the upgrade assume the layout that the tutorial makes. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

const read = (file: string): string => readFileSync(path.join(REPO_ROOT, file), 'utf8');
const tutorial = read('docs/tutorial.md');
const captured = (text: string, pattern: RegExp): string =>
  pattern.exec(text)?.[1] ?? expect.unreachable(`nothing matches ${pattern}`);

const link = captured(tutorial, /^ln --symbolic \/opt\/\S+-[\d.]+ (\S+)$/mu);
const program = captured(tutorial, /^ln --symbolic (\S+) \S+\/bin\/tangaroa$/mu);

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
  expect(captured(upgrade, /^ln .* (\S+)$/mu)).toBe(link);
  expect(upgrade).toContain(`:${captured(tutorial, /TANGAROA_ADMIN=(\d+)/u)}/readyz`);
});
