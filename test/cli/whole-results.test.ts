/** A command gives its whole result, or an exit code that says what happened. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { renameSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { CliError } from '../../src/cli/cli-error.ts';
import { toCliErrorIfKnown } from '../../src/cli/known-error.ts';
import { TangaroaError } from '../../src/client/errors.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { run } from './fake-world.ts';

let stage: BackupFixture;

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
});
afterAll(() => stage[Symbol.asyncDispose]());

const pipe = (stdin: string, ...args: readonly string[]) =>
  run(args, { stdin, env: { TANGAROA_CLUSTER: stage.path('old'), TANGAROA_TIMEOUT: '1m' } });

test('scan prints every key, and a receipt for a part of them needs --limit', async () => {
  const records = Array.from({ length: 2_049 }, (_, at) => `{"key":"many/${at}","value":""}\n`);
  await pipe(records.join(''), 'import', '-');
  const scan = ['scan', '--prefix=many/', '--keys-only'];
  expect((await stage.do(...scan)).match(/\n/gu)).toHaveLength(2_049);
  const receipt = ['--receipt', stage.path('r.json')];
  expect(await stage.run(...scan, ...receipt)).toMatchObject({ code: 3, out: '' });
  expect(await stage.fail(0, ...scan, ...receipt, '--limit=2')).toContain('more items follow');
});

test('put reads standard input for --file -, and stores a dash after --', async () => {
  await pipe('piped\n', 'put', 'dash', '--file', '-');
  expect(await stage.do('get', 'dash', '--raw')).toBe('piped\n');
  await pipe('piped\n', 'put', '--', 'dash', '-');
  expect(await stage.do('get', 'dash', '--raw')).toBe('-');
});

test('import fails past the end of its file, and names the limit of a large value', async () => {
  const from = async (line: number): Promise<number> =>
    (await pipe('{"key":"a","value":"1"}\n', 'import', '-', `--from-line=${line}`)).code;
  expect([await from(2), await from(3)]).toEqual([0, 3]);
  for (const field of ['valueBase64', 'valueHex', 'value']) {
    const { code, err } = await pipe(`{"key":"a","${field}":"${'ab'.repeat(3e6)}"}`, 'import', '-');
    expect([code, err]).toEqual([3, expect.stringContaining('1048576')]);
  }
});

test('get, txn and watch print no ciphertext', async () => {
  await stage.do('seal', 'new', 'acme/');
  await stage.do('put', 'acme/a', 'secret');
  renameSync(stage.path('old/sealing'), stage.path('sealing'));
  for (const flag of ['--raw', '--hex', '--json'])
    expect(await stage.run('get', 'acme/a', flag)).toMatchObject({ code: 7, out: '' });
  expect(await stage.do('export', '--prefix=acme/')).toContain('acme/a');
  await stage.do('put', 'word', 'sealed');
  const reads = JSON.stringify({ then: ['acme/a', 'word'].map((key) => ({ type: 'get', key })) });
  const { out, err } = await pipe(reads, 'txn');
  expect([out, err]).toEqual([
    'then\nget sealed\nget "sealed"\n',
    expect.stringContaining('missing here'),
  ]);
  expect((await pipe(reads, 'txn', '--json')).out).toContain('{"type":"get","sealed":true,');
  for (const [flags, expected] of [
    [[], /^note: values are sealed/u],
    [['--json'], /^\{"key":"acme\/a","sealed":true,/u],
  ] as const) {
    const child = spawn(process.execPath, [
      CLI_MAIN_PATH,
      'watch',
      'acme/a',
      '-c',
      stage.path('old'),
      ...flags,
    ]);
    const first: unknown = await Promise.race(
      [child.stdout, child.stderr].map((each) => once(each, 'data')),
    );
    child.kill();
    await once(child, 'exit');
    expect(String(first)).toMatch(expected);
  }
});

test.for([
  ['no-quorum', 'not-applied', undefined, 6],
  ['no-quorum', 'unknown', undefined, 11],
  ['overloaded', 'unknown', undefined, 11],
  ['unknown-client', 'unknown', undefined, 11],
  ['timeout', 'applied', undefined, 11],
  ['no-receipt', 'applied', undefined, 13],
  ['diverged', 'unknown', undefined, 10],
  ['aborted', 'unknown', 'SIGINT', 130],
  ['aborted', 'not-applied', undefined, 7],
] as const)(
  '%s with the outcome %s and the signal %s exits with %i',
  ([code, outcome, cause, exit]) => {
    const error = new TangaroaError(code, 'text', { outcome, retryable: false, cause });
    expect((toCliErrorIfKnown(error) as CliError).exitCode).toBe(exit);
  },
);

test('C6: a write that no node got is not applied', async () => {
  const client = await stage.client('old');
  await client.increment('visits');
  await stage.stop('old', ['node1']);
  await expect.poll(() => client.missing.length).toBe(1);
  await expect(client.increment('visits', 1n, { timeoutMs: 200 })).rejects.toMatchObject({
    outcome: 'not-applied',
  });
});
