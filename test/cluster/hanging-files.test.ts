/**
 * A disk that stops answering, or a kill, at single file calls of a node that is embedded in a program.
 *
 * @module-tag long
 */
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, type TestContext } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { skipWithout } from '../support/capabilities.ts';

/** While the file `hangs` exists, calls wait if their path contains its text. `KILL_AT` numbers a write. */
const SOURCE = String.raw`
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name)) dlsym(RTLD_NEXT, #name))
static void at_path(const char *path) {
  for (char text[99] = {0};; usleep(20000)) {
    int file = REAL(syscall)(SYS_openat, AT_FDCWD, "hangs", O_RDONLY);
    if (file < 0) return;
    long length = read(file, text, sizeof text - 1);
    close(file);
    if (length <= 0 || !strstr(path, text)) return;
  }
}
static void at_write(int file) {
  static int writes;
  char link[64], path[PATH_MAX] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) <= 0 || !strstr(path, "/node1/")) return;
  if (REAL(access)("counts", F_OK) == 0 && __sync_add_and_fetch(&writes, 1) == atoi(getenv("KILL_AT"))) raise(SIGKILL);
  at_path(path);
}
ssize_t write(int file, const void *b, size_t n) { at_write(file); return REAL(write)(file, b, n); }
ssize_t pwrite(int file, const void *b, size_t n, off_t at) { at_write(file); return REAL(pwrite)(file, b, n, at); }
ssize_t pwrite64(int file, const void *b, size_t n, off_t at) { at_write(file); return REAL(pwrite64)(file, b, n, at); }
int access(const char *path, int mode) { at_path(path); return REAL(access)(path, mode); }
int scandir64(const char *path, void *a, void *b, void *c) { at_path(path); return REAL(scandir64)(path, a, b, c); }
long syscall(long number, ...) {
  __builtin_va_list list;
  long a[6];
  __builtin_va_start(list, number);
  for (int i = 0; i < 6; i++) a[i] = __builtin_va_arg(list, long);
  if (number == SYS_statx) at_path((const char *) a[1]);
  return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
`;

async function setUp(skip: TestContext['skip'], flags: readonly string[] = []) {
  skipWithout(skip, 'Linux and a C compiler');
  const cluster = await RealCluster.make(1, [
    '--client',
    'admin:admin',
    '--client',
    'node1:writer',
    ...flags,
  ]);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const at = (name: string): string => path.join(cluster.cwd, name);
  cpSync(at('c/clients/node1.key'), at('c/node1/clients/node1.key'));
  execFileSync('cc', ['-shared', '-fPIC', '-o', at('disk.so'), '-x', 'c', '-', '-ldl'], {
    input: SOURCE,
  });
  function launch(killAt = 0) {
    const env = {
      ...process.env,
      LD_PRELOAD: at('disk.so'),
      KILL_AT: `${killAt}`,
      UV_USE_IO_URING: '0',
    };
    const program = path.join(import.meta.dirname, 'hanging-files-node.mjs');
    const child = fork(program, [cluster.dataDirectory('node1')], {
      cwd: cluster.cwd,
      env,
      execArgv: [],
    });
    const exited = once(child, 'exit').then(() => 'killed');
    const kill = () => (child.kill('SIGKILL'), exited);
    onTestFinished(async () => void (await kill()));
    const waiting = new Map<number, (result: unknown) => void>();
    child.on('message', ([id, result]: [number, unknown]) => waiting.get(id)?.(result));
    const call = (name: string): Promise<unknown> =>
      Promise.race([
        exited,
        new Promise((resolve) => {
          child.send([waiting.size, name], () => undefined);
          waiting.set(waiting.size, resolve);
        }),
      ]);
    return { call, kill };
  }
  return { at, launch };
}

const within = (ms: number, call: Promise<unknown>) => Promise.race([call, sleep(ms, 'waits')]);

test.for<[string, ...string[]]>([
  ['/node1/promised'],
  ['/node1/executed'],
  ['/node1/'],
  ['/node1/', '--tls'],
])(
  'a program keeps running while %s hangs, and its node reports the disk (%#)',
  async ([files, ...flags], { skip }) => {
    const { at, launch } = await setUp(skip, flags);
    const { call } = launch();
    expect([await call('start'), await call('add')]).toEqual(['started', 1]);
    writeFileSync(at('hangs'), files);
    const added = [];
    // This outlasts the interval at which certificates are reloaded.
    for (let second = 0; second < 13; second++) {
      added.push(call('add'));
      await sleep(1_000);
      expect(await within(5_000, call('codes'))).not.toBe('waits');
    }
    await expect.poll(() => call('codes'), { timeout: 10_000 }).toContain('disk-stalled');
    rmSync(at('hangs'));
    expect(await Promise.all(added)).toEqual(added.map((_, index) => index + 2));
  },
);

test('D1: a node that stops during a write of its counter restarts in its process, and keeps the lock', async ({
  skip,
}) => {
  const { at, launch } = await setUp(skip);
  const { call } = launch();
  expect([await call('start'), await call('add')]).toEqual(['started', 1]);
  writeFileSync(at('hangs'), '/node1/promised');
  void call('add');
  await sleep(500);
  const stopped = call('stop');
  expect(await within(8_000, stopped)).toBe('waits');
  rmSync(at('hangs'));
  await stopped;
  expect(await call('start')).toBe('started');
  for (const folder of ['log', 'state']) rmSync(at(`c/node1/${folder}/LOCK`));
  expect(await launch().call('start')).toBe('data-locked');
  expect(await call('add')).toBeGreaterThan(1);
});

test('D1, A1: a node that is killed at any write starts again, with every acknowledged command', async ({
  skip,
}) => {
  const { at, launch } = await setUp(skip);
  let count = 0;
  for (let killAt = 1, acknowledged = 0; acknowledged < 2; killAt++) {
    rmSync(at('counts'), { force: true });
    const { call } = launch(killAt);
    expect(await call('start')).toBe('started');
    // The command that was under way at the kill may have taken effect.
    const first = (await call('add')) as number;
    expect([count + 1, count + 2]).toContain(first);
    writeFileSync(at('counts'), '');
    for (acknowledged = 0; (await call('add')) !== 'killed';) acknowledged++;
    count = first + acknowledged;
  }
});
