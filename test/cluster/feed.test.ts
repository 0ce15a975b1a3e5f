/**
 * C18, C19: tests `watch --prefix`, `scan` and `export` against a real node.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { once } from '../support/wait.ts';

const PATIENCE = { timeout: 60_000 };

function start(cluster: RealCluster, ...words: readonly string[]) {
  const child = spawn(process.execPath, [CLI_MAIN_PATH, ...words, '-c', cluster.directory]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const run = { child, out: '', err: '', lines: () => run.out.split('\n').slice(0, -1) };
  child.stdout.on('data', (data) => (run.out += String(data)));
  child.stderr.on('data', (data) => (run.err += String(data)));
  return run;
}

/** Loses the recent changes, and the changes of `write`, while a command is suspended. */
async function loseHistory(
  cluster: RealCluster,
  { child }: ReturnType<typeof start>,
  write: () => Promise<unknown>,
): Promise<void> {
  child.kill('SIGSTOP');
  await write();
  await cluster.end('SIGTERM');
  await cluster.start();
  child.kill('SIGCONT');
}

test.for(['tangaroa', 'raft'])(
  'C18: watch --prefix prints every change of %s, resumes with --after, and reports lost history',
  async (protocol) => {
    await using cluster = await RealCluster.make(1, ['--protocol', protocol]);
    await cluster.start();
    await using client = await cluster.client('writer');
    await client.put('m/a', 'old');
    const live = start(cluster, 'watch', '--prefix=m/', '--json');
    await expect.poll(live.lines, PATIENCE).toHaveLength(1);
    const then = ['1', '2'].map((value) => ({ type: 'put', key: 'm/a', value }) as const);
    await client.transaction({
      then: [...then, { type: 'put', key: 'm/b', value: '', ttlMs: 900 }],
    });
    // Nobody writes, so the watch itself must make the cluster delete the value.
    await expect.poll(live.lines, PATIENCE).toHaveLength(5);
    const lines = live
      .lines()
      .map((line) => JSON.parse(line) as { value?: string; cursor?: string });
    expect(lines.map(({ value }) => value)).toEqual(['old', '1', '2', '', undefined]);
    expect([0, 1, 2, 4].map((at) => 'cursor' in lines[at]!)).toEqual([true, false, false, true]);

    const after = `--after=${lines[0]!.cursor}`;
    const resumed = start(cluster, 'watch', '--prefix=m/', after);
    await expect.poll(resumed.lines, PATIENCE).toEqual(['m/a\t1', 'm/a\t2', 'm/b\t', 'm/b']);
    resumed.child.kill('SIGINT');

    await loseHistory(cluster, live, () => client.transaction({ then }));
    await expect.poll(live.lines, PATIENCE).toHaveLength(6);
    await expect.poll(() => live.err).toContain('history was lost');
    const lost = await cluster.run(['watch', '--prefix=m/', after]);
    expect(lost).toMatchObject({
      code: 14,
      out: '',
      err: expect.stringContaining('without --after') as unknown,
    });
    expect(await cluster.run(['watch', '--prefix=m/', '--after=x'])).toMatchObject({ code: 3 });
    expect(await cluster.run(['watch', 'm/a', after])).toMatchObject({ code: 2 });
  },
);

test('C18: with --progress, watch prints the newer cursors of a quiet prefix', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  await using client = await cluster.client('writer');
  await client.put('m/a', 'old');
  const watch = (...flags: string[]) => start(cluster, 'watch', '--prefix=m/', '--json', ...flags);
  const [plain, live] = [watch(), watch('--progress')];
  await expect.poll(() => [plain, live].flatMap((run) => run.lines()), PATIENCE).toHaveLength(2);
  const { cursor } = JSON.parse(live.lines()[0]!) as { cursor: string };
  const resumed = watch('--progress', `--after=${cursor}`);
  await expect.poll(resumed.lines, PATIENCE).not.toEqual([]);
  const { index } = await client.put('other', '');
  const indexOfLastLine = ({ lines }: typeof live) =>
    Number(/^\{"cursor":"\w+-(\d+)"\}$/u.exec(lines().at(-1)!)?.[1]);
  for (const run of [live, resumed])
    await expect.poll(() => indexOfLastLine(run), PATIENCE).toBeGreaterThanOrEqual(index);
  expect(plain.lines()).toHaveLength(1);
  expect(await cluster.run(['watch', '--prefix=m/', '--progress'])).toMatchObject({ code: 2 });
});

test('C19: export shows one moment, or exits with 14; with --no-snapshot it says that it may not', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.start();
  await using client = await cluster.client('writer');
  // The first page exceeds the buffers of a pipe, so the command waits for its reader before it reads the second.
  const value = 'x'.repeat(1_000);
  await Promise.all(Array.from({ length: 1_500 }, (_, at) => client.put(`m/${1_000 + at}`, value)));
  let version = 0;
  const write = () => client.put('m/z', `${++version}`);
  await write();
  const runDuring = async (words: string[], act: (run: ReturnType<typeof start>) => unknown) => {
    const run = start(cluster, ...words);
    await once(run.child.stdout, 'data');
    run.child.stdout.pause();
    await act(run);
    run.child.stdout.resume();
    const [code] = await once(run.child, 'close');
    return { code, last: run.lines().at(-1), err: run.err };
  };
  expect(await runDuring(['export'], write)).toEqual({
    code: 0,
    last: '{"key":"m/z","value":"1"}',
    err: 'exported 1,501 records\n',
  });
  expect(await runDuring(['scan', '--limit=2000'], write)).toMatchObject({ last: 'm/z\t2' });
  expect(await runDuring(['export', '--no-snapshot'], write)).toMatchObject({
    last: '{"key":"m/z","value":"4"}',
    err: expect.stringContaining('may not be a consistent snapshot') as unknown,
  });
  const { code, err } = await runDuring(['export'], (run) => loseHistory(cluster, run, write));
  expect(code).toBe(14);
  expect(err).toContain('--no-snapshot');
  expect(err).not.toContain('--cursor');
});
