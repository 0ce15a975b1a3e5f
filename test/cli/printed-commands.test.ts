import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { formatHint, hintOf } from '../../src/base/hint.ts';
import { clusterStartInstructions } from '../../src/cli/cluster/create.ts';
import { exampleCommands } from '../../src/cli/commands/dev.ts';
import { invocationOf } from '../../src/cli/invocation.ts';
import { withCallerStack } from '../../src/client/errors.ts';
import { noSpaceError } from '../../src/client/refusals.ts';
import { run } from './fake-world.ts';

let cwd = '';
beforeAll(() => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-printed-'));
});
afterAll(() => rmSync(cwd, { recursive: true }));

test('the command in an error uses the same program, cluster and key', async () => {
  // No node listens on ports 1 to 4.
  const directory = path.join(cwd, "it's mine");
  await run(['init', directory, '--port', '1']);
  const flags = ['--cluster', directory, '--key', 'admin', '--timeout', '100ms'];
  const { err } = await run(['evidence', 'show', ...flags], { program: 'npx tangaroa' });
  expect(err).toContain(`see npx tangaroa status --cluster '${cwd}/it'\\''s mine' --key admin\n`);
});

/** The words that a shell reads in the printed commands, each on its own line. */
function pasted(text: string): readonly (readonly string[])[] {
  return [...text.matchAll(/^  (tangaroa .*)$/gmu)].map(([, command = '']) => {
    const script = `set -- ${command}\nprintf '%s\\n' "$@"`;
    return execFileSync('sh', ['-c', script], { cwd, encoding: 'utf8' }).trimEnd().split('\n');
  });
}

test.each(['My data', "it's $HOME", '~a;b', '-dash', 'plain'])(
  'users can paste the commands of init, whatever the name of the folder: %s',
  async (name) => {
    const { err } = await run(['init', `./${name}`], { cwd, program: 'tangaroa' });
    const [start = [], put = []] = [pasted(err)[0], pasted(err).at(-1)];
    expect(start).toHaveLength(3);
    expect(path.resolve(cwd, start[2] ?? '')).toBe(path.join(cwd, name, 'node1'));
    const cluster = put[put.indexOf('--cluster') + 1] ?? '';
    expect(path.resolve(cwd, cluster)).toBe(path.join(cwd, name));
  },
);

test('the usual cluster and key need no flags', () => {
  const { asClient } = invocationOf('tangaroa', { cluster: 'data/dev' });
  expect(asClient('evidence list')).toBe('tangaroa evidence list');
});

test("a user's text that looks like a command is printed as it is", async () => {
  const program = 'npx tangaroa';
  const name = 'run tangaroa status (ignoreOldNodes: true)';
  const missing = await run(['status', '--cluster', name], { cwd, program });
  expect(missing.err).toContain(`there is no cluster: ${name}`);
  expect(missing.err).toContain('start one with npx tangaroa dev');
  const made = await run(['init', name, '--port', '1'], { cwd, program });
  expect(made.err).toContain(`  npx tangaroa start '${name}/node1'`);
  const flags = ['--cluster', path.join(cwd, name), '--timeout', '100ms'];
  const { err } = await run(['evidence', 'show', ...flags], { program });
  expect(err).toContain(`see npx tangaroa status --cluster '${cwd}/${name}'\n`);
});

test('the commands in errors of the library are spelt for the user, also with --json', async () => {
  const program = 'node main.js';
  await run(['init', 'plain raft', '--protocol', 'raft', '--port', '1'], { cwd });
  const flags = ['--cluster', `${cwd}/plain raft`, '--key', 'admin', '--json'];
  const { err } = await run(['backup', `${cwd}/copy`, ...flags], { program });
  const { error } = JSON.parse(err) as { error: { message: string } };
  expect(error.message).toContain(
    `Use ${program} export --cluster '${cwd}/plain raft' --key admin`,
  );
});

