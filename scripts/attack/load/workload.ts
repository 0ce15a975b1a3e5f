/**
 * The commands of the load. A client sends them in sequences, one command after the other, and each sequence has keys
 * of its own. So a sequential model knows the only true answer to each command, however sequences interleave.
 */
import { prefixRange, utf8 } from '../../../src/base/bytes.ts';
import type {
  KeyValueCommand,
  KeyValueOperation,
  PutCommand,
} from '../../../src/key-value/command.ts';

const VALUE_BYTES = 200;
const DIGITS = 9;
/** Longer than any round, so such a value does not expire. */
export const LOAD_TTL_MS = 86_400_000;
/** The first has expired at almost any later entry. The second outlives its sequence, unless the cluster is slow. */
const SHORT_TTLS_MS = [1, 500];

/** Finds the beginning of a value of the load. */
export const LOAD_VALUE_PATTERN = /lab\/[\w/]+ was written/u;

/** The first key of a sequence, and the prefix of its other keys. */
export function loadRecordKey(client: string, number: number): string {
  return `lab/${client}/${String(number).padStart(DIGITS, '0')}`;
}

/** Writes a value and reads it back. Its expiry reveals the timestamp of the entry. */
export function datedOperations(name: string): readonly KeyValueOperation[] {
  const put = { ...putOf(name, 'written'), ttlMs: LOAD_TTL_MS };
  return [put, { type: 'get', key: put.key }];
}

function putOf(name: string, text: string): PutCommand {
  return {
    type: 'put',
    key: utf8(name),
    value: utf8(`${name} was ${text} `.padEnd(VALUE_BYTES, '.')),
  };
}

/**
 * Mostly small writes. Each field of each kind of result takes more than one value, and a read shows each value before
 * a later command replaces it.
 */
export function loadSequence(prefix: string, nowMs: number): readonly KeyValueCommand[] {
  const key = (name: string): Uint8Array => utf8(prefix + name);
  const put = (name: string, text = 'written'): PutCommand => putOf(prefix + name, text);
  const dated = (name: string): readonly KeyValueOperation[] => datedOperations(prefix + name);
  const brief = SHORT_TTLS_MS.map((ttlMs) => ({ ...put(`/ttl-${ttlMs}`), ttlMs }));
  const getBrief = brief.map((one) => ({ type: 'get', key: one.key }) as const);
  const range = prefixRange(key(''));
  return [
    put(''),
    put('/replaced'),
    put('/deleted'),
    { ...put('/expires'), expiresAtMs: nowMs + LOAD_TTL_MS },
    { type: 'increment', key: key('/count'), by: 3n },
    { type: 'scan', ...range, limit: 8 },
    put('/replaced', 'replaced'),
    put('/1'),
    { type: 'get', key: key('/replaced') },
    {
      type: 'transaction',
      compares: [{ type: 'exists', key: key('/2'), exists: false }],
      then: [
        put('/2'),
        { type: 'get', key: key('') },
        { type: 'increment', key: key('/count'), by: -1n },
        { type: 'delete', key: key('/none') },
      ],
      else: [],
    },
    put('/3'),
    { type: 'delete', key: key('/deleted') },
    put('/4'),
    { type: 'get', key: key('/deleted') },
    { type: 'increment', key: key('/count'), by: 5n },
    put('/5'),
    {
      type: 'transaction',
      compares: [{ type: 'value', key: key('/count'), relation: 'less', value: 7n }],
      then: [put('', 'written by the wrong branch')],
      else: dated('/dated'),
    },
    put('/6'),
    { type: 'get', key: key('/expires') },
    { type: 'delete', key: key('/deleted') },
    put('/7'),
    // The only true answer is an error, because the value is no counter.
    { type: 'increment', key: key(''), by: 1n },
    put('/8'),
    { type: 'scan', ...range, limit: 2 },
    // The timestamps of the two entries decide which values the second one finds (X1).
    { type: 'transaction', compares: [], then: [...dated('/before'), ...brief], else: [] },
    { type: 'transaction', compares: [], then: [...dated('/after'), ...getBrief], else: [] },
    ...getBrief,
  ];
}
