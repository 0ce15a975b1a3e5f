import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { nextPossibleKey, toKeySelector } from '../../../src/etcd/api/kv/keys.ts';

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
