/**
 * W22: work grows with the sum of two counts, never with their product. Each load runs at two sizes, ten times apart.
 * V8 counts the calls of all functions in `src/`, so each comparison and each record read counts, wherever it is made.
 *
 * @module-tag long
 */
import { Session } from 'node:inspector/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EtcdServicesFixture, nextTurn, turnsUntil, upTo } from './services-fixture.ts';

/** Ten times the counts make ten times the sum, a little more with a logarithm, and a hundred times the product. */
const GROWTH_MAX = 16;

const profiler = new Session();

beforeAll(async () => {
  profiler.connect();
  await profiler.post('Profiler.enable');
  await profiler.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
});

afterAll(() => profiler.disconnect());

/** The function calls since the last use. `npm run check` runs the build in place of the source. */
async function takeCallCount(): Promise<number> {
  const { result } = await profiler.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => /\/(src|dist)\//u.test(url) && !url.includes('/node_modules/'))
    .flatMap(({ functions }) => functions)
    .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
}

/** Prepares a load of some size, and returns the part that is measured. */
type Load = (server: EtcdServicesFixture, size: number) => Promise<() => Promise<unknown>>;

async function growthOf(load: Load, small: number): Promise<number> {
  const workAt = async (size: number): Promise<number> => {
    using server = await EtcdServicesFixture.open();
    const run = await load(server, size);
    await takeCallCount();
    await run();
    return await takeCallCount();
  };
  const first = await workAt(small);
  expect(first).toBeGreaterThan(small);
  return (await workAt(10 * small)) / first;
}

const bytes = (text: string): Buffer => Buffer.from(text);
const oneKey = (name: string): object => ({ key: bytes(`${name}/`) });
const prefix = (name: string): object => ({ key: bytes(`${name}/`), range_end: bytes(`${name}0`) });
const busyKeys = (count: number): readonly string[] => upTo(count).map((at) => `busy/${at}`);

/** Creates watches on one stream, and counts what it receives. */
function watch(server: EtcdServicesFixture, requests: readonly object[]) {
  const got = { created: 0, events: 0, progress: 0 };
  const send = server.stream('watch', ({ created, events }) => {
    if (created === true) got.created++;
    else if (events === undefined) got.progress++;
    else got.events += events.length;
  });
  for (const create_request of requests) send({ create_request });
  return { got, send };
}

/** Watches of quiet keys resume in the past. The last writes show that all have caught up. */
function resuming(
  keysOf: (name: string) => object,
  startOf: (at: number, size: number) => number,
): Load {
  return async (server, size) => {
    await server.putAll(busyKeys(size));
    await server.putAll(upTo(size).map((at) => `${at}/`));
    const requests = upTo(size).map((at) => ({
      ...keysOf(String(at)),
      start_revision: startOf(at, size),
    }));
    return () => {
      const { got } = watch(server, requests);
      return turnsUntil(() => got.events === size);
    };
  };
}

/** Writes one key after the other, so that each write is a batch of its own. */
async function writeSlowly(server: EtcdServicesFixture, count: number): Promise<void> {
  for (const key of busyKeys(count)) {
    await server.putAll([key]);
    await nextTurn();
  }
}

const NAME = bytes('lock');

/** Each lease takes the lock and gives it up. All wait behind the first. */
async function passLock(server: EtcdServicesFixture, leases: readonly number[]): Promise<void> {
  await Promise.all(
    leases.map(async (lease) => {
      const { key } = await server.call('lock', { name: NAME, lease });
      await server.call('unlock', { key });
    }),
  );
}

const LOADS: readonly (readonly [string, number, Load])[] = [
  ['resumed watches of keys, and past writes', 200, resuming(oneKey, () => 2)],
  ['resumed watches of prefixes, and past writes', 100, resuming(prefix, () => 2)],
  [
    'watches that resume at different revisions, and past writes',
    30,
    resuming(oneKey, (at, size) => size + 2 - at),
  ],
  [
    'watches of prefixes, and new writes',
    60,
    async (server, size) => {
      const { got } = watch(
        server,
        upTo(5 * size)
          .map(String)
          .map(prefix),
      );
      await turnsUntil(() => got.created === 5 * size);
      return () => writeSlowly(server, size);
    },
  ],
  [
    'watches of a program that reads nothing, and new writes',
    40,
    async (server, size) => {
      let events = 0;
      const send = server.stream('watch', (response) => {
        events += response.events?.length ?? 0;
        return new Promise(() => undefined);
      });
      await server.putAll(['large/'], { value: Buffer.alloc(1_048_576) });
      const create_request = { ...oneKey('large'), start_revision: 2 };
      for (let at = 0; at < 10 * size; at++) send({ create_request });
      await turnsUntil(() => events > 0);
      await writeSlowly(server, 30);
      return () => writeSlowly(server, size);
    },
  ],
  [
    'watches, and requests for progress',
    50,
    async (server, size) => {
      const { got, send } = watch(
        server,
        upTo(5 * size)
          .map(String)
          .map(oneKey),
      );
      await turnsUntil(() => got.created === 5 * size);
      return async () => {
        for (const count of upTo(size)) {
          send({ progress_request: {} });
          await turnsUntil(() => got.progress === count);
        }
      };
    },
  ],
  [
    'calls that wait for a lock, and its handovers',
    20,
    async (server, size) => {
      await server.grantAll(upTo(size));
      return () => passLock(server, upTo(size));
    },
  ],
  [
    'calls that take a free lock, and its past holders',
    10,
    async (server, size) => {
      await server.grantAll([1]);
      await server.putAll(upTo(10 * size).map((at) => `lock/past${at}`));
      await server.call('deleteRange', prefix('lock'));
      return async () => {
        for (let at = 0; at < size; at++) await passLock(server, [1]);
      };
    },
  ],
  [
    'calls that observe or ask for a leader, and candidates',
    15,
    async (server, size) => {
      await server.putAll(upTo(size).map((at) => `lock/${at}`));
      return async () => {
        let reports = 0;
        for (let at = 0; at < size; at++) server.stream('observe', () => reports++)({ name: NAME });
        await Promise.all(upTo(size).map(() => server.call('leader', { name: NAME })));
        await turnsUntil(() => reports === size);
      };
    },
  ],
  [
    'calls that ask for the TTL of a lease, and its keys',
    30,
    async (server, size) => {
      await server.grantAll([1]);
      await server.putAll(busyKeys(size), { lease: 1 });
      return () => Promise.all(upTo(size).map(() => server.call('leaseTimeToLive', { ID: 1 })));
    },
  ],
];

test.for(LOADS)('W22: work grows with the sum of %s', async ([, size, load]) => {
  expect(await growthOf(load, size)).toBeLessThan(GROWTH_MAX);
});

test('W22: the event loop goes on while many watches get their events', async () => {
  using server = await EtcdServicesFixture.open();
  const [watches, writes] = [400, 500];
  const { got } = watch(
    server,
    upTo(watches).map(() => prefix('busy')),
  );
  await turnsUntil(() => got.created === watches);
  void server.putAll(busyKeys(writes));
  let [last, mostInTurn] = [0, 0];
  await turnsUntil(() => {
    [last, mostInTurn] = [got.events, Math.max(mostInTurn, got.events - last)];
    return last === watches * writes;
  });
  // The server yields after 16,384 events. It can run twice between two looks of this test.
  expect(mostInTurn).toBeLessThan(2 * 17_000);
});