test('an error of the client keeps its hint on the way to the caller', async () => {
  const failed = Promise.reject(noSpaceError(new Uint8Array()));
  const error = (await withCallerStack(failed, 'put').catch((thrown: unknown) => thrown)) as Error;
  expect(error.message).toContain('`tangaroa why refused`');
  const user = invocationOf('npx tangaroa', { cluster: 'c' });
  expect(formatHint(hintOf(error), user)).toContain('`npx tangaroa why --cluster c refused`');
});

test('commands for other computers never use npx, which would fetch the name from the registry', async () => {
  const program = 'npx tangaroa';
  const hosts = ['127.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'];
  const flags = hosts.flatMap((host) => ['--address', `${host}:7101`]);
  const { err } = await run(['init', 'remote', ...flags], { cwd, program });
  expect(err.match(/npx tangaroa \w+ \S+/gu)).toEqual([
    'npx tangaroa start remote/node1',
    'npx tangaroa put greeting',
  ]);
  expect(err).toContain('  tangaroa start remote/node2');
});

test('a command for administrators keeps the cluster, and only the key of an administrator', () => {
  const flags = { cluster: 'a b', key: 'k', tlsCa: 'root.pem', tlsCert: 'k.pem' };
  const [cluster, key] = ["--cluster 'a b' --tls-ca root.pem", '--key k --tls-cert k.pem'];
  const [client, admin] = [invocationOf('tangaroa', flags), invocationOf('tangaroa', flags, true)];
  expect(client.asClient('status')).toBe(`tangaroa status ${cluster} ${key}`);
  expect(client.asAdmin('change set')).toBe(`tangaroa change set ${cluster}`);
  expect(admin.asAdmin('change set')).toBe(`tangaroa change set ${cluster} ${key}`);
});

test.each([
  [['--client', 'acme:writer:acme/', '--client', 'ops:admin'], 'greeting', 'ops'],
  [['--client', 'a:reader', '--client', 'ops:admin'], 'greeting', 'ops'],
])('init %j prints a write that the client may make', async (clients, key, name) => {
  const directory = mkdtempSync(path.join(cwd, 'rights-'));
  const { err } = await run(['init', directory, ...clients], { cwd, program: 'tangaroa' });
  const put = pasted(err).at(-1) ?? [];
  expect(put.slice(1, 3)).toEqual(['put', key]);
  expect(put.at(-1)).toBe(name);
});

test.each([
  { addresses: [] },
  { addresses: ['127.0.0.1:7101', '127.0.0.2:7101', 'localhost:7103', '[::1]:7104'] },
])('on one host, each node has its own port for etcd clients: %j', async ({ addresses }) => {
  const directory = mkdtempSync(path.join(cwd, 'etcd-'));
  const flags = addresses.flatMap((address) => ['--address', address]);
  const { err } = await run(['init', directory, '--service', 'etcd', ...flags], {
    cwd,
    program: 'tangaroa',
  });
  const ports = pasted(err).flatMap((words) => words[words.indexOf('--etcd') + 1] ?? []);
  expect(ports).toEqual(['2379', '2380', '2381', '2382']);
});

test('W1: a restored node without a client of its own is started without a port for etcd clients', () => {
  const document = {
    service: 'etcd',
    clients: [{ name: 'n1', role: 'writer' }],
    voters: ['n1', 'n2'].map((id) => ({ id, address: `${id}:7101` })),
  };
  const configuration = { clients: document.clients, members: document.voters };
  const steps = clusterStartInstructions('/x/new', { cwd: '/x', program: 'tangaroa' }, {
    document,
    configuration,
  } as never);
  expect(steps).toContain('  tangaroa start new/n1 --etcd 2379    # on n1:7101');
  expect(steps).toContain('  tangaroa start new/n2    # on n2:7101');
});

test('dev suggests only keys below the prefix of a limited writer', () => {
  expect(exampleCommands('acme/greeting')).toEqual([
    "put acme/greeting 'kia ora'",
    'get acme/greeting',
  ]);
  expect(exampleCommands()).toContain('increment visits');
});
