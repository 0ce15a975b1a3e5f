/** Environment variables that were set for another command. */
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { envVariableName } from '../../src/cli/environment.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { fullCommandName, strayVariableWarnings } from '../../src/cli/stray-variables.ts';
import { fakeEnvironment, run } from './fake-world.ts';

/** The commands that warn of each flag's variable. */
const WARNED: Readonly<Record<string, string>> = {
  address: 'init, restore',
  'dead-after': 'change set',
  encrypted: 'change set',
  from: 'scan, export',
  limit: 'init, change set, restore',
  nodes: 'restore',
  prefix: 'export',
  to: 'scan, export',
  unencrypted: 'init, member add, member replace, member move, restore',
};

/** Why a flag's variable needs no warning. */
const HARMLESS: Readonly<Record<string, string>> = {
  client: 'init and restore refuse the name without a role that join takes',
  cluster: 'it is meant to be shared',
  key: 'it is meant to be shared',
  timeout: 'it is meant to be shared',
  plain: 'nodes and commands need it at the same time, while a cluster changes to TLS',
  'dry-run': 'it always prevents the change',
  etcd: 'a second listener on the port fails',
  file: 'put refuses it beside a value, and evidence show only reads',
  host: 'it always names the host of nodes',
  port: 'it always names the port of the first node',
  tls: 'it always makes certificates',
  'machine-version': 'change set refuses the variable',
  name: 'it only names something new',
  output: 'it only names a new file',
  wait: 'it only changes how long a command waits',
};

async function allCommands(): Promise<readonly Command[]> {
  const leavesOf = (command: Command): readonly Command[] =>
    command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf);
  return leavesOf(await buildCliParser(fakeEnvironment({}).world, '0'));
}

test('each flag that commands describe differently is listed as warned or harmless', async () => {
  const uses = (await allCommands()).flatMap((command) =>
    command.options.map((option) => {
      command.setOptionValueWithSource(option.attributeName(), '5', 'env');
      const warnings = strayVariableWarnings(command, { [envVariableName(option)]: '5' });
      command.setOptionValueWithSource(option.attributeName(), undefined, 'default');
      const warns = warnings.length > 0 ? [fullCommandName(command)] : [];
      return { flag: option.name(), description: option.description, warns };
    }),
  );
  const found: Record<string, string> = {};
  for (const { flag, description } of uses) {
    const same = uses.filter((use) => use.flag === flag);
    if (same.some((use) => use.description !== description))
      found[flag] = same.flatMap(({ warns }) => warns).join(', ');
  }
  const silent = Object.fromEntries(Object.keys(HARMLESS).map((flag) => [flag, '']));
  expect(found).toEqual({ ...WARNED, ...silent });
});

test('only servers and commands that read ignore TANGAROA_DRY_RUN in silence', async () => {
  const silent = (await allCommands()).filter(
    (command) =>
      !command.options.some(({ long }) => long === '--dry-run') &&
      strayVariableWarnings(command, { TANGAROA_DRY_RUN: '1' }).length === 0,
  );
  expect(silent.map(fullCommandName).join(', ')).toBe(
    'start, gateway, doctor, status, why, explain, member list, client list, change show, ' +
      'evidence list, evidence show, evidence verify, evidence export, evidence watch, ' +
      'receipt verify, get, scan, export, watch, audit, keys show, keys check, completion',
  );
});

/** Runs `NAME=VALUE command` without a cluster. */
async function errorOutputOf(line: string): Promise<string> {
  const [assignment = '', ...args] = line.split(' ');
  const [name = '', value] = assignment.split('=');
  return (await run(args, { env: { [`TANGAROA_${name}`]: value } })).err;
}

test.each([
  ['ENCRYPTED=no change set --dead-after=5m', /warning: .*TANGAROA_ENCRYPTED is .no.*encryption/u],
  ['LIMIT=500 change set --dead-after=5m', /warning: .*TANGAROA_LIMIT.*writes fail/u],
  ['ADMINISTRATORS=1 change set --dead-after=5m', /warning: .*TANGAROA_ADMINISTRATORS/u],
  ['TO=new export', /warning: .*TANGAROA_TO.*leaves out/u],
  ['DRY_RUN=1 rm key', /warning: delete has no dry run.*TANGAROA_DRY_RUN/u],
  ['DRY_RUN=1 put key value --json', /^\{.*"warnings":.*TANGAROA_DRY_RUN.*\}\n$/u],
])('%s warns', async (line, warning) => {
  expect(await errorOutputOf(line)).toMatch(warning);
});

test.each([
  'TO=new export --to=z',
  'LIMIT=500 scan',
  'LIMIT=8GiB restore none',
  'CLIENT=app:reader restore none',
  'DRY_RUN=0 delete key',
  'DRY_RUN=1 client remove reader',
])('%s does not warn', async (line) => {
  expect(await errorOutputOf(line)).not.toContain('warning');
});
