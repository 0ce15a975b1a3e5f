import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ByteWriter } from '../../src/base/writer.ts';
import { limits } from '../../src/base/limits.ts';
import { decodeCommand, encodeCommand, type KeyValueCommand } from '../../src/key-value/command.ts';
import { commandProblem } from '../../src/key-value/command-problem.ts';
import { decodeQuery } from '../../scripts/lib/protocol/queries.ts';
import { encodeResult } from '../../src/key-value/result.ts';
import { RESULT_CODES } from '../../src/machine/error-result.ts';
import { compareBytes, prefixRange } from '../../src/base/bytes.ts';
import { COUNTER_MAX } from '../../src/key-value/value.ts';

describe('commands', () => {
  test('are decoded exactly up to their limits, and the client checks the same limits before', () => {
    const long = (length: number): Uint8Array => new Uint8Array(length).fill(7);
    const key = long(limits.keyBytesMax);
    const value = long(limits.valueBytesMax);
    const many = (count: number): KeyValueCommand => ({
      type: 'transaction',
      compares: Array.from({ length: count }, () => ({
        type: 'exists',
        key: long(1),
        exists: true,
      })),
      then: [],
      else: Array.from({ length: count }, () => ({ type: 'get', key: long(1) })),
    });
    const scan = (limit: number): KeyValueCommand => ({
      type: 'scan',
      start: long(0),
      end: null,
      limit,
    });
    const good: KeyValueCommand[] = [{ type: 'put', key, value }, many(128), scan(1), scan(2_048)];
    for (const command of good) {
      expect(commandProblem(command)).toBeNull();
      expect(decodeCommand(encodeCommand(command)).ok).toBe(true);
    }
    const bad: [KeyValueCommand, string][] = [
      [{ type: 'put', key, value: long(limits.valueBytesMax + 1) }, 'a value has'],
      [{ type: 'put', key: long(limits.keyBytesMax + 1), value }, 'a key has'],
      [{ type: 'get', key: long(0) }, 'a key must not be empty'],
      [many(129), 'a list of'],
      [scan(0), 'a scan limit must be'],
      [scan(2_049), 'a scan limit must be'],
    ];
    for (const [command, problem] of bad) {
      expect(commandProblem(command)?.reason).toContain(problem);
      expect(decodeCommand(encodeCommand(command)).ok).toBe(false);
    }
  });

  test('that cannot be encoded have an error', () => {
    const key = Uint8Array.of(1);
    expect(commandProblem({ type: 'put', key, value: COUNTER_MAX + 1n })?.reason).toContain(
      'a counter must be',
    );
    expect(commandProblem({ type: 'increment', key, by: -(1n << 63n) - 1n })?.reason).toContain(
      'a counter must be',
    );
    const revision = { index: 1.5, order: 0 };
    const compares = [{ type: 'revision', key, relation: 'equal', revision } as const];
    expect(commandProblem({ type: 'transaction', compares, then: [], else: [] })?.reason).toContain(
      'a revision must',
    );
    const put = { type: 'put', key, value: new Uint8Array(limits.valueBytesMax) } as const;
    expect(
      commandProblem({ type: 'transaction', compares: [], then: [put, put], else: [] })?.reason,
    ).toContain('a transaction has');
  });
});

test('results keep their codes, because nodes of two versions must write the same bytes', () => {
  expect(RESULT_CODES.slice(0, 11)).toEqual([
    'invalid-command',
    'forbidden',
    'not-a-counter',
    'counter-overflow',
    'result-too-large',
    'too-many-operations',
    'busy',
    'sequence-reused',
    'too-old',
    'invalid-request',
    'invalid-query',
  ]);
  expect(encodeResult({ type: 'error', code: 'too-old', operation: null })).toEqual(
    Uint8Array.of(0, 8, 0),
  );
});

test('queries write nothing, so a command that writes is no query', () => {
  const put = encodeCommand({ type: 'put', key: Uint8Array.of(1), value: 1n });
  expect(decodeQuery(put).ok).toBe(false);
  expect(decodeQuery(new Uint8Array()).ok).toBe(false);
  expect(decodeQuery(new ByteWriter(1).u8(0xff).finish()).ok).toBe(false);
});

test('a prefix is the range of the keys that begin with it', async () => {
  const startsWith = (key: Uint8Array, prefix: Uint8Array): boolean =>
    key.length >= prefix.length && prefix.every((byte, i) => key[i] === byte);
  const bytes = fc
    .array(fc.constantFrom(0, 1, 254, 255), { maxLength: 4 })
    .map((b) => Uint8Array.from(b));
  await fc.assert(
    fc.property(bytes, bytes, (prefix, key) => {
      const { start, end } = prefixRange(prefix);
      const inside = compareBytes(key, start) >= 0 && (end === null || compareBytes(key, end) < 0);
      expect(inside).toBe(startsWith(key, prefix));
    }),
    { numRuns: 1_000 },
  );
});

test('a prefix stays unchanged, even if it is a Buffer', () => {
  const prefix = Buffer.from('ab');
  expect(prefixRange(prefix).end).toEqual(Uint8Array.from(Buffer.from('ac')));
  expect(prefix.toString()).toBe('ab');
});
