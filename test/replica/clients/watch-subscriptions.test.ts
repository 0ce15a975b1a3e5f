/** C9: tests how a voter notifies clients that watch keys. */
import { memoryUsage } from 'node:process';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { compareBytes, concatBytes, prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import type { ReceivedRead } from '../../../src/replica/clients/client-responder.ts';
import { portableDigest } from '../../../src/crypto/digest.ts';
import type { QueuedRead } from '../../../src/replica/clients/read-queue.ts';
import {
  WatchSubscriptions,
  type WatchSubscriptionsDeps,
} from '../../../src/replica/clients/watch-subscriptions.ts';
import {
  decodeWatchNotification,
  encodeWatchQuery,
  resultDigestPrefix,
} from '../../../src/wire/watch-query.ts';
import { SOLE_CONNECTION, type ClientConnection } from '../../../src/replica/ports.ts';
import { encodeCommand } from '../../../src/key-value/command.ts';
import { encodeRecentChangesQuery } from '../../../src/key-value/recent-changes-query.ts';
import type { DueKeys } from '../../../src/machine/recent-changes/view.ts';
import { scan } from '../../../scripts/lib/fixtures/machine.ts';
import { FakeMachine } from '../fake-machine.ts';

const connectionOf = (client: string): ClientConnection => ({
  client: client as ClientId,
  connection: SOLE_CONNECTION,
});

class Voter {
  readonly machine: FakeMachine = new FakeMachine();
  readonly told: (readonly number[])[] = [];
  readonly queries: string[] = [];
  readonly values = new Map([['a', '1']]);
  role = 'reader';
  nowMs = 0;
  chargedUs = 0;
  hasRoom = true;
  /** The operations that a query costs. */
  work = 1;
  /** How often a subscription has waited in the queue of reads. */
  turns = 0;
  /** When the first value of an answer expires. */
  expiresMs = Infinity;
  readonly watched: WatchSubscriptions;

  constructor() {
    this.machine.query = (query) => {
      const key = new TextDecoder().decode(query);
      this.queries.push(key);
      const result = utf8([...this.values].filter(([name]) => name.startsWith(key)).join());
      const leftMs = this.expiresMs - this.nowMs;
      const holdsMs = leftMs > 0 ? leftMs : Infinity;
      const { work, machine } = this;
      return Promise.resolve({ applied: machine.applied.index, result, work, holdsMs });
    };
    const deps = {
      machine: this.machine,
      context: { digest: portableDigest },
      roleOf: () => this.role,
      nowMs: () => this.nowMs,
      charge: (_: unknown, us: number) => void (this.chargedUs += us),
      responder: {
        readReply: (_: unknown, __: unknown, result: Uint8Array) => {
          const changed = decodeWatchNotification(result);
          if (changed.ok) this.told.push(changed.value);
        },
      },
      enqueueRead: (_: unknown, { run, refuse }: QueuedRead) => {
        this.turns++;
        return this.hasRoom ? run() : refuse();
      },
    } as unknown as WatchSubscriptionsDeps;
    this.watched = new WatchSubscriptions(deps);
    this.machine.onItem((key) => this.watched.wrote(key));
  }

  /** A client watches keys, and has seen these answers. */
  async ask(
    seen: Readonly<Record<string, string>>,
    since = 1,
    nonce = 'n',
    client = 'c',
  ): Promise<void> {
    const watched = Object.entries(seen).map(([name, answer]) => {
      const key = utf8(name);
      const range = name.endsWith('/') ? prefixRange(key) : { start: key, end: null };
      const end = name.endsWith('/') ? range.end : concatBytes(key, Uint8Array.of(0));
      return {
        query: key,
        seen: resultDigestPrefix(portableDigest(utf8(answer))),
        start: range.start,
        end,
      };
    });
    const query = encodeWatchQuery({ since, watched });
    this.watched.subscribe(
      {
        statement: { client, nonce },
        from: connectionOf(client),
        query,
      } as unknown as ReceivedRead,
      {
        since,
        watched,
      },
    );
    await settled();
  }

  async write(key: string, value: string): Promise<void> {
    this.values.set(key, value);
    this.machine.wrote(utf8(key));
    this.machine.applied = { ...this.machine.applied, index: this.machine.applied.index + 1 };
    this.watched.applied();
    await settled();
  }
}

async function settled(): Promise<void> {
  for (let turns = 0; turns < 20; turns++) await Promise.resolve();
}

test('C9: a voter notifies a client once when an answer differs from the one that the client has', async () => {
  const voter = new Voter();
  await voter.ask({ a: 'a,1', 'p/': '' });
  expect(voter.told).toEqual([]);
  await voter.write('p/x', '1');
  await voter.write('p/x', '2');
  await voter.write('a', '2');
  expect(voter.told).toEqual([[1], [0]]);
  await voter.ask({ a: 'a,1' }, 1, 'late');
  expect(voter.told.at(-1)).toEqual([0]);
});

test('C9: writes to other keys cost nothing, and those that restore the same answer cause no notification', async () => {
  const voter = new Voter();
  await voter.ask({ a: 'a,1', 'p/': '' });
  const before = voter.queries.length;
  await voter.write('b', '1');
  await voter.write('ba', '1');
  expect(voter.queries.length).toBe(before);
  await voter.write('a', '1');
  expect(voter.told).toEqual([]);
});

test('C9: a voter that is behind the answer of the client waits until it has applied it', async () => {
  const voter = new Voter();
  await voter.ask({ a: 'a,2' }, 3);
  await voter.write('b', '1');
  expect(voter.told).toEqual([]);
  await voter.write('a', '2');
  expect(voter.told).toEqual([]);
  await voter.write('a', '3');
  expect(voter.told).toEqual([[0]]);
});

test('C9: a renewed subscription costs no reads, and misses no change', async () => {
  const voter = new Voter();
  await voter.ask({ a: 'a,1', 'p/': '' });
  await voter.ask({ a: 'a,1', 'p/': '' }, 1, 'renewed');
  expect(voter.queries).toHaveLength(2);
  voter.nowMs = limits.watchedMs;
  voter.watched.tick();
  await voter.ask({ a: 'a,1' }, 1, 'after all had ended');
  expect(voter.queries).toHaveLength(3);
  await voter.ask({ a: 'another answer' }, 1, 'with another answer');
  expect(voter.told).toEqual([[0]]);
  await voter.ask({ a: 'a,1' }, 1, 'renewed again');
  await voter.write('a', '2');
  // The voter notifies both subscriptions that still wait.
  expect(voter.told).toEqual([[0], [0], [0]]);
});

test('C9: the subscription of another client, which may have other rights, saves no read', async () => {
  const voter = new Voter();
  await voter.ask({ a: 'a,1' });
  await voter.ask({ a: 'a,1' }, 1, 'n', 'another client');
  expect(voter.queries).toHaveLength(2);
});

test('X3: a voter notifies when a value of the answer expires, also when nobody writes', async () => {
  const voter = new Voter();
  voter.expiresMs = 300;
  await voter.ask({ a: 'a,1' });
  voter.nowMs = 299;
  voter.watched.tick();
  await settled();
  expect(voter.queries).toHaveLength(1);
  voter.values.delete('a');
  voter.nowMs = 300;
  voter.watched.tick();
  await settled();
  expect(voter.told).toEqual([[0]]);
});

test('X3: a voter notifies of an expiry although the subscription was renewed since its last read', async () => {
  const voter = new Voter();
  voter.expiresMs = 1.5 * limits.watchedMs;
  await voter.ask({ a: 'a,1' });
  for (const [at, nonce] of ['second', 'third'].entries()) {
    voter.nowMs = 0.7 * (at + 1) * limits.watchedMs;
    await voter.ask({ a: 'a,1' }, 1, nonce);
    voter.watched.tick();
  }
  voter.values.delete('a');
  voter.nowMs = voter.expiresMs;
  voter.watched.tick();
  await settled();
  expect(voter.told).toEqual([[0], [0]]);
});

test('C9: a client with too many reads is notified of a change later', async () => {
  const voter = new Voter();
  await voter.ask({ a: 'a,1' });
  voter.hasRoom = false;
  await voter.write('a', '2');
  voter.hasRoom = true;
  voter.watched.tick();
  await settled();
  expect(voter.told).toEqual([[0]]);
});

test('C9: the processes of one key may have thousands of subscriptions, which expire', async () => {
  const voter = new Voter();
  for (let at = 0; at < 4_000; at++) await voter.ask({ a: 'a,1' }, 1, `n${at}`);
  expect(voter.told).toEqual([]);
  voter.nowMs = limits.watchedMs;
  voter.watched.tick();
  await voter.write('a', '2');
  await voter.ask({ a: 'a,2' }, 1, 'again');
  expect(voter.told).toEqual([]);
});

test(
  'C9: short queries count with the memory that watching them takes, and their key gives way to another',
  { tags: 'long' },
  async () => {
    const voter = new Voter();
    const { watchedPerSubscriptionMax: length, watchedBytesMax } = limits;
    const seenFrom = (first: number): Record<string, string> =>
      Object.fromEntries(Array.from({ length }, (_, at) => [`k${first + at}`, '']));
    let held = 0;
    // The voter has not applied entry 9, so it evaluates nothing.
    for (; voter.told.length === 0 && held * 128 < watchedBytesMax; held += length)
      await voter.ask(seenFrom(held), 9, `n${held}`);
    expect(voter.told).toEqual([[]]);
    expect(held).toBeGreaterThan(170_000);
    await voter.ask(seenFrom(held), 1, 'n', 'other');
    await voter.write(`k${held}`, '2');
    await expect.poll(() => voter.told).toEqual([[], [], [0]]);
  },
);

test.for([
  [512, 30, 160_000],
  [260, 200, 100_000],
  [1, 30, 25_000],
] as const)(
  'C9: subscriptions of %i keys of %i bytes stay within their memory, which holds %i keys',
  { tags: 'long' },
  async ([length, keyBytes, heldMin]) => {
    setFlagsFromString('--expose-gc');
    const usedBytes = (): number => {
      // The second collection waits until the first has freed its buffers.
      runInNewContext('gc(); gc()');
      return memoryUsage().heapUsed + memoryUsage().arrayBuffers;
    };
    const voter = new Voter();
    let held = 0;
    for (; voter.told.length === 0; held += length) {
      const keys = Array.from(
        { length },
        (_, at) => [`${held + at}`.padStart(keyBytes), ''] as const,
      );
      await voter.ask(Object.fromEntries(keys), 9, `n${held}`, `c${held % 61}`);
    }
    expect(held).toBeGreaterThan(heldMin);
    const fullBytes = usedBytes();
    voter.watched.clear();
    const share = (fullBytes - usedBytes()) / limits.watchedBytesMax;
    expect(share).toBeGreaterThan(0.5);
    expect(share).toBeLessThan(1);
  },
);

test('C9: a client that repeats its subscription is notified again of what has changed', async () => {
  const voter = new Voter();
  const seen = { a: 'a,1', 'p/': '' };
  await voter.ask(seen);
  await voter.write('p/x', '1');
  await voter.ask(seen);
  expect(voter.told).toEqual([[1], [1]]);
});

test('C9: a repeated subscription expires in time, although reads for its first copy were still in flight', async () => {
  const voter = new Voter();
  const { query } = voter.machine;
  let answer = (): void => undefined;
  voter.machine.query = async (...asked) => {
    await new Promise<void>((resolve) => (answer = resolve));
    return query(...asked);
  };
  await voter.ask({ a: 'a,1' });
  const first = answer;
  voter.watched.drop(connectionOf('c'));
  await voter.ask({ a: 'a,1' });
  voter.machine.query = query;
  first();
  answer();
  await settled();
  voter.nowMs = limits.watchedMs;
  voter.watched.tick();
  await voter.write('a', '2');
  expect(voter.told).toEqual([]);
});

test('C9: a voter reads again after each write in a range, and prefixes cost no search', async () => {
  const byte = fc.constantFrom(0, 1, 0xfe, 0xff);
  const key = fc.array(byte, { maxLength: 3 });
  await fc.assert(
    fc.property(key, fc.option(key), key, async (from, to, written) => {
      const [start, end, wrote] = [from, to, written].map(
        (bytes) => bytes && Uint8Array.from(bytes),
      );
      const voter = new Voter();
      const isPrefix = to === null;
      const range = isPrefix ? prefixRange(start!) : { start: start!, end: end! };
      const watched = [
        { query: utf8('a'), seen: resultDigestPrefix(portableDigest(utf8('a,1'))), ...range },
      ];
      const query = encodeWatchQuery({ since: 1, watched });
      voter.watched.subscribe(
        {
          statement: { client: 'c', nonce: 'n' },
          from: connectionOf('c'),
          query,
        } as unknown as ReceivedRead,
        { since: 1, watched },
      );
      await settled();
      const before = voter.queries.length;
      voter.watched.wrote(wrote!);
      voter.watched.applied();
      await settled();
      const isIn =
        compareBytes(wrote!, range.start) >= 0 &&
        (range.end === null || compareBytes(wrote!, range.end) < 0);
      if (isIn || isPrefix) expect(voter.queries.length - before).toBe(Number(isIn));
    }),
  );
});

test('C9: a write costs no more steps, however many other prefixes are watched', async () => {
  const voter = new Voter();
  const lookups = (): number => {
    const get = vi.spyOn(Map.prototype, 'get');
    voter.watched.wrote(utf8('x'.repeat(100)));
    const { length } = get.mock.calls;
    get.mockRestore();
    return length;
  };
  await voter.ask({ a: 'a,1' });
  const before = lookups();
  const prefixes = Array.from({ length: 50 }, (_, length) => `${'p'.repeat(length)}/`);
  await voter.ask(Object.fromEntries(prefixes.map((prefix) => [prefix, ''] as const)));
  expect(lookups()).toBe(before);
});

test.each([
  { work: 1, turns: 1 },
  { work: limits.entryReadsMax, turns: 2 },
])('L2: two queries of $work operations take $turns turns', async ({ work, turns }) => {
  const voter = new Voter();
  voter.work = work;
  await voter.ask({ a: 'outdated', b: 'outdated' }, 0);
  expect([voter.queries, voter.turns]).toEqual([['a', 'b'], turns]);
  expect(voter.told.flat()).toEqual([0, 1]);
});

test('C9, L2: a client is charged for a bounded number of comparisons with older watchers', async () => {
  const voter = new Voter();
  const charges: number[] = [];
  for (let count = 0; count < 3_000; count++) {
    voter.chargedUs = 0;
    await voter.ask({ a: '' }, 9, `n${count}`, `c${count % 2}`);
    charges.push(voter.chargedUs);
  }
  expect(charges[2_000]).toBeGreaterThan(charges[1_000]!);
  expect(charges[2_999]).toBe(charges[2_500]);
});

test.for([
  ['a get', encodeCommand({ type: 'get', key: utf8('p/a') }), ['p/a']],
  ['a scan', encodeCommand(scan('p/', 'p0', 1)), ['p/a', 'p/b']],
  ['any other query', utf8('x'), ['bank/a', 'cash/a', 'p/a', 'p/b']],
] as const)(
  'P2: a role with prefixes does not choose which writes make %s due',
  async ([, query, expected]) => {
    const voter = new Voter();
    voter.role = 'reader:p/';
    const read = {
      statement: { client: 'c', nonce: 'n' },
      from: connectionOf('c'),
    } as ReceivedRead;
    const seen = resultDigestPrefix(portableDigest(utf8('')));
    voter.watched.subscribe(read, {
      since: 0,
      watched: [{ query, seen, ...prefixRange(utf8('bank/')) }],
    });
    await settled();
    const causes: string[] = [];
    for (const key of ['bank/a', 'cash/a', 'p/a', 'p/b']) {
      voter.queries.length = 0;
      await voter.write(key, '1');
      if (voter.queries.length > 0) causes.push(key);
    }
    expect(causes).toEqual(expected);
  },
);

/** A voter whose client follows `p/`. Each answer is the one that the client has seen. */
function voterWithFeed() {
  const voter = new Voter();
  const recentChanges = {
    quarters: 0,
    due: [] as DueKeys,
    dueKeys: (): DueKeys => recentChanges.due,
  };
  Object.assign(voter.machine, { recentChanges });
  voter.role = 'reader:p/';
  const range = prefixRange(utf8('p/'));
  const query = encodeRecentChangesQuery({ type: 'peek', ...range, after: 0, replacedOf: 0 });
  const seen = resultDigestPrefix(portableDigest(utf8('')));
  const subscribe = (nonce: string): void => {
    const read = { statement: { client: 'c', nonce }, from: connectionOf('c'), query };
    const watched = [{ query, seen, ...prefixRange(utf8('secret/')) }];
    voter.watched.subscribe(read as unknown as ReceivedRead, { since: 0, watched });
  };
  const evaluationsAfter = async (act: () => unknown): Promise<number> => {
    voter.queries.length = 0;
    await act();
    voter.watched.tick();
    await settled();
    return voter.queries.length;
  };
  return { voter, recentChanges, subscribe, evaluationsAfter };
}

test('C17: a peek is evaluated after a write or an expiry in its own range, and after a quarter of the table', async () => {
  const { voter, recentChanges, subscribe, evaluationsAfter } = voterWithFeed();
  await evaluationsAfter(() => subscribe('n'));
  const counts = [
    await evaluationsAfter(() => voter.write('secret/a', '')),
    await evaluationsAfter(() => voter.write('p/a', '')),
    await evaluationsAfter(() => (recentChanges.due = [utf8('q/a')])),
    await evaluationsAfter(() => (recentChanges.due = [utf8('p/a')])),
    await evaluationsAfter(() => undefined),
    await evaluationsAfter(() => recentChanges.quarters++),
    await evaluationsAfter(() => (recentChanges.due = null)),
  ];
  expect(counts).toEqual([0, 1, 0, 1, 0, 1, 1]);
});

test('C16: each renewal of a peek is evaluated, so that a follower keeps replaced records', async () => {
  const { subscribe, evaluationsAfter } = voterWithFeed();
  for (const nonce of ['first', 'renewed'])
    expect(await evaluationsAfter(() => subscribe(nonce))).toBe(1);
});
