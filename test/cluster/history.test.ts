/**
 * K10, B7: the history of real nodes, through kills, restores, snapshots from peers, repairs and small disks.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { ScratchDirectory } from '../../src/backup/history/scratch.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { BackupFixture, NODE_NAMES } from '../backup/backup-fixture.ts';
import { skipWithout } from '../support/capabilities.ts';
import { until } from '../support/wait.ts';

const ONE = ['node1'];
const PATIENT = { timeout: 60_000, interval: 200 };

interface Row {
  readonly after?: { readonly value: string };
  readonly complete?: { readonly after: string };
}

/** The values that the key `a` has had, and the entry after which the span begins. */
function parse({ code, out, err }: { code: number; out: string; err: string }) {
  expect([code, err]).toEqual([0, '']);
  const rows = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Row);
  return {
    after: Number(rows.pop()?.complete?.after),
    values: rows.map(({ after }) => after?.value),
  };
}

const historyOf = async (stage: BackupFixture, cluster: string, id = 'node1') =>
  parse(
    await stage.run(
      'history',
      'a',
      '--json',
      '--cluster',
      stage.path(cluster),
      '--log',
      stage.path(cluster, id),
    ),
  );

const snapshotsOf = async (client: TangaroaClient, id: string) =>
  (await client.status(id)).report.snapshots;

/** Makes a backup before each write, so that the logs are truncated. */
async function writeNightly(stage: BackupFixture, cluster: string, values: readonly string[]) {
  const client = await stage.client(cluster);
  for (const value of values) {
    const before = (await snapshotsOf(client, 'node1'))?.stable?.index;
    await stage.do(
      'backup',
      stage.path(`${cluster}-backup`),
      '--key=admin',
      '--cluster',
      stage.path(cluster),
    );
    await client.put('a', value);
    await until(async () => (await snapshotsOf(client, 'node1'))?.stable?.index !== before);
  }
  return client;
}

test('K10: a restored cluster has the history since the restore, and an audit passes beside the history', async () => {
  await using stage = await BackupFixture.make(4);
  await stage.start('old');
  await writeNightly(stage, 'old', ['1', '2', '3', '4']);
  expect((await stage.run('status')).err).toMatch(
    /history begins after entry 1 \(.*\) on node1, node2, node3 and node4/u,
  );
  await stage.stop('old');
  await stage.do('audit', stage.path('old/node1'));
  expect(await historyOf(stage, 'old')).toEqual({ after: 1, values: ['1', '2', '3', '4'] });
  expect((await stage.restore(...NODE_NAMES.map((id) => `old/${id}`))).code).toBe(0);
  await stage.start('new');
  const client = await writeNightly(stage, 'new', ['5', '6', '7', '8']);
  const after = (await snapshotsOf(client, 'node1'))?.history?.index;
  await stage.stop('new');
  expect(await historyOf(stage, 'new')).toEqual({ after, values: ['5', '6', '7', '8'] });
});

test('K10, K6: a node that installs a snapshot begins its history there', async () => {
  await using stage = await BackupFixture.make(4);
  await stage.start('old');
  await writeNightly(stage, 'old', ['1', '2']);
  await stage.stop('old', ['node4']);
  const client = await writeNightly(stage, 'old', ['3', '4', '5', '6']);
  await stage.start('old', ['node4']);
  await expect
    .poll(async () => (await snapshotsOf(client, 'node4'))?.history?.index, PATIENT)
    .toBeGreaterThan(1);
  await client.put('a', '7');
  const after = (await snapshotsOf(client, 'node4'))?.history?.index;
  await expect
    .poll(async () => (await historyOf(stage, 'old', 'node4')).values.at(-1), PATIENT)
    .toBe('7');
  expect((await historyOf(stage, 'old', 'node4')).after).toBe(after);
  expect((await historyOf(stage, 'old')).after).toBe(1);
});

test('K10, D6: a node whose history is damaged starts, and reports the shorter span', async () => {
  await using stage = await BackupFixture.make(4);
  await stage.start('old');
  const marker = randomBytes(30_000);
  await (await stage.client('old')).put('b', marker);
  const client = await writeNightly(stage, 'old', ['1', '2', '3', '4']);
  await stage.stop('old', ONE);
  const log = stage.path('old/node1/log');
  for (const name of readdirSync(log).filter((each) => /\.(?:ldb|log)$/u.test(each))) {
    const bytes = readFileSync(path.join(log, name));
    const at = bytes.indexOf(marker.subarray(100, 120));
    if (at >= 0) writeFileSync(path.join(log, name), bytes.fill(0, at, at + 20));
  }
  const damaged = await historyOf(stage, 'old');
  expect(damaged.after).toBeGreaterThan(1);
  await stage.start('old', ONE);
  await expect
    .poll(async () => (await snapshotsOf(client, 'node1'))?.history?.index, PATIENT)
    .toBe(damaged.after);
  expect(await historyOf(stage, 'old')).toEqual(damaged);
});

