import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { findNewestWrite, findWriteInHistory } from '../../../src/etcd/machine/stored-writes.ts';
import { DamagedState, type RawStoreReader } from '../../../src/machine/raw.ts';

test('D1: the error for a damaged record names its key', () => {
  const state = { find: () => Uint8Array.of(1) } as Partial<RawStoreReader> as RawStoreReader;
  const id = { revision: 2, place: 0 };
  expect(() => findWriteInHistory(state, id)).toThrow(DamagedState);
  expect(() => findWriteInHistory(state, id)).toThrow(
    'record of a write (76000000000000000200000000)',
  );
  expect(() => findNewestWrite(state, utf8('a'))).toThrow('record of a key (6b61)');
});
