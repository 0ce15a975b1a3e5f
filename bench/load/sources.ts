/** Chooses the next operation. Keys and values follow from its number, so they are the same in every run. */
import { readFileSync } from 'node:fs';
import type { DriverClient, Workload } from '../contract.ts';

/** rejects also where the answer is not what it must be */
export type Call = (client: DriverClient) => Promise<unknown>;

export interface Source {
  next: () => Call | null;
}

/** The number of keys. `everyKey` writes all of them before they are read. */
export const KEYS = 4_096;
const READ_SHARE = 0.95;
const POOL_BYTES = 1 << 20;

/** Each size of values has its own keys, so a read knows the length of its answer. */
const keyOf = (valueBytes: number, at: number) => `bench/${valueBytes}/${at}`;

/**
 * xorshift32: quick, and good enough to choose keys.
 *
 * @param seed not 0
 */
function numbers(seed: number): () => number {
  let state = seed;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
}

/** Returns incompressible values, each one another view of a pool. */
function values(valueBytes: number): () => Uint8Array {
  const pool = new Uint8Array(POOL_BYTES + valueBytes);
  const random = numbers(0x9e3779b9);
  for (let at = 0; at < pool.length; at++) pool[at] = random();
  return () => {
    const from = random() % POOL_BYTES;
    return pool.subarray(from, from + valueBytes);
  };
}

function read(key: string, valueBytes: number, how: 'get' | 'getOrdered' | 'getLocal'): Call {
  return async (client) => {
    const length = await client[how](key);
    if (length !== valueBytes) throw new Error(`${key} has ${length} bytes, not ${valueBytes}`);
  };
}

/** @param file JSON lines */
function readRecords(file: string): { key: string; value: string }[] {
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  return lines.map((line) => JSON.parse(line) as { key: string; value: string });
}

/** @returns each record once */
function importSource(file: string): Source {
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

/** Writes every key once, so that reads find them. */
export function everyKey(valueBytes: number, keys = KEYS): Source {
  const value = values(valueBytes);
  let at = 0;
  return { next: () => (at < keys ? write(keyOf(valueBytes, at++), value()) : null) };
}

function write(key: string, value: Uint8Array, how: 'put' | 'putWithReceipt' = 'put'): Call {
  return (client) => client[how](key, value);
}

export function sourceOf({
  operation,
  valueBytes,
  dataFile = '',
  keys = KEYS,
}: Pick<Workload, 'operation' | 'valueBytes' | 'dataFile' | 'keys'>): Source {
  const value = values(valueBytes);
  const random = numbers(0x2545f491);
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
