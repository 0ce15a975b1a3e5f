/** Chooses the next operation. Keys and values follow from its number, so they are the same in every run. */
import { readFileSync } from 'node:fs';
import type { DriverClient, Workload } from '../contract.ts';

/** Also rejects if the response is not the expected one. */
export type ClientOperation = (client: DriverClient) => Promise<unknown>;

export interface OperationSource {
  next: () => ClientOperation | null;
}

/** `writeEveryKey` writes all of these keys before they are read. */
export const DEFAULT_KEY_COUNT = 4_096;
const READ_SHARE = 0.95;
const POOL_BYTES = 1 << 20;

/** Each size of values has its own keys, so a read knows the length of its answer. */
const keyOf = (valueBytes: number, at: number) => `bench/${valueBytes}/${at}`;

/** xorshift32, which is fast and good enough to choose keys. The seed must not be 0. */
function xorshift32(seed: number): () => number {
  let state = seed;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
}

/** Returns incompressible values, each a different view of one random buffer. */
function values(valueBytes: number): () => Uint8Array {
  const pool = new Uint8Array(POOL_BYTES + valueBytes);
  const random = xorshift32(0x9e3779b9);
  for (let at = 0; at < pool.length; at++) pool[at] = random();
  return () => {
    const from = random() % POOL_BYTES;
    return pool.subarray(from, from + valueBytes);
  };
}

function read(
  key: string,
  valueBytes: number,
  how: 'get' | 'getOrdered' | 'getLocal',
): ClientOperation {
  return async (client) => {
    const length = await client[how](key);
    if (length !== valueBytes) throw new Error(`${key} has ${length} bytes, not ${valueBytes}`);
  };
}

function readRecords(file: string): { key: string; value: string }[] {
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  return lines.map((line) => JSON.parse(line) as { key: string; value: string });
}

/** Yields a put for each record of a file of JSON lines. */
function importSource(file: string): OperationSource {
  const text = new TextEncoder();
  const records = readRecords(file).map(({ key, value }) => ({ key, value: text.encode(value) }));
  let at = 0;
  return {
    next() {
      const record = records[at++];
      return record === undefined ? null : (client) => client.put(record.key, record.value);
    },
  };
}

/** Yields one put for each key, so that reads find them all. */
export function writeEveryKey(valueBytes: number, keys = DEFAULT_KEY_COUNT): OperationSource {
  const value = values(valueBytes);
  let at = 0;
  return { next: () => (at < keys ? write(keyOf(valueBytes, at++), value()) : null) };
}

function write(
  key: string,
  value: Uint8Array,
  how: 'put' | 'putWithReceipt' = 'put',
): ClientOperation {
  return (client) => client[how](key, value);
}

export function makeOperationSource({
  operation,
  valueBytes,
  dataFile = '',
  keys = DEFAULT_KEY_COUNT,
}: Pick<Workload, 'operation' | 'valueBytes' | 'dataFile' | 'keys'>): OperationSource {
  const value = values(valueBytes);
  const random = xorshift32(0x2545f491);
  let at = 0;
  const nextKey = () => keyOf(valueBytes, at++ % keys);
  const anyKey = () => keyOf(valueBytes, random() % keys);
  switch (operation) {
    case 'put':
      return { next: () => write(nextKey(), value()) };
    case 'put-receipt':
      return { next: () => write(nextKey(), value(), 'putWithReceipt') };
    case 'get':
      return { next: () => read(anyKey(), valueBytes, 'get') };
    case 'get-ordered':
      return { next: () => read(anyKey(), valueBytes, 'getOrdered') };
    case 'get-local':
      return { next: () => read(anyKey(), valueBytes, 'getLocal') };
    case 'mixed': {
      const isRead = () => random() < READ_SHARE * 2 ** 32;
      const next = () => (isRead() ? read(anyKey(), valueBytes, 'get') : write(anyKey(), value()));
      return { next };
    }
    case 'import':
      return importSource(dataFile);
    case 'none':
      return { next: () => null };
  }
}
