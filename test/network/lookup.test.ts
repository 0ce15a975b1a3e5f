/** `test/faulty-network` has the tests with name servers. */
import { spawn, type ChildProcess } from 'node:child_process';
import dns from 'node:dns';
import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { NameResolver, resolveListenHost, spawnLookupProcess } from '../../src/network/lookup.ts';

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
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  vi.stubEnv('NODE_OPTIONS', '--require=/nonexistent');
  const resolver = new NameResolver(() => track(spawnLookupProcess()));
  expect(await resolver.resolve('::1')).toEqual(['::1']);
  expect(await resolver.resolve('localhost')).toContain('127.0.0.1');
  expect(children).toHaveLength(0);
  const found = await Promise.all([NAME, NAME, '127.2'].map((name) => resolver.resolve(name)));
  expect(found.flat()).toEqual(['127.0.0.1', '127.0.0.1', '127.0.0.2']);
  vi.advanceTimersByTime(30_000);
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
  // The second child only showed that the first one did not lack threads.
  expect(children.map(({ killed }) => killed)).toEqual([true, true, false]);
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

test('L6: after a child has failed, none is started for a minute', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const resolver = new NameResolver(() => spawnProgram('process.exit(1)'));
  for (let dial = 0; dial < 3; dial++) await resolver.resolve(NAME);
  expect(children).toHaveLength(1);
  vi.advanceTimersByTime(60_000);
  await resolver.resolve(NAME);
  expect(children).toHaveLength(2);
});

test('L6: if the child is silent and no other can start, this process resolves the name', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const resolver = new NameResolver(() =>
    children.length === 0 ? spawnProgram('setInterval(() => {}, 1000)') : null,
  );
  const found = resolver.resolve(NAME);
  vi.advanceTimersByTime(1_000);
  expect(await found).toEqual(['127.0.0.1']);
  expect(children).toMatchObject([{ killed: true }]);
});

test('L6: under proxychains, whose addresses hold only in this process, no child resolves names', async () => {
  vi.stubEnv('PROXYCHAINS_CONF_FILE', '/etc/proxychains4.conf');
  const resolver = new NameResolver(() => track(spawnLookupProcess()));
  expect(await resolver.resolve(NAME)).toEqual(['127.0.0.1']);
  expect(children).toHaveLength(0);
});

test('L6: if `dns.lookup` throws, only that lookup fails', async () => {
  vi.spyOn(dns, 'lookup').mockImplementationOnce(() => {
    throw Object.assign(new Error('denied'), { code: 'ERR_ACCESS_DENIED' });
  });
  const resolver = new NameResolver();
  await expect(resolver.resolve(NAME)).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  expect(await resolver.resolve(NAME)).toEqual(['127.0.0.1']);
});

test.each([
  [['fe80::1', 'febf::1', '192.0.2.1', '2001:db8::1'], '192.0.2.1'],
  [['2001:db8::1', '192.0.2.1'], '2001:db8::1'],
  [['fe80::1'], 'fe80::1'],
])('L6: if its name has the addresses %j, a node listens on %s', async (addresses, expected) => {
  const found = addresses.map((address) => ({ address }));
  const lookup = (_: string, __: unknown, answer: (error: null, all: unknown) => void): void =>
    answer(null, found);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup);
  expect(await resolveListenHost('node1.test')).toBe(expected);
});
