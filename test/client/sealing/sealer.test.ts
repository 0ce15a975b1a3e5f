import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fromHex, toHex, utf8 } from '../../../src/base/bytes.ts';
import { isSealed } from '../../../src/base/sealed-value.ts';
import { Sealer, type SealerDeps } from '../../../src/client/sealing/sealer.ts';
import { sealerOf, sealingKey, sealingKeys } from '../../support/sealing.ts';

const [key, other] = [utf8('acme/a'), utf8('acme/b')];
const acme = sealingKeys('acme/', 'one');
const depsAt = (wallMs: number): SealerDeps => ({
  randomBytes: (count) => new Uint8Array(count),
  wallMs: () => wallMs,
});

test('the format of sealed values stays readable in all later releases', () => {
  const randomBytes = (count: number) => Uint8Array.from({ length: count }, (_, at) => at);
  const sealer = new Sealer(() => [acme], { randomBytes, wallMs: () => 0 });
  const sealed =
    '7365616c6564313a32326138613966323a' +
    '000102030405060708090a0b0c0d0e0f1011121314151617' +
    'd43949e7d5d38e8028beefdbe329847d5312fdf9c089508e1abdc976f0d756833cc30d1f4b01f5afcf5f912ecf4f8ac9';
  expect(toHex(sealer.seal(key, utf8('kia ora')))).toBe(sealed);
  expect(sealer.open(key, fromHex(sealed) as Uint8Array)).toEqual(utf8('kia ora'));
});

test('seals the values of keys below the prefix, and no others', async () => {
  const sealer = sealerOf(acme);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (value) => {
      const sealed = sealer.seal(key, value);
      expect(isSealed(sealed)).toBe(true);
      expect(sealer.open(key, sealed)).toEqual(value);
      expect(sealer.seal(utf8('acme'), value)).toBe(value);
      expect(sealer.open(utf8('acme'), sealed)).toBe(sealed);
    }),
  );
});

test('sealed values reveal neither equal values nor the length of short ones', () => {
  const sealer = sealerOf(acme);
  const [yes, again, no] = ['true', 'true', 'false'].map((text) => sealer.seal(key, utf8(text)));
  expect(yes).not.toEqual(again);
  expect(yes).toHaveLength(no?.length ?? 0);
});

test('a value that was changed, moved to another key, or sealed with a missing key is refused', () => {
  const sealer = sealerOf(acme);
  const sealed = sealer.seal(key, utf8('x'));
  expect(() => sealer.open(other, sealed)).toThrow(
    'the value of acme/b was tampered with, or written',
  );
  for (let at = 17; at < sealed.length; at++) {
    const changed = Uint8Array.from(sealed);
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(() => sealer.open(key, changed)).toThrow('cannot decrypt it');
  }
  const { id } = sealingKey('one');
  expect(() => sealerOf(sealingKeys('acme/', 'two')).open(key, sealed)).toThrow(
    `the value of acme/a is sealed with the sealing key ${id}, which is missing here`,
  );
});

test('the newest active key seals, and all keys unseal', () => {
  const keys = [sealingKey('old', 100), sealingKey('new', 200)];
  const at = (wallMs: number) => new Sealer(() => [{ prefix: '', keys }], depsAt(wallMs));
  const idOf = (value: Uint8Array): string => Buffer.from(value).toString('latin1', 8, 16);
  const made = [0, 100, 199, 200].map((ms) => at(ms).seal(key, utf8('x')));
  expect(made.map(idOf)).toEqual([keys[0], keys[0], keys[0], keys[1]].map((each) => each?.id));
  for (const value of made) expect(at(0).open(key, value)).toEqual(utf8('x'));
});

test('a key that was added later replaces one that is not active yet', () => {
  const keys = [sealingKey('old', 100), sealingKey('copied', 300), sealingKey('new', 200)];
  for (const nowMs of [250, 350])
    expect(new Sealer(() => [{ prefix: '', keys }], depsAt(nowMs)).keyFor(key)).toBe(keys[2]);
  // A copy of an earlier file changes nothing.
  const files = [{ prefix: '', keys }, sealingKeys('', 'old')];
  expect(new Sealer(() => files, depsAt(250)).keyFor(key)).toBe(keys[2]);
});

test('the longest prefix decides, and the keys of shorter ones still unseal older values', () => {
  const before = sealerOf(acme);
  const after = sealerOf(acme, sealingKeys('acme/a', 'two'));
  expect(after.open(key, before.seal(key, utf8('x')))).toEqual(utf8('x'));
  expect(() => before.open(key, after.seal(key, utf8('x')))).toThrow('missing here');
  expect(before.open(other, after.seal(other, utf8('x')))).toEqual(utf8('x'));
});

test('coversAny returns whether a range has a key whose values are sealed', () => {
  const sealer = sealerOf(sealingKeys('b/', 'one'));
  const covers = (start: string, end: string | null): boolean =>
    sealer.coversAny(utf8(start), end === null ? null : utf8(end));
  expect([covers('a', 'b/'), covers('c', null), covers('b', 'b/')]).toEqual([false, false, false]);
  expect([covers('a', 'c'), covers('', null), covers('b/x', 'b/y')]).toEqual([true, true, true]);
});

test('Q4: the sealing key of one prefix unseals no value below another', () => {
  // The other company has only the key that both share, and uses it for a key of acme.
  const shared = sealingKeys('shared/', 'two');
  const forged = sealerOf({ ...shared, prefix: '' }).seal(key, utf8('of another company'));
  expect(isSealed(forged)).toBe(true);
  expect(() => sealerOf(acme, shared).open(key, forged)).toThrow('belongs to the prefix shared/');
  // The key of a longer prefix does not unseal a value outside that prefix, either.
  expect(() => sealerOf(acme, { ...shared, prefix: 'acme/b' }).open(key, forged)).toThrow('forged');
});

test('Q4: seals a value that only looks sealed', () => {
  const sealer = sealerOf(acme);
  for (const filling of ['abcdefghijklmnopqrstuvwxyz', '\xff']) {
    const value = new Uint8Array(Buffer.from('sealed1:00000000:'.padEnd(89, filling), 'latin1'));
    expect(isSealed(value)).toBe(true);
    expect(sealer.open(key, sealer.seal(key, value))).toEqual(value);
  }
});

test('Q4: refuses ciphertext under any name, also once its sealing key has arrived', () => {
  const rotated = sealerOf(sealingKeys('acme/', 'two'));
  const sealed = rotated.seal(key, utf8('x'));
  const why = `already sealed with the sealing key ${sealingKey('two').id}`;
  for (const name of [key, other]) {
    expect(() => sealerOf(acme).seal(name, sealed)).toThrow(`${why}, which is missing here`);
    expect(() => rotated.seal(name, sealed)).toThrow(`${why}. Read`);
  }
});

test('an import never seals twice', () => {
  const sealed = sealerOf(acme).seal(key, utf8('x'));
  const [newer, stranger] = [sealingKeys('acme/', 'one', 'two'), sealingKeys('acme/', 'two')];
  for (const files of [acme, newer, stranger])
    expect(sealerOf(newer).open(key, sealerOf(files).forImport().seal(key, sealed))).toEqual(
      utf8('x'),
    );
  expect(() => sealerOf(acme).forImport().seal(other, sealed)).toThrow('written for another key');
  // A value that was sealed before the prefix had its own key is sealed again with that key.
  const inner = sealingKeys('acme/a', 'inner');
  expect(sealerOf(inner).open(key, sealerOf(acme, inner).forImport().seal(key, sealed))).toEqual(
    utf8('x'),
  );
});
