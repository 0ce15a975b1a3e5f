/** A warning reaches the operator in every output format, and by every way to make a change. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';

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

test('a removed key that is added again gets a warning, however the change is made', async () => {
  expect(await warningsInJson('client', 'add', 'second', '--role=admin')).toBeUndefined();
  await stage.do('client', 'remove', 'reader', '--key=admin');
  const add = ['client', 'add', 'reader', '--key=admin'];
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
