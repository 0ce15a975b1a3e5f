/** A program may reuse, change or transfer each array that it has passed to a client, or has got from it. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { openClient, readCluster, type TangaroaClient } from '../../src/library/index.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { sealerOf, sealingKeys } from '../support/sealing.ts';

let stage: BackupFixture;
let client: TangaroaClient;

/** Overwrites all arrays of a call as soon as it has begun. */
function reusing<T>(call: (bytes: (text: string) => Uint8Array) => T): T {
  const arrays: Uint8Array[] = [];
  const result = call((text) => arrays[arrays.push(utf8(text)) - 1]!);
  for (const array of arrays) array.fill(0x7a);
  return result;
}

function arraysIn(value: unknown): Uint8Array[] {
  if (value instanceof Uint8Array) return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(arraysIn) : [];
}

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const options = await readCluster(stage.path('old'));
  client = openClient({ ...options, sealer: sealerOf(sealingKeys('s', 'one')) });
  options.secretKey.fill(0);
  for (const key of ['a', 'b', 's']) await reusing((bytes) => client.put(bytes(key), bytes('1')));
});

afterAll(async () => {
  await client.close();
  await stage[Symbol.asyncDispose]();
});

test.for(['a', 's'])('calls for the key %s copy their arguments', async (key) => {
  const value = utf8('1');
  expect(await reusing((bytes) => client.get(bytes(key)))).toMatchObject({ value });
  const scan = reusing((bytes) => client.scan({ prefix: bytes(key) }));
  const watch = reusing((bytes) => client.watch(bytes(key)));
  for (const answers of [scan, watch])
    expect((await answers.next()).value).toMatchObject({ value });
  const { results } = await reusing((bytes) =>
    client.transaction({
      if: [{ key: bytes(key), value: bytes('1') }],
      then: [{ type: 'get', key: bytes(key) }],
    }),
  );
  expect(results).toMatchObject([{ value }]);
  await expect(reusing((bytes) => client.increment(bytes(key)))).rejects.toMatchObject({
    call: `increment "${key}"`,
  });
});

test('each array of an answer has a buffer of its own', async () => {
  const arrays = arraysIn(
    await Promise.all([
      client.get('a'),
      client.get('a'),
      client.scanPage({}, { limit: 2 }),
      client.transaction({ then: [{ type: 'get', key: 'b' }] }),
    ]),
  );
  expect(new Set(arrays.map(({ buffer }) => buffer)).size).toBe(8);
  for (const { buffer, length } of arrays) expect(buffer.byteLength).toBe(length);
});
