/** A warning reaches the operator in every output format. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { buildCliParser } from '../../src/cli/program.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { fakeEnvironment } from './fake-world.ts';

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
  const env = { TANGAROA_CLUSTER: stage.path('old'), TANGAROA_TIMEOUT: '120' };
  const { world, out, err } = fakeEnvironment({ env });
  const stop = new AbortController();
  const program = await buildCliParser({ ...world, stop: stop.signal }, '0', 'watch');
  const watching = program.parseAsync(['watch', '--prefix=empty/', '--json'], { from: 'user' });
  await expect.poll(() => err.text()).toMatch(/^warning: .*TANGAROA_TIMEOUT has no unit.*\n$/u);
  await stage.do('put', 'empty/a', '1');
  await expect.poll(() => out.text()).toContain('empty/a');
  stop.abort();
  await watching;
  expect(out.text()).not.toContain('warning');
});

test('a change has its warning, however it is made', async () => {
  const WIDE = expect.stringContaining('shop also covers shop2') as string;
  const add = ['client', 'add', '--role=reader:shop', 'shop'];
  expect((await stage.run(...add, '--dry-run')).err).toEqual(WIDE);
  expect(await warningsInJson(...add, '--dry-run')).toEqual([WIDE]);
  const piped = await stage.run(...add, '--output=-', '--json');
  expect([piped.out.includes('warning'), piped.err]).toEqual([false, WIDE]);
  const file = stage.path('change.json');
  expect(await warningsInJson(...add, '--output', file)).toEqual([WIDE]);
  for (const step of ['show', 'sign', 'submit'])
    expect(await warningsInJson('change', step, file)).toEqual([WIDE]);
});

test('no command writes a warning itself', () => {
  const folder = path.join(REPO_ROOT, 'src/cli');
  const writers = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (file) =>
      file.endsWith('.ts') && /['"`]warning: /u.test(readFileSync(path.join(folder, file), 'utf8')),
  );
  expect(writers).toEqual([path.join('output', 'warnings.ts')]);
});
