/**
 * `test/faulty-network` has the tests with name servers.
 *
 * @module-tag long
 */
import dns from 'node:dns';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test, vi } from 'vitest';
import { NameResolver, resolveListenHost } from '../../src/network/lookup.ts';

/** Node.js takes this for a name, and the system resolves it without asking a server. */
const NAME = '127.1';
const [OLD, NEW] = ['192.0.2.1', '192.0.2.2'];

afterEach(() => void vi.unstubAllEnvs());

/** A resolver whose lookups end only when the test says so, and whose direct queries find the names in `zone`. */
function stage(isNative = true) {
  const lookups: { host: string; done: (error: unknown, found?: unknown) => void }[] = [];
  const lookup = (host: string, _: unknown, done: () => void): unknown =>
    lookups.push({ host, done });
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup);
  const zone = new Map<string, string[]>();
  const { prototype } = dns.promises.Resolver;
  const queries = vi
    .spyOn(prototype, 'resolve4')
    .mockImplementation(async (host) => zone.get(host) ?? []);
  vi.spyOn(prototype, 'resolve6').mockRejectedValue(new Error('no data'));
  const resolver = new NameResolver(() => isNative);
  return {
    zone,
    resolver,
    queries,
    running: (): string[] => lookups.map(({ host }) => host),
    /** Resolves to the addresses, or to the code of the error. */
    resolve: (host: string, waitMs = 5_000): Promise<unknown> =>
      resolver
        .resolve(host, AbortSignal.timeout(waitMs))
        .catch(({ code }: { code: unknown }) => code),
    /** Ends a lookup with an address or the code of an error. */
    end: async (host: string, result: string): Promise<void> => {
      const [ended] = lookups.splice(
        lookups.findIndex((each) => each.host === host),
        1,
      );
      expect(ended?.host).toBe(host);
      if (result.startsWith('E')) ended?.done(Object.assign(new Error(result), { code: result }));
      else ended?.done(null, [{ address: result }]);
      await sleep(10);
    },
  };
}

test('L6: callers share the lookup of a name, and each can stop waiting', async () => {
  const { resolve, running, end } = stage();
  const patient = resolve('a');
  expect(await resolve('a', 1)).toBe(DOMException.TIMEOUT_ERR);
  expect(await resolve('::1')).toEqual(['::1']);
  expect(running()).toEqual(['a']);
  await end('a', OLD);
  expect(await patient).toEqual([OLD]);
});

test.each([
  [NEW, [NEW]],
  ['EAI_AGAIN', [OLD]],
  ['ENOTFOUND', 'ENOTFOUND'],
])(
  'L6: a dial takes the last good addresses while a lookup runs. After %s, it gets %j',
  async (result, expected) => {
    const { resolve, end } = stage();
    await Promise.all([resolve('a'), end('a', OLD)]);
    expect(await resolve('a')).toEqual([OLD]);
    const next = resolve('a');
    await end('a', result);
    expect(await next).toEqual(expected);
  },
);

test('L6: names that have failed or were slow share one slot, and a name that only waited does not', async () => {
  const { resolve, running, end } = stage();
  const names = ['failed', 'slow', 'waited'];
  for (const name of names) void resolve(name);
  await sleep(1_100);
  expect(running()).toEqual(['failed', 'slow']);
  await end('failed', 'EAI_AGAIN');
  await end('slow', OLD);
  await end('waited', OLD);
  for (const name of names) void resolve(name);
  expect(running()).toEqual(['failed', 'waited']);
  await end('waited', OLD);
  expect(running()).toEqual(['failed']);
  void resolve('slow');
  await end('failed', OLD);
  expect(running()).toEqual(['slow']);
});

test('L6: lookups that no dial awaits stay queued, so they cannot delay an exit, and keep their turn', async () => {
  const { resolve, running, end } = stage();
  await Promise.all(['a', 'b', 'c', 'd', 'e'].map((name) => resolve(name, 1)));
  await end('a', OLD);
  expect(running()).toEqual(['b']);
  const last = resolve('e');
  expect(running()).toEqual(['b', 'c']);
  await end('b', OLD);
  expect(running()).toEqual(['c', 'd']);
  await end('c', OLD);
  await end('e', NEW);
  expect(await last).toEqual([NEW]);
});

test('L6: while two names hold both threads, a direct query finds a third', async () => {
  const { resolve, zone, queries } = stage();
  zone.set('c', [NEW]);
  for (const name of ['a', 'b']) void resolve(name, 1);
  expect(queries).not.toHaveBeenCalled();
  expect(await resolve('c')).toEqual([NEW]);
  expect(await resolve('c')).toEqual([NEW]);
  expect(queries).toHaveBeenCalledTimes(1);
});

test('L6: the answer of a direct query is a guess, which the lookup replaces', async () => {
  const { resolver, resolve, zone, end } = stage();
  zone.set('a', [OLD]);
  const certain = resolver.resolve('a', undefined, false);
  expect([await resolve('a'), resolver.isGuessed('a')]).toEqual([[OLD], true]);
  await end('a', NEW);
  expect([await certain, resolver.isGuessed('a')]).toEqual([[NEW], false]);
});

test('L6: a larger thread pool gives more slots', () => {
  vi.stubEnv('UV_THREADPOOL_SIZE', '16');
  const { resolve, running } = stage();
  for (const name of 'abcde') void resolve(name, 1);
  expect(running()).toHaveLength(4);
});

test("L6: a program's own `dns.lookup` gets all names, and is not bypassed", async () => {
  const { resolve, running, queries } = stage(false);
  await Promise.all(['a', 'b', 'c'].map((name) => resolve(name, 1_400)));
  expect(running()).toHaveLength(3);
  expect(queries).not.toHaveBeenCalled();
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
