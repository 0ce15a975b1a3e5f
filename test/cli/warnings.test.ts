/** A warning reaches the operator in every output format, and by every way to make a change. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';
import { toHex } from '../../src/base/bytes.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { fakeEnvironment } from './fake-world.ts';

const REMOVED = expect.stringContaining('this key was removed earlier') as string;
let stage: BackupFixture;

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
});
afterAll(() => stage[Symbol.asyncDispose]());

async function warningsInJson(...command: readonly string[]): Promise<unknown> {
  const { code, out, err } = await stage.run(...command, '--json');
  expect([code, err]).toEqual([0, '']);
  return (JSON.parse(out.split('\n')[0]!) as { warnings?: unknown }).warnings;
}

test('with --json, the error has the warnings, and is all of standard error', async () => {
  await stage.do('backup', stage.path('kv'));
  const flags = ['--to', stage.path('new'), '--cluster', stage.path('lost'), '--json'];
  expect(JSON.parse(await stage.fail(8, 'restore', stage.path('kv'), ...flags))).toMatchObject({
    error: { code: 'no-key' },
    warnings: expect.arrayContaining([expect.stringContaining('has no TLS')]) as unknown,
  });
});

test('watch --json prints a warning at once, although no result comes', async () => {
  const env = { TANGAROA_CLUSTER: stage.path('old'), TANGAROA_TIMEOUTT: '1m' };
  const { world, out, err } = fakeEnvironment({ env });
  const stop = new AbortController();
  const program = await buildCliParser({ ...world, stop: stop.signal }, '0', 'watch');
  const watching = program.parseAsync(['watch', '--prefix=empty/', '--json'], { from: 'user' });
  await expect.poll(() => err.text()).toMatch(/^warning: .*TANGAROA_TIMEOUTT.*\n$/u);
  await stage.do('put', 'empty/a', '1');
  await expect.poll(() => out.text()).toContain('empty/a');
  stop.abort();
  await watching;
  expect(out.text()).not.toContain('warning');
});

test(
  'the library warns of a removed key, and the command does not repeat that warning',
  { tags: 'long' },
  async () => {
    await using own = await BackupFixture.make(1);
    await own.start('old', ['node1']);
    const client = await own.client('old', 'admin');
    const { publicKey } = client.known.clients.find(({ name }) => name === 'reader')!;
    const remove = { type: 'remove-client', name: 'again' } as const;
    const add = {
      type: 'add-client',
      name: 'again',
      role: 'reader',
      publicKey: toHex(publicKey),
    } as const;
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const warningsOf = async (
      work: AsyncIterable<unknown> | Promise<unknown>,
    ): Promise<unknown> => {
      if (work instanceof Promise) await work;
      else for await (const _ of work);
      return warn.mock.calls.splice(0);
    };
    const once = [[REMOVED, { code: 'TANGAROA_REMOVED_KEY' }]];
    expect(await warningsOf(client.change({ ...remove, name: 'reader' }))).toEqual([]);
    expect(await warningsOf(client.change(add))).toEqual(once);
    expect(
      await warningsOf(client.change({ type: 'set-role', name: 'again', role: 'writer' })),
    ).toEqual([]);
    expect(await warningsOf(client.change(remove))).toEqual([]);
    const prepared = client.prepareChange(add);
    expect(await warningsOf(prepared)).toEqual(once);
    const { text } = await prepared;
    expect(await warningsOf(client.readChange(text))).toEqual(once);
    expect(await warningsOf(client.submitChange(text))).toEqual(once);
    expect(await warningsOf(client.change(remove))).toEqual([]);

    const command = [
      'client',
      'add',
      '--role=reader',
      'reader',
      '--cluster',
      own.path('old'),
      '--json',
    ];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [
      CLI_MAIN_PATH,
      ...command,
    ]);
    expect([stdout, stderr]).toEqual([REMOVED, '']);
  },
);

test('a removed key that is added again gets a warning, however the change is made', async () => {
  expect(await warningsInJson('client', 'add', 'second', '--role=admin')).toBeUndefined();
  await stage.do('client', 'remove', 'reader', '--key=admin');
  const add = ['client', 'add', '--role=reader', 'reader', '--key=admin'];
  expect((await stage.run(...add, '--dry-run')).err).toEqual(REMOVED);
  expect(await warningsInJson(...add, '--dry-run')).toEqual([REMOVED]);
  expect(await warningsInJson(...add)).toEqual([REMOVED]);

  await stage.do('client', 'remove', 'reader', '--key=admin');
  await stage.do('change', 'set', '--administrators=2', '--key=admin');
  const piped = await stage.run(...add, '--output=-', '--json');
  expect([piped.out.includes('warning'), piped.err]).toEqual([false, REMOVED]);
  const file = stage.path('change.json');
  expect(await warningsInJson(...add, '--output', file)).toEqual([REMOVED]);
  for (const step of ['show', 'sign', 'submit'])
    expect(await warningsInJson('change', step, file, '--key=second')).toEqual([REMOVED]);
});

test('no command writes a warning itself', () => {
  const folder = path.join(REPO_ROOT, 'src/cli');
  const writers = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (file) =>
      file.endsWith('.ts') && /['"`]warning: /u.test(readFileSync(path.join(folder, file), 'utf8')),
  );
  expect(writers).toEqual([path.join('output', 'warnings.ts')]);
});
