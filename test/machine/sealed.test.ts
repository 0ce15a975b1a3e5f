/** Q4: tests that nodes and clients refuse plain values below a sealed prefix. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { formatSealed, SEAL_NONCE_BYTES } from '../../src/base/sealed-value.ts';
import { requireSealedValues } from '../../src/client/refusals.ts';
import type { KeyValueCommand, KeyValueOperation } from '../../src/key-value/command.ts';
import {
  entryAt,
  memoryDatabase,
  open,
  request,
  resultsOf,
  resultKind,
} from '../../scripts/lib/fixtures/machine.ts';

const SEALED = formatSealed({
  keyId: '0123abcd',
  nonce: new Uint8Array(SEAL_NONCE_BYTES),
  box: new Uint8Array(48),
});
const put = (key: string, value: Uint8Array | bigint): KeyValueOperation => ({
  type: 'put',
  key: utf8(key),
  value,
});
const plain = utf8('secret');
const increment: KeyValueOperation = { type: 'increment', key: utf8('acme/n'), by: 1n };
const either = (
  then: readonly KeyValueOperation[],
  otherwise: readonly KeyValueOperation[],
): KeyValueCommand => ({
  type: 'transaction',
  compares: [],
  then,
  else: otherwise,
});

const COMMANDS: readonly (readonly [
  string,
  KeyValueCommand,
  'put' | 'delete' | 'transaction' | null,
])[] = [
  ['a sealed value', put('acme/a', SEALED), 'put'],
  ['an unsealed value', put('acme/a', plain), null],
  ['a plain value elsewhere', put('acme', plain), 'put'],
  ['a value cut short', put('acme/a', SEALED.subarray(1)), null],
  ['a counter', put('acme/n', 1n), null],
  ['an increment', increment, null],
  ['a deletion', { type: 'delete', key: utf8('acme/a') }, 'delete'],
  ['a sealed branch', either([put('acme/a', SEALED)], [put('b', plain)]), 'transaction'],
  ['a plain branch', either([put('acme/a', SEALED)], [put('acme/b', plain)]), null],
];

test.each(COMMANDS)(
  'Q4: below a sealed prefix, nodes and clients judge %s alike',
  async (_, command, done) => {
    const machine = await open(memoryDatabase());
    const asked = request({ first: 1n, acknowledged: 0n, commands: [command] });
    const [outcome] = await machine.apply({ ...entryAt(1, [asked]), sealed: ['acme/'] });
    expect(resultsOf(outcome).map(resultKind)).toEqual([done ?? 'not-sealed']);
    const check = (): void => requireSealedValues(command, ['acme/']);
    if (done === null)
      expect(check).toThrow(
        /not-sealed: acme\/[abn] would be (?:unsealed|a counter).*Nothing was applied/u,
      );
    else expect(check).not.toThrow();
  },
);
