/** @module-tag long */
import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import type { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { fakeEnvironment, run } from './fake-world.ts';

let cwd = '';
beforeAll(() => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-cli-'));
});
afterAll(() => rmSync(cwd, { recursive: true }));

const { world } = fakeEnvironment({});

const program = await buildCliParser(world, '0');

function allCommands(command: Command = program): Command[] {
  return [command, ...command.commands.flatMap(allCommands)];
}

describe('the program', () => {
  test('every exit code has its own number', () => {
    const codes = Object.values(EXIT_CODES);
    expect(new Set(codes).size).toBe(codes.length);
  });

  test('if the first argument names a command, only that one is loaded, and otherwise all are', async () => {
    const names = program.commands.map((command) => command.name());
    for (const name of names) {
      const { commands } = await buildCliParser(world, '0', name);
      expect(commands.map((command) => command.name())).toContain(name);
      if (name === 'completion') expect(commands).toHaveLength(names.length);
      else expect(commands.length).toBeLessThanOrEqual(4);
    }
    expect((await buildCliParser(world, '0', '--help')).commands).toHaveLength(names.length);
  });

  test.each([
    ['set', 'put'],
    ['del', 'delete'],
    ['rm', 'delete'],
    ['incr', 'increment'],
    ['ls', 'scan'],
    ['list', 'scan'],
  ])('%s is an alias of %s', async (alias, name) => {
    const helpOf = async (word: string): Promise<string> => (await run([word, '--help'])).out;
    expect(await helpOf(alias)).toBe(await helpOf(name));
    // An alias loads no more commands than the full name.
    expect((await buildCliParser(world, '0', alias)).commands.length).toBeLessThanOrEqual(4);
  });

  test('every command shows examples, and every line of help fits 100 columns', async () => {
    const leaves = allCommands().filter((command) => command.commands.length === 0);
    expect(leaves.length).toBeGreaterThan(12);
    for (const command of leaves) {
      const group = command.parent?.parent === null ? [] : [command.parent?.name() ?? ''];
      const names = [...group, command.name()];
      const { out, code } = await run([...names, '--help']);
      expect(code).toBe(0);
      if (!['cert', 'keys'].includes(names[0] ?? '')) expect(out).toContain('Examples:');
      expect(out.split('\n').filter((line) => line.length > 100)).toEqual([]);
    }
    for (const group of ['cert', 'keys', 'evidence'])
      expect((await run([group, '--help'])).out).toContain('Examples:');
  });

  test('the error for a node that the cluster does not have comes at once', async () => {
    const directory = path.join(cwd, 'of-four');
    expect((await run(['init', directory])).code).toBe(0);
    for (const words of [['get', 'a'], ['scan'], ['export']]) {
      const { code, err } = await run([...words, '--cluster', directory, '--node', 'node9']);
      expect(code).toBe(EXIT_CODES.usage);
      expect(err).toContain('--node node9 is unknown: the nodes are node1, node2, node3, node4');
    }
  });

  test.each([
    [['attack', 'all', '--help'], "run 'npm run attack' in a clone of the repository"],
    [['pt'], "unknown command 'pt' (Did you mean put?)"],
    [['put'], "missing required argument 'key'"],
    [['put', 'a', 'b', 'c'], 'too many arguments'],
    [['put', 'a', 'b', '--jsn'], "unknown option '--jsn' (Did you mean --json?)"],
    [['--cluster', 'c', 'get', 'a'], "unknown option '--cluster'; flags follow the command"],
    [['put', 'a'], 'put needs one value'],
    [['put', 'a', 'b', '--file', 'c'], 'put needs one value'],
    [['put', '', 'b'], 'the key is empty'],
    [['start', ''], 'the argument dir is empty: is a variable unset?'],
    [['init', ''], 'the argument dir is empty'],
    [['restore', 'b', '', '--to', 'd'], 'the argument source is empty'],
    [['get', 'a', '--cluster', ''], '--cluster is empty'],
    [['put', 'caf\ufffd', 'b'], "the key 'caf\ufffd' is not UTF-8; set the terminal to UTF-8"],
    [['put', 'a', 'caf\ufffd'], 'is not UTF-8'],
    [['put', 'a', 'b', '--hex', '--base64'], 'cannot be used with'],
    [['put', 'a', 'zz', '--hex'], "the value 'zz' is not hexadecimal"],
    [['put', 'a', '1.5', '--counter'], "the counter '1.5' is not a whole number between"],
    [['put', 'a', '9223372036854775808', '--counter'], 'is not a whole number between'],
    [['get', 'a', '--timeout', 'soon'], 'A duration is a number and a unit'],
    [['get', 'a', '--key-as', 'octal'], 'Allowed choices are text, hex, base64'],
    [['increment', 'a', 'x'], 'whole number'],
    [['scan', '--prefix', 'a', '--from', 'b'], '--prefix cannot be used with'],
    [['scan', ''], 'the argument prefix is empty'],
    [['scan', 'a', '--prefix', 'a'], 'cannot be used with --prefix'],
    [['scan', 'a', '--from', 'b'], 'cannot be used with --from'],
    [['scan', 'a', '--to', 'b'], 'cannot be used with --to'],
    [['delete'], 'needs either a key or --prefix'],
    [['delete', 'a', '--prefix', 'a'], 'needs either a key or --prefix'],
    [['delete', '--prefix', ''], '--prefix is empty'],
    [['delete', '--prefix', 'a', '--receipt', 'r.json'], 'cannot be used with'],
    [['scan', '--limit', '0'], 'whole number between 1 and'],
    [['scan', '--cursor', 'xyz'], 'is not a cursor from a scan'],
    [['dev', '--once'], '--once needs --import FILE'],
    [['init', 'd', '--nodes', '65'], 'between 1 and 64'],
    [['init', 'd', '--address', '10.0.0.1'], 'is not an address'],
    [['init', 'd', '--address', 'h:0'], 'port 0 is not allowed here'],
    [['init', 'd', '--address', 'a=localhost:1,b=127.1:1'], 'a and b have the same address'],
    [['init', 'd', '--address', 'a=h:1', '--address', 'a=h:2'], "two nodes are named 'a'"],
    [['init', 'd', '--host', 'h:1'], 'a port does not belong in it'],
    [['init', 'd', '--address', 'clients=h:1'], 'is not a valid name for a node'],
    [['init', 'd', '--client', 'bob:owner'], 'is not reader, writer or admin'],
    [['init', 'd', '--nodes', '3', '--address', 'h:1'], 'omit --nodes'],
    [['init', 'd', '--protocol', 'paxos'], 'Allowed choices are tangaroa, raft'],
    [['dev', '--protocol', 'Raft'], 'Allowed choices are tangaroa, raft'],
    [['init', 'd', '--client', 'a:writer', '--client', 'a:writer'], "two clients named 'a'"],
  ])('%j is a usage error in one line, exit code 2', async (args, text) => {
    const { code, out, err } = await run(args, { cwd });
    expect(err).toContain(text);
    expect(err).toMatch(/^tangaroa: [^\n]*\n$/u);
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  test('errors as JSON', async () => {
    const { code, err } = await run(['get', 'a', '--json', '--cluster', 'none'], { cwd });
    expect(JSON.parse(err)).toEqual({
      error: {
        code: 'no-cluster',
        message: 'there is no cluster: none/genesis.json does not exist',
        hint: expect.stringMatching(
          /^start one with tangaroa dev, .* tangaroa join \S+ --from .*--cluster$/u,
        ) as string,
        retryable: false,
        exitCode: code,
      },
    });
    expect(code).toBe(EXIT_CODES.environment);
  });

  test('flags can come from the environment, the command line wins, and 0 means no', async () => {
    const env = { TANGAROA_CLUSTER: 'from-env', TANGAROA_JSON: '0' };
    const fromEnv = await run(['get', 'a'], { cwd, env });
    expect(fromEnv.err).toContain('from-env/genesis.json');
    expect(fromEnv.err).toMatch(/^tangaroa: /u);
    const fromLine = await run(['get', 'a', '--cluster', 'from-line'], { cwd, env });
    expect(fromLine.err).toContain('from-line/genesis.json');
    const saved = { TANGAROA_CLUSTER: ' none\r', TANGAROA_TIMEOUT: '1s\r' };
    expect((await run(['get', 'a'], { cwd, env: saved })).err).toContain(' none/genesis.json does');
    const bad = await run(['get', 'a'], { cwd, env: { TANGAROA_TIMEOUT: 'soon' } });
    expect(bad).toMatchObject({ code: 2 });
    expect(bad.err).toContain("environment variable TANGAROA_TIMEOUT is 'soon'");
  });

  test('an invalid genesis document counts as damaged, and the error names the field', async () => {
    writeFileSync(path.join(cwd, 'bad.json'), '{"protocol":"tangaroa"}');
    const { code, err } = await run(['get', 'a', '--cluster', 'bad.json'], { cwd });
    expect(code).toBe(EXIT_CODES.damaged);
    expect(err).toContain(
      'bad.json is not a genesis document: document.name must be 1 to 32 letters',
    );
  });
});

test('a transaction may begin with a byte order mark, so only the cluster is missing here', async () => {
  const { err } = await run(['txn', '--cluster', 'none'], { cwd, stdin: '\ufeff{"then":[]}' });
  expect(err).toContain('there is no cluster');
});

describe('init', () => {
  test('makes the genesis document, data directories and client keys, once', async () => {
    const made = await run(
      ['init', 'c1', '--address', 'a=h1:7000', '--address', 'b=h2:7000', '--client', 'app:writer'],
      { cwd },
    );
    expect(made.err).toContain('made a cluster of 2 nodes in c1');
    expect(made.err).toContain('tangaroa start c1/a    # on h1:7000');
    expect(made.out).toMatch(/^[0-9a-f]{64}\n$/u);
    expect(made.err).toContain(`\ncluster id ${made.out.slice(0, 8)}`);
    expect(made.code).toBe(0);
    expect(statSync(path.join(cwd, 'c1/clients/app.key')).mode & 0o777).toBe(0o600);
    const again = await run(['init', 'c1'], { cwd });
    expect(again).toMatchObject({ code: EXIT_CODES.environment, out: '' });
    expect(again.err).toContain('c1 already holds a cluster; nothing is overwritten');
    const checked = await run(['keys', 'check', 'c1/clients/app.key', '--cluster', 'c1'], { cwd });
    expect(checked.out).toContain('listed:     client app, writer');
    const other = await run(['keys', 'generate', 'x.key', '--name', 'x', '--json'], { cwd });
    expect(JSON.parse(other.out)).toMatchObject({ file: 'x.key', kind: 'client', name: 'x' });
    const unlisted = await run(['keys', 'check', 'x.key', '--cluster', 'c1'], { cwd });
    expect(unlisted.code).toBe(EXIT_CODES.damaged);
    expect((await run(['keys', 'generate', 'x.key'], { cwd })).err).toContain('exists already');
  });

  test('for a Raft cluster, init says that a majority is a quorum, and what the cluster does not tolerate', async () => {
    const note = 'the protocol is plain Raft: crash faults only, one lying node breaks it\n';
    const args = ['--address', 'h1:1', '--address', 'h2:1', '--address', 'h3:1'];
    const raft = await run(['init', 'r3', '--protocol', 'raft', ...args], { cwd });
    expect(raft.err).toContain(`made a cluster of 3 nodes in r3: 2 of them are a quorum\n${note}`);
    const five = await run(['init', 'r5', '--nodes', '5', '--json', '--protocol=raft'], { cwd });
    expect(JSON.parse(five.out)).toMatchObject({ protocol: 'raft' });
    const genesis = readFileSync(path.join(cwd, 'r5/genesis.json'), 'utf8');
    expect(JSON.parse(genesis)).toMatchObject({ protocol: 'raft' });
    const checked = await run(['keys', 'check', 'r5/node5/node.key', '--cluster', 'r5'], { cwd });
    expect(checked.out).toContain('listed:     node node5 at 127.0.0.1:7105');
    const usual = await run(['init', 't5', '--nodes', '5', '--json'], { cwd });
    expect(JSON.parse(usual.out)).toMatchObject({ protocol: 'tangaroa' });
    const told = await run(['init', 'told', '--nodes', '5'], { cwd });
    expect(told.err).toContain('4 of them are a quorum');
    expect(told.err).not.toContain(note);
    expect((await run(['init', 'one', '--nodes', '1'], { cwd })).err).toContain('1 node in one\n');
  });

  test('dev refuses data of another protocol', async () => {
    await run(['init', 'kept', '--nodes', '1'], { cwd });
    const { code, err } = await run(['dev', '--dir', 'kept', '--protocol', 'raft'], { cwd });
    expect(code).toBe(EXIT_CODES.usage);
    expect(err).toContain('--protocol raft, but the cluster in kept runs tangaroa');
  });

  test('an invalid address to listen on is a usage error', async () => {
    await run(['init', 'c3', '--nodes', '1'], { cwd });
    const node = path.join(cwd, 'c3/node1');
    const ran = await run(['start', node, '--listen', 'here', '--log-level', 'silent']);
    expect(ran).toMatchObject({ code: EXIT_CODES.usage, out: '' });
    expect(ran.err).toContain("'here' is not an address: it must be host:port");
  });

  test('makes the requested number of writers', async () => {
    const names = ['w1', 'w2', 'w3', 'w4', 'w5', 'w6'];
    const clients = names.flatMap((name) => ['--client', `${name}:writer`]);
    const { code, out } = await run(['init', 'many', ...clients, '--json'], { cwd });
    expect(code).toBe(0);
    const made = JSON.parse(out) as { readonly clients: readonly { readonly name: string }[] };
    expect(made.clients).toMatchObject(names.map((name) => ({ name, role: 'writer' })));
    for (const name of names)
      expect(
        (await run(['keys', 'check', `many/clients/${name}.key`, '-c', 'many'], { cwd })).code,
      ).toBe(0);
  });

  test('an invalid cluster plan writes nothing', async () => {
    const args = ['init', 'c2', '--address', 'a=h1:7000', '--address', 'b=h1:7000'];
    const { code, err } = await run(args, { cwd });
    expect(code).toBe(2);
    expect(err).toContain('a and b have the same address: h1:7000');
    expect(() => statSync(path.join(cwd, 'c2'))).toThrow('ENOENT');
  });

  test('fills an existing empty directory, because a shell may be in it, or it is a mount', async () => {
    const here = path.join(cwd, 'here');
    mkdirSync(here);
    const { ino } = statSync(here);
    // The directory contains remains of killed commands, files of others, and files that another command is still
    // writing.
    const { pid } = spawnSync(process.execPath, ['--version']);
    const kept = [`new.${pid}.new`, `new.tangaroa.${process.ppid}.new`];
    for (const left of [`here/tangaroa.${pid}.new`, `new.tangaroa.${pid}.new`, ...kept])
      mkdirSync(path.join(cwd, left, 'node1'), { recursive: true });
    expect(await run(['init', '.'], { cwd: here })).toMatchObject({ code: 0 });
    expect(statSync(here).ino).toBe(ino);
    expect(readdirSync(here)).toEqual([
      'clients',
      'genesis.json',
      'node1',
      'node2',
      'node3',
      'node4',
    ]);
    await run(['init', 'new'], { cwd });
    const beside = readdirSync(cwd).filter((name) => name.startsWith('new.'));
    expect(beside).toEqual(kept);
  });

  test.each([
    [['--host', '[::1]'], '[::1]:7101'],
    [['--host', 'KV_1'], 'kv_1:7101'],
    [['--address', 'a = kv_1:7000'], 'kv_1:7000'],
  ])('normalizes an address: %j', async (args, address) => {
    const nodes = args[0] === '--host' ? ['--nodes', '1'] : [];
    const { out } = await run(['init', address, ...args, ...nodes, '--json'], { cwd });
    expect(JSON.parse(out)).toMatchObject({ voters: [{ address }] });
  });

  test.each([
    ['w1', ['--host', '0.0.0.0'], 'node1, 0.0.0.0:7101, is a wildcard address'],
    ['w2', ['--address', '[fe80::1]:1'], 'is link-local'],
    [
      'w3',
      ['--address', 'a=localhost:1,b=h:1'],
      'the address of a, localhost:1, is a loopback address',
    ],
  ])(
    'warns about an address that others can probably not dial: %s %j',
    async (directory, args, warning) => {
      const { code, err } = await run(['init', directory, '--protocol', 'raft', ...args], { cwd });
      expect(code).toBe(0);
      expect(err).toContain(warning);
    },
  );

  test('does not warn about loopback addresses if all nodes have one', async () => {
    const { err } = await run(['init', 'w4', '--address', 'a=localhost:1,b=127.0.0.2:1'], { cwd });
    expect(err).not.toContain('warning');
  });

  test('an error about a directory that cannot be written has one line', async () => {
    writeFileSync(path.join(cwd, 'file'), '');
    const { code, err } = await run(['init', 'file/c'], { cwd });
    expect(code).toBe(EXIT_CODES.environment);
    expect(err).toContain('cannot make a cluster in file/c');
  });
});

describe('keys', () => {
  test('the error names a damaged key file', async () => {
    await run(['keys', 'generate', 'k.key', '--name', 'k'], { cwd });
    const file = path.join(cwd, 'k.key');
    writeFileSync(file, 'tangaroa-key 1 client k\nzz\n');
    const { code, err } = await run(['keys', 'show', 'k.key'], { cwd });
    expect(code).toBe(EXIT_CODES.damaged);
    expect(err).toContain('k.key: ');
  });
});

test('restore needs its target', async () => {
  expect((await run(['restore', 'none'], { cwd })).err).toContain('with --to');
});

test.each([
  ['10.0.0.1', true],
  ['example.com.', true],
  ['a..b', true],
  ['10.example.com', false],
])('init with the trust domain %s warns of Go: %s', async (domain, isRefused) => {
  const args = ['init', `of-${domain}-domain`, '--nodes=1', '--tls', '--trust-domain', domain];
  const { code, err } = await run(args, { cwd });
  expect(code).toBe(0);
  expect(err.includes('programs written in Go')).toBe(isRefused);
});
