/**
 * Tests that all features of earlier releases are still there: exports, commands with their flags, exit codes, admin
 * routes, metrics, npm scripts, attacks and reports.
 *
 * Each release adds its new ones to `surface.json`, and nothing is ever removed there.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { REPORTS } from '../../bench/reports/index.ts';
import { selectAttacks } from '../../scripts/attack/catalogue.ts';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { fakeEnvironment } from '../cli/fake-world.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { scrape } from '../docs/scraped.ts';
import { AdminPortFixture, FakeMonitoredNode } from '../monitoring/port/admin-port-fixture.ts';

/** Lists are texts with spaces between their items. */
interface Surface {
  readonly scripts: string;
  readonly routes: string;
  readonly metrics: string;
  readonly exitCodes: Readonly<Record<string, number>>;
  readonly exports: Readonly<Record<'.' | './client', string>>;
  readonly attacks: string;
  readonly reports: string;
  /** Other names of commands. */
  readonly aliases: Readonly<Record<string, string>>;
  /** The flags of each command. */
  readonly commands: Readonly<Record<string, string>>;
}

const readJson = (file: string): unknown =>
  JSON.parse(readFileSync(path.join(REPO_ROOT, file), 'utf8'));
const released = readJson('test/fixtures/releases/surface.json') as Surface;
const missing = (list: string, present: readonly string[]): readonly string[] =>
  list.split(' ').filter((item) => item !== '' && !present.includes(item));

function commandsOf(command: Command, above = ''): readonly (readonly [string, Command])[] {
  return command.commands.flatMap((each) => {
    const name = `${above}${each.name()}`;
    return [[name, each] as const, ...commandsOf(each, `${name} `)];
  });
}

test('commands and their flags', async () => {
  const commands = new Map(commandsOf(await buildCliParser(fakeEnvironment({}).world, '0')));
  const gone = Object.entries(released.commands).flatMap(([name, flags]) => {
    const command = commands.get(name);
    if (command === undefined) return [name];
    const present = command.options.map(({ long }) => long ?? '');
    return [
      ...missing(flags, present).map((flag) => `${name} ${flag}`),
      ...missing(released.aliases[name] ?? '', command.aliases()),
    ];
  });
  expect(gone).toEqual([]);
});

test('exit codes keep their meaning', () => {
  expect(EXIT_CODES).toMatchObject(released.exitCodes);
});

test('exports for programs', async () => {
  const entries = {
    '.': await import('../../src/library/index.ts'),
    './client': await import('../../src/client/index.ts'),
  };
  for (const name of ['.', './client'] as const)
    expect(missing(released.exports[name], Object.keys(entries[name]))).toEqual([]);
});

test('routes of the admin port', async () => {
  await using stage = await new AdminPortFixture().start();
  for (const route of released.routes.split(' ')) {
    const { status } = await fetch(stage.url + route, { method: 'HEAD' });
    expect(`${route} ${status}`).toBe(`${route} 200`);
  }
});

test('metrics', async () => {
  const names = (await scrape(new FakeMonitoredNode())).match(/(?<=^# TYPE )\w+/gmu) ?? [];
  expect(missing(released.metrics, names)).toEqual([]);
});

test('npm scripts, attacks and reports', () => {
  const { scripts } = readJson('package.json') as { scripts: object };
  expect(missing(released.scripts, Object.keys(scripts))).toEqual([]);
  for (const name of released.attacks.split(' ')) expect(selectAttacks(name), name).toHaveLength(1);
  expect(
    missing(
      released.reports,
      REPORTS.map(({ name }) => name),
    ),
  ).toEqual([]);
});
