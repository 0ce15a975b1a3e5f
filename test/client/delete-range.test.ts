/** Tests `deleteRange`. */
import { expect, test } from 'vitest';
import type { CliError } from '../../src/cli/cli-error.ts';
import { toCliErrorIfKnown } from '../../src/cli/known-error.ts';
import { messageWithHint } from '../../src/cli/report-error.ts';
import type { ScanRange } from '../../src/client/api.ts';
import { keyText } from '../../src/client/readable.ts';
import { FakeCluster } from './fake-cluster.ts';
import { clusterWithKeys, RANGE } from './feed/feed-cluster.ts';

const MANY = Array.from({ length: 600 }, (_, at) => `k${1_000 + at}`);

test.for<[ScanRange, string]>([
  [{ prefix: 'm/b' }, 'a c'],
  [{ prefix: 'm/x' }, 'a b bb c'],
  [{ start: 'm/b', end: 'm/c' }, 'a c'],
  [{ prefix: 'm/', start: 'm/bb' }, 'a b'],
])('deleteRange(%o) leaves %s', async ([range, left]) => {
  const { cluster, client } = await clusterWithKeys(['a', 'b', 'bb', 'c']);
  const deleted = 4 - left.split(' ').length;
  expect(await cluster.until(client.deleteRange(range))).toEqual({ deleted });
  const { items } = await cluster.until(client.scanPage(RANGE));
  expect(items.map((item) => keyText(item).slice(2)).join(' ')).toBe(left);
});

test('deleteRange passes the ends of pages, and fits into a small queue', async () => {
  const { cluster, client } = await clusterWithKeys(MANY, new FakeCluster(), {
    queueCommandsMax: 100,
  });
  expect(await cluster.until(client.deleteRange(RANGE))).toEqual({ deleted: MANY.length });
  expect((await cluster.until(client.scanPage(RANGE))).items).toEqual([]);
});

test.for<unknown>([
  undefined,
  {},
  'm/',
  { prefix: '' },
  { prefix: undefined },
  { prefix: new Uint8Array() },
  { prefix: '', start: 'm/' },
  { start: '' },
  { start: '', end: null },
  { start: '', end: 'z' },
  { start: 'a', end: '' },
  { start: 'm/' },
  { end: 'n' },
  { start: 'm/', end: undefined },
  { start: 'm/', end: null },
  { start: undefined, end: 'n' },
  { prefix: 'm/', start: undefined },
  { prefix: 'm/', start: '' },
  { prefix: 'm/', end: undefined },
  { prefix: undefined, start: 'a', end: 'n' },
  { prefx: 'm/' },
  { start: 'a', edn: 'b' },
])('deleteRange refuses %o, and sends nothing', async (range) => {
  const { cluster, client } = await clusterWithKeys('a');
  const { index } = cluster.machine;
  await expect(cluster.until(client.deleteRange(range as ScanRange))).rejects.toMatchObject({
    code: 'invalid-argument',
    outcome: 'not-applied',
  });
  expect(cluster.machine.index).toBe(index);
});

test.for(['if', 'compares'])(
  'a transaction whose %s is undefined deletes nothing',
  async (name) => {
    const { cluster, client } = await clusterWithKeys('a');
    const then = [{ type: 'delete', key: 'm/a' }] as const;
    await expect(cluster.until(client.transaction({ [name]: undefined, then }))).rejects.toThrow(
      `transaction.${name} is undefined`,
    );
    expect((await cluster.until(client.get('m/a'))).value).not.toBeNull();
  },
);

test('a signal is reported with the keys that are gone', async () => {
  const { cluster, client, clock } = await clusterWithKeys(MANY);
  const stop = new AbortController();
  const isGone = () => cluster.machine.valueAt(`m/${MANY[300]}`) === null;
  const stopWatching = clock.every(1, () => isGone() && stop.abort('SIGINT'));
  const deletion = client.deleteRange(RANGE, { signal: stop.signal }).catch(toCliErrorIfKnown);
  const error = (await cluster.until(deletion)) as CliError;
  stopWatching();
  expect([error.exitCode, error.outcome]).toEqual([130, 'unknown']);
  expect(messageWithHint(error)).toMatch(
    /^stopped by SIGINT; some keys are gone \(at least \d+\), and it is safe to repeat the deletion$/u,
  );
});

test('after a failure, deleteRange says that keys are gone, and a second call deletes the rest', async () => {
  const { cluster, client, clock } = await clusterWithKeys(MANY);
  const stop = new AbortController();
  const { requests } = cluster.node(1);
  const before = requests.length;
  const sent = () => requests.slice(before).reduce((sum, one) => sum + one.statement.count, 0);
  const stopWatching = clock.every(1, () => sent() > 256 && stop.abort());
  await expect(
    cluster.until(client.deleteRange(RANGE, { signal: stop.signal })),
  ).rejects.toMatchObject({
    code: 'aborted',
    outcome: 'unknown',
    message: expect.stringMatching(
      /^some keys are gone \(at least \d+\), and it is safe to repeat(?!.*Nothing was applied)/u,
    ) as unknown,
  });
  stopWatching();
  await cluster.until(client.deleteRange(RANGE));
  expect((await cluster.until(client.scanPage(RANGE))).items).toEqual([]);
});