test('B7: a node that writes and truncates meanwhile has a history without gaps', async () => {
  await using cluster = await RealCluster.make(1);
  await cluster.spawn('node1', undefined, ['--history-size', '24MiB']).ready;
  await using client = await cluster.client('writer');
  const load = { count: 0, isOver: false };
  const writing = (async () => {
    while (!load.isOver)
      await Promise.all([
        client.put('a', `${++load.count}`),
        client.put('b', randomBytes(200_000)),
      ]);
  })();
  for (let after = 1; after === 1;) {
    const found = parse(await cluster.run(['history', 'a', '--json']));
    const first = Number(found.values[0]);
    expect(found.values).toEqual(found.values.map((_, at) => `${first + at}`));
    ({ after } = found);
  }
  load.isOver = true;
  await writing;
});

/** Kills the process at the write, rename or deletion that `KILL_AT` numbers, once the file `counts` exists. */
const KILLER = String.raw`
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name)) dlsym(RTLD_NEXT, #name))
static void count(const char *path) {
  static int calls;
  if (strstr(path, "/log/LOG") || !(strstr(path, "/node1/log/") || strstr(path, "/node1/snapshots/"))) return;
  if (access(getenv("KILL_AFTER"), F_OK) == 0 && __sync_add_and_fetch(&calls, 1) == atoi(getenv("KILL_AT"))) raise(SIGKILL);
}
static void count_file(int file) {
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) > 0) count(path);
}
ssize_t write(int file, const void *b, size_t n) { count_file(file); return REAL(write)(file, b, n); }
int rename(const char *from, const char *to) { count(to); return REAL(rename)(from, to); }
int unlink(const char *path) { count(path); return REAL(unlink)(path); }
`;

test(
  'K10: a kill at any write of a truncation loses no more history than its limit demands',
  { timeout: 1_200_000 },
  async ({ skip }) => {
    skipWithout(skip, 'Linux and a C compiler');
    await using cluster = await RealCluster.make(1);
    const at = (name: string): string => path.join(cluster.cwd, name);
    const directory = cluster.dataDirectory('node1');
    execFileSync('cc', ['-shared', '-fPIC', '-o', at('killer.so'), '-x', 'c', '-', '-ldl'], {
      input: KILLER,
    });
    // With this age, each truncation keeps the snapshot at the base, and frees what lies below.
    const start = () => cluster.spawn('node1', undefined, ['--history-age', '1ms']);
    const backUp = async () =>
      expect((await cluster.run(['backup', 'b', '--key=admin'])).code).toBe(0);
    await start().ready;
    for (const value of ['1', '2', '3']) {
      await backUp();
      await using client = await cluster.client('writer');
      const before = (await snapshotsOf(client, 'node1'))?.logFrom;
      await client.put('a', value);
      await until(async () => (await snapshotsOf(client, 'node1'))?.logFrom !== before);
    }
    const history = async () => parse(await cluster.run(['history', 'a', '--json']));
    // The node frees the entries after it has moved the base.
    await expect.poll(async () => (await history()).values, PATIENT).toEqual(['2', '3']);
    await cluster.end('SIGTERM');
    cpSync(directory, at('saved'), { recursive: true });
    const { after: saved } = await history();
    onTestFinished(() => void vi.unstubAllEnvs());
    let kills = 0;
    for (let isKilled = true; isKilled; kills++) {
      for (const name of [directory, at('counts'), at('b')])
        rmSync(name, { recursive: true, force: true });
      cpSync(at('saved'), directory, { recursive: true });
      const settings = {
        LD_PRELOAD: at('killer.so'),
        KILL_AT: `${kills + 1}`,
        KILL_AFTER: at('counts'),
        UV_USE_IO_URING: '0',
      };
      for (const [name, value] of Object.entries(settings)) vi.stubEnv(name, value);
      const node = start();
      vi.unstubAllEnvs();
      await node.ready;
      await backUp();
      const client = await cluster.client('writer');
      writeFileSync(at('counts'), '');
      client.put('a', '4').catch(() => undefined);
      const isFreed = () =>
        !readdirSync(path.join(directory, 'snapshots')).includes(`${saved}.kept`);
      await until(() => cluster.hasExited('node1') || isFreed());
      await Promise.race([node.exited, new Promise((resolve) => setTimeout(resolve, 2_000))]);
      isKilled = cluster.hasExited('node1');
      await Promise.all([client.close(), cluster.end('SIGKILL')]);
      await start().ready;
      await using restarted = await cluster.client('writer');
      await restarted.put('a', '5');
      await cluster.end('SIGTERM');
      expect((await history()).values.join('')).toMatch(/^2?34?5$/u);
    }
    expect(kills).toBeGreaterThan(10);
  },
);

test('B7: the temporary files leave half of the free space', async () => {
  await using stage = new BackupFixture();
  await using scratch = await ScratchDirectory.create(stage.path('node'), [
    stage.path('none'),
    stage.cwd,
  ]);
  await scratch.require(1_000);
  const { bavail, bsize } = statfsSync(stage.cwd);
  await expect(scratch.require(0.7 * bavail * bsize)).rejects.toMatchObject({ code: 'disk-full' });
});
