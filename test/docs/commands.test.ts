/** Tests that all commands on the pages exist, with their flags. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildCliParser } from '../../src/cli/program.ts';
import { fakeEnvironment } from '../cli/fake-world.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

const pages = readdirSync(path.join(REPO_ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.md'))
  .map((file) => `docs/${file}`)
  .concat('README.md', 'examples/deploy/README.md');

const read = (page: string): string => readFileSync(path.join(REPO_ROOT, page), 'utf8');

const program = await buildCliParser(fakeEnvironment({}).world, '0');

/** The errors in a command line, up to its flags or the end of the code. */
function mistakes(line: string): readonly string[] {
  let command: Command = program;
  const words = line.split(/\s+/u);
  const subcommand = () =>
    command.commands.find((each) => [each.name(), ...each.aliases()].includes(words[0] ?? ''));
  for (let next = subcommand(); next !== undefined; next = subcommand()) {
    command = next;
    words.shift();
  }
  if (command.commands.length > 0 && /^[a-z]/u.test(words[0] ?? '')) return [`no command: ${line}`];
  if (command === program) return [];
  const known = [
    '--help',
    ...[command, program].flatMap((each) => each.options.map((o) => o.long)),
  ];
  const named = words.map((word) => /^--[a-z-]+/u.exec(word)?.[0]);
  return named
    .filter((flag) => flag !== undefined && !known.includes(flag))
    .map((flag) => `${command.name()} ${flag}`);
}

/** The command lines of a page. Prose often leaves out the program, as in `change set --capacity 10MiB`. */
function commandsIn(page: string): readonly string[] {
  const text = page.replaceAll('\\\n', ' ');
  const whole = [...text.matchAll(/(?<!#.*|[\w"/]|--owner )tangaroa ([^\n`|;&#]+)/gu)];
  const prose = text.replaceAll(/^ *```.*?^ *```$/gmsu, '');
  const inline = [...prose.matchAll(/`([^`]+)`/gu)].filter(([, code = '']) =>
    program.commands.some((each) => code.split(/\s/u)[0] === each.name()),
  );
  return [...whole, ...inline].map(([, line = '']) => line);
}

test.each(pages)('commands of %s', (page) => {
  expect(commandsIn(read(page)).flatMap(mistakes)).toEqual([]);
});

test('a wrong name or flag is found in prose, too', () => {
  const page = 'Run `member evict n1`, then `change set\n--size 1` or `change set --capacity 1`.';
  expect(commandsIn(page).flatMap(mistakes)).toEqual(['no command: member evict n1', 'set --size']);
});

/** Outside a clone or a project with the package, npx would fetch `tangaroa` from the public registry. */
test('no command for a machine of a cluster uses npx', () => {
  const lines = pages.flatMap((page) => read(page).split('\n'));
  const remote = lines.filter((line) =>
    /tangaroa .*(?:\/var\/lib|10\.0\.|# (?:there|each|on ))/u.test(line),
  );
  expect(remote.length).toBeGreaterThan(20);
  expect(remote.filter((line) => line.includes('npx'))).toEqual([]);
});
