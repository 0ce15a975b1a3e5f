/** `test/faulty-network` has the tests with name servers. */
import { spawn, type ChildProcess } from 'node:child_process';
import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { NameResolver, spawnLookupProcess } from '../../src/network/lookup.ts';

/** Node.js takes this for a name, and the system resolves it without asking a server. */
const NAME = '127.1';

const children: ChildProcess[] = [];
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  for (const child of children.splice(0)) child.kill('SIGKILL');
});

function track(child: ChildProcess | null): ChildProcess | null {
  if (child !== null) children.push(child);
  return child;
}

function spawnProgram(program: string): ChildProcess | null {
  return track(
    spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] }),
  );
}

/** A resolver whose first child never answers. */
function hangingResolver(): NameResolver {
  return new NameResolver(() =>
    children.length === 0
      ? spawnProgram("process.on('message', () => {})")
      : track(spawnLookupProcess()),
  );
}

test('L6: one child resolves all names, without the options of this process, and addresses need none', async () => {
  vi.stubEnv('NODE_OPTIONS', '--require=/nonexistent');
  const resolver = new NameResolver(() => track(spawnLookupProcess()));
  expect(await resolver.resolve('::1')).toEqual(['::1']);
  expect(await resolver.resolve('localhost')).toContain('127.0.0.1');
  expect(children).toHaveLength(0);
  const found = await Promise.all([NAME, NAME, '127.2'].map((name) => resolver.resolve(name)));
  expect(found.flat()).toEqual(['127.0.0.1', '127.0.0.1', '127.0.0.2']);
  expect(children).toMatchObject([{ exitCode: null }]);
});

test('L6: a lookup that hangs ends with its child, and a recent one starts again', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const resolver = hangingResolver();
  const old = resolver.resolve(NAME);
  vi.advanceTimersByTime(59_000);
  const recent = resolver.resolve('127.2');
  vi.advanceTimersByTime(1_000);
  await expect(old).rejects.toMatchObject({ code: 'EAI_AGAIN' });
  expect(await recent).toEqual(['127.0.0.2']);
  expect(children.map(({ killed }) => killed)).toEqual([true, false]);
});

test('L6: a caller can stop waiting, and a child that is killed is replaced', async () => {
  const resolver = hangingResolver();
  const canceled = new AbortController();
  const [first, second] = [
    resolver.resolve(NAME, { signal: canceled.signal }),
    resolver.resolve(NAME),
  ];
  canceled.abort();
  await expect(first).rejects.toThrow('aborted');
  children[0]?.kill('SIGKILL');
  await expect(second).rejects.toMatchObject({ code: 'EAI_AGAIN' });
  expect(await resolver.resolve(NAME)).toEqual(['127.0.0.1']);
});

test.each([
  ['cannot start', () => null],
  ['fails', () => spawnProgram('process.exit(1)')],
])('L6: if the child %s, this process resolves the name', async (_, start) => {
  expect(await new NameResolver(start).resolve(NAME)).toEqual(['127.0.0.1']);
});
