import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { nextPossibleKey, toKeySelector } from '../../../src/etcd/api/kv/keys.ts';
import { EtcdApiFixture } from './api-fixture.ts';

test('an end of a range that is longer than any key stands for the next possible key', () => {
  const longest = new Uint8Array(limits.keyBytesMax).fill(0x6b);
  const next = longest.slice();
  next[next.length - 1] = 0x6c;
  const end = Uint8Array.of(0x6d);
  expect(toKeySelector(nextPossibleKey(longest), end)).toEqual({ isRange: true, start: next, end });
  expect(toKeySelector(longest, nextPossibleKey(longest))).toEqual({
    isRange: true,
    start: longest,
    end: next,
  });
  const last = new Uint8Array(limits.keyBytesMax).fill(0xff);
  expect(toKeySelector(longest, nextPossibleKey(last))).toEqual({
    isRange: true,
    start: longest,
    end: null,
  });
});

test('a range that begins after the last possible key is empty', async () => {
  await using stage = await EtcdApiFixture.open();
  const post = async (call: string, length: number): Promise<unknown> => {
    const body = JSON.stringify({
      key: Buffer.alloc(length, 0xff).toString('base64'),
      range_end: 'AA==',
    });
    const response = await fetch(`http://${stage.server.address}/v3/kv/${call}`, {
      method: 'POST',
      body,
    });
    return Object.keys((await response.json()) as object);
  };
  await post('put', limits.keyBytesMax);
  expect(await post('range', limits.keyBytesMax + 1)).toEqual(['header']);
  expect(await post('deleterange', limits.keyBytesMax + 1)).toEqual(['header']);
  expect(await post('range', limits.keyBytesMax)).toContain('kvs');
});

test('a compared value that is longer than any value is refused', async () => {
  await using stage = await EtcdApiFixture.open();
  const compare = [{ key: 'a', target: 'VALUE', value: 'x'.repeat(limits.valueBytesMax + 1) }];
  expect(await stage.call('Txn', { compare })).toEqual({
    code: 3,
    details: 'etcdserver: request is too large',
  });
});
