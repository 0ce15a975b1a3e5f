/** `propose` and `read`, and the refusal of commands that are meant for another state machine. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { requireStateMachine } from '../../src/cli/cluster/state-machine.ts';
import { TangaroaError } from '../../src/client/errors.ts';
import { Rejected, type Machine } from '../../src/machine/api.ts';
import { BackupFixture, freeAddressFlags } from '../backup/backup-fixture.ts';
import { run } from './fake-world.ts';

const applied: string[] = [];
const ECHO: Machine = {
  name: 'echo',
  apply: (command) => {
    const text = Buffer.from(command).toString();
    applied.push(text);
    if (text === 'no') throw new Rejected('taken', 'by Ada');
    return command;
  },
  query: (query) => {
    if (query.length === 0) throw new Rejected('empty');
    return query.toReversed();
  },
};

let stage: BackupFixture;
const on = (cluster: string): string => `--cluster=${stage.path(cluster)}`;

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1'], { machine: ECHO });
  await stage.do('init', stage.path('kv'), '--client=a:writer:a/', ...(await freeAddressFlags(1)));
  await stage.start('kv', ['node1']);
  await stage.do('init', stage.path('etcd'), '--service=etcd', ...(await freeAddressFlags(1)));
});
afterAll(() => stage[Symbol.asyncDispose]());

test('both take text, a file or standard input, and print the bytes of the answer', async () => {
  writeFileSync(stage.path('text'), 'ab\n');
  expect(await stage.do('propose', 'ab')).toBe('ab');
  expect(await stage.do('propose', '--', '-')).toBe('-');
  expect(await stage.do('propose', '')).toBe('');
  expect(await stage.do('read', '--file', stage.path('text'), '--local')).toBe('\nba');
  expect((await run(['propose', '--file=-', on('old')], { stdin: 'piped' })).out).toBe('piped');
  expect((await run(['read', 'ab', on('old')], { isTerminal: true })).out).toBe('ba\n');
  expect(await stage.do('read', '--hex', '00ff')).toBe('ff00\n');
  expect(JSON.parse(await stage.do('propose', '--hex', 'ff', '--json'))).toMatchObject({
    resultHex: 'ff',
    verified: true,
  });
  for (const words of [['propose'], ['propose', '-'], ['read', 'a', '--file=-']])
    await stage.fail(2, ...words);
});

test('a rejection has its code and text, and the exit code of a failed condition', async () => {
  expect(await stage.fail(5, 'propose', 'no')).toContain('taken: by Ada');
  expect(JSON.parse(await stage.fail(5, 'propose', 'no', '--json'))).toMatchObject({
    error: { code: 'rejected', rejection: { code: 'taken', text: 'by Ada' }, exitCode: 5 },
  });
  expect(await stage.fail(5, 'read', '')).toContain('empty');
});

test('a receipt proves the command, and one that cannot be written stops it', async () => {
  await stage.do('propose', 'proven', '--receipt', stage.path('r.json'));
  expect(readFileSync(stage.path('r.json'), 'utf8')).not.toBe('');
  expect(await stage.do('receipt', 'verify', stage.path('r.json'))).toContain('proven');
  await stage.fail(8, 'propose', 'unproven', '--receipt', stage.path('missing/r.json'));
  expect(applied).not.toContain('unproven');
});

test.for([
  ['old', 'put a b', 7, /propose .*read/u],
  ['old', 'scan', 7, /propose .*read/u],
  ['old', 'lock a -- true', 125, /propose .*read/u],
  ['kv', 'propose a', 7, /put .*get/u],
  ['kv', 'read a', 7, /put .*get/u],
] as const)(
  'on the cluster %s, %s sends nothing, and names the right command',
  async ([cluster, line, code, advice]) => {
    const client = await stage.client(cluster, cluster === 'kv' ? 'a' : 'reader');
    const accepted = async () => (await client.status('node1')).report.core?.accepted;
    const before = await accepted();
    expect(before).toBeDefined();
    expect(await stage.fail(code, ...line.split(' ').toSpliced(1, 0, on(cluster)))).toMatch(advice);
    expect(await accepted()).toEqual(before);
  },
);

test('get names the right command, an etcd cluster need not answer, and no check counts as a refusal', async () => {
  expect(await stage.fail(7, 'get', 'a')).toMatch(/propose .*read/u);
  for (const line of ['propose a', 'read a', 'put a b'])
    expect(await stage.fail(7, ...line.split(' '), on('etcd'))).toContain('etcdctl');
  await stage.do('put', 'a/1', 'b', on('kv'));
  expect(await stage.do('why', 'refused', '--look=1ms', on('kv'))).toContain('none has refused');
});

test.for([
  ['incompatible silent silent ok', false],
  ['incompatible timeout timeout timeout', false],
  ['incompatible incompatible silent silent', true],
] as const)('if the voters answer %s, a put is refused: %s', async ([answers, isRefused]) => {
  const get = (_: unknown, { node, signal }: { node: string; signal: AbortSignal }) =>
    new Promise((resolve, reject) => {
      const fail = (code: string) =>
        reject(
          new TangaroaError(code as never, code, { outcome: 'not-applied', retryable: false }),
        );
      if (node === 'ok') resolve({});
      else if (node === 'silent') signal.addEventListener('abort', () => fail('aborted'));
      else fail(node);
    });
  const session = {
    client: { get, known: { voters: answers.split(' ') } },
    cluster: { genesis: { document: {} } },
    call: { timeoutMs: 1, signal: new AbortController().signal },
    asClient: String,
  };
  const check = requireStateMachine(session as never, 'key-value');
  expect(
    await check.then(
      () => false,
      ({ code }) => code === 'incompatible',
    ),
  ).toBe(isRefused);
});
