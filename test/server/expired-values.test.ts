/** A7, X2: a scan that is ordered in the log is charged for the expired values that its entry deletes. */
import { expect, onTestFinished, test } from 'vitest';
import { fromUtf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { retryModeOf } from '../../src/client/queue.ts';
import { errorResult } from '../../src/machine/error-result.ts';
import { startTestCluster } from '../../src/library/index.ts';

const PATIENT = { timeoutMs: 120_000 };
const TTL_MS = 3_600_000;

/** A client of a node on which large values have just expired, between the keys `a` and `z`. */
async function afterExpiry(mebibytes: number) {
  const cluster = await startTestCluster({ nodes: 1, checkDeterminism: false });
  onTestFinished(() => cluster.stop());
  const client = cluster.client();
  const value = new Uint8Array(limits.valueBytesMax);
  for (const key of ['a', 'z']) await client.put(key, key, PATIENT);
  for (let n = 0; n < mebibytes; n++)
    await client.put(`cache/${n}`, value, { ttlMs: TTL_MS, ...PATIENT });
  cluster.advance(2 * TTL_MS);
  return client;
}

const keysOf = (items: readonly { key: Uint8Array }[]) => items.map(({ key }) => fromUtf8(key));

test('X3: reads follow the clock of a test cluster', async () => {
  const client = await afterExpiry(1);
  expect((await client.get('cache/0')).value === null).toBe(true);
});

test('A7: the client repeats a scan that has exceeded its bytes, but no command that may do so again', () => {
  const exceeded = errorResult('too-many-operations');
  expect(retryModeOf('scan', exceeded, 1)).toBe('alone');
  expect(retryModeOf('command', exceeded, 1)).toBe(null);
});

test('X2: a watch does not take its prefix for too large after large values have expired', async () => {
  const watch = (await afterExpiry(18)).watch({ prefix: '' }, PATIENT);
  const first = await watch.next();
  expect(first.done === true ? null : keysOf(first.value.items)).toEqual(['a', 'z']);
  await watch.return?.();
});

test('X2: a page is not empty after large values have expired', async () => {
  const page = await (await afterExpiry(18)).scanPage({ start: 'b' }, PATIENT);
  expect([keysOf(page.items), page.next]).toEqual([['z'], null]);
});

test(
  'X2: a scan succeeds after more has expired than a command may read',
  { tags: 'long' },
  async () => {
    const items = [];
    for await (const item of (await afterExpiry(420)).scan({}, PATIENT)) items.push(item);
    expect(keysOf(items)).toEqual(['a', 'z']);
  },
);
