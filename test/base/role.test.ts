/** P1, P2: tests roles with prefixes of keys. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compareBytes, utf8 } from '../../src/base/bytes.ts';
import {
  roleHasPrivilege,
  isRole,
  mayAccess,
  singleKeyRange,
  permittedPrefixes,
  roleProblem,
  mayWrite,
  unreadableIntervals,
} from '../../src/base/role.ts';

describe('texts of roles', () => {
  test.each(['reader', 'writer', 'admin', 'writer:acme/', 'reader,writer:acme/', 'reader:a:b'])(
    '%s is valid',
    (text) => expect(roleProblem(text)).toBeNull(),
  );

  test.each([
    ['', 'is not reader, writer or admin'],
    ['owner', '"owner" is not reader, writer or admin'],
    ['reader,writer', 'is not reader, writer or admin'],
    ['admin:acme/', '"admin:acme/" is not reader, writer or admin'],
    ['writer:', 'omit the colon to match all keys'],
    ['writer:a b', '"writer:a b" is not reader, writer or admin'],
    ['writer:acme/,', '"" is not reader, writer or admin'],
    [`writer:${'x'.repeat(300)}`, 'more than 255 bytes'],
  ])('%j is invalid', (text, problem) => {
    expect(roleProblem(text)).toContain(problem);
    expect(isRole(text)).toBe(false);
  });
});

test('P1: writers may also read, and a prefix is compared as bytes', () => {
  const role = 'writer:acme/,reader:shared/';
  const may = (access: 'read' | 'write', key: string): boolean =>
    mayAccess(role, access, singleKeyRange(utf8(key)));
  const keys = ['acme', 'acme/', 'acme/x', 'beta/x', 'shared/x', 'shared0'];
  expect(keys.filter((key) => may('write', key))).toEqual(['acme/', 'acme/x']);
  expect(keys.filter((key) => may('read', key))).toEqual(['acme/', 'acme/x', 'shared/x']);
  expect(mayAccess('writer:a', 'write', singleKeyRange(utf8('ab')))).toBe(true);
  expect(permittedPrefixes(role, 'read')).toEqual(['acme/', 'shared/']);
  expect(['reader', 'reader:a', '', role, 'admin'].filter(mayWrite)).toEqual([role, 'admin']);
});

test('P2: a range is allowed exactly if each of its keys lies in one prefix', async () => {
  const short = fc.string({ unit: fc.constantFrom('a', 'b', '/'), maxLength: 3 }).map(utf8);
  await fc.assert(
    fc.property(short, fc.option(short), short, (start, end, probe) => {
      fc.pre(end === null || compareBytes(start, end) < 0);
      const isIn =
        compareBytes(probe, start) >= 0 && (end === null || compareBytes(probe, end) < 0);
      for (const role of ['reader:a', 'writer:b/', 'reader:a/,reader:b'])
        if (mayAccess(role, 'read', { start, end }) && isIn)
          expect(mayAccess(role, 'read', singleKeyRange(probe))).toBe(true);
      expect(mayAccess('reader:a', 'read', { start, end: null })).toBe(false);
    }),
  );
  const range = (from: string, to: string) => ({ start: utf8(from), end: utf8(to) });
  expect(mayAccess('reader:a/', 'read', range('a/', 'a0'))).toBe(true);
  expect(mayAccess('reader:a/', 'read', range('a/', 'a1'))).toBe(false);
  expect(mayAccess('reader:a/,reader:a0', 'read', range('a/', 'a1'))).toBe(false);
});

test('P1: a role with an operational privilege gives no access to keys, and no other privilege', () => {
  for (const privilege of ['signer', 'backup', 'compactor'] as const) {
    expect([
      isRole(privilege),
      roleHasPrivilege(privilege, privilege),
      roleHasPrivilege('admin', privilege),
    ]).toEqual([true, true, true]);
    expect([
      roleHasPrivilege('writer', privilege),
      roleHasPrivilege(`writer:${privilege}`, privilege),
    ]).toEqual([false, false]);
    expect(mayAccess(privilege, 'read', singleKeyRange(utf8('a')))).toBe(false);
  }
  expect(roleHasPrivilege('backup', 'signer')).toBe(false);
  expect(permittedPrefixes('compactor,writer:acme/', 'write')).toEqual(['acme/']);
  for (const role of ['writer:acme/,compactor', 'signer,backup'])
    expect(roleProblem(role)).toContain('must begin the role');
});

test('P2: a key lies in one unreadable interval exactly if it has none of the prefixes', async () => {
  const word = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 3 });
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 4 }), word, (prefixes, key) => {
      const parts = prefixes.map((prefix) => (prefix === '' ? 'reader' : `writer:${prefix}`));
      const holding = unreadableIntervals(['signer', ...parts].join()).filter(
        ({ start, end }) =>
          compareBytes(start, utf8(key)) <= 0 && (end === null || compareBytes(utf8(key), end) < 0),
      );
      expect(holding).toHaveLength(prefixes.some((prefix) => key.startsWith(prefix)) ? 0 : 1);
    }),
    { numRuns: 500 },
  );
});
