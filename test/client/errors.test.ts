/** Tests `instanceof TangaroaError` in a program that has loaded the library twice. */
import { expect, test } from 'vitest';
import { TangaroaError } from '../../src/client/errors.ts';

const DETAIL = { outcome: 'unknown', retryable: true } as const;

/** The query makes Node evaluate the module again. */
const SECOND_COPY = new URL('../../dist/client/errors.js?second', import.meta.url).href;
const { TangaroaError: OtherCopy } = (await import(SECOND_COPY)) as {
  TangaroaError: typeof TangaroaError;
};

test('each copy of the library accepts the errors of the other', () => {
  expect(OtherCopy.prototype).not.toBe(TangaroaError.prototype);
  expect(new OtherCopy('timeout', 'late', DETAIL) instanceof TangaroaError).toBe(true);
  expect(new TangaroaError('timeout', 'late', DETAIL) instanceof OtherCopy).toBe(true);
});

test.for<[string, unknown]>([
  ['null', null],
  ['a string', 'TangaroaError'],
  ['another error with an outcome', Object.assign(new Error('late'), DETAIL)],
  ['an error with only the name', Object.assign(new Error('late'), { name: 'TangaroaError' })],
  ['a parsed error', JSON.parse(JSON.stringify(new TangaroaError('timeout', 'late', DETAIL)))],
])('%s is no TangaroaError', ([, value]) => {
  expect(value instanceof TangaroaError).toBe(false);
});

test('a subclass accepts only its own instances, which stay TangaroaErrors under another name', () => {
  class AppError extends TangaroaError {}
  const own = Object.assign(new AppError('timeout', 'late', DETAIL), { name: 'AppError' });
  expect([own instanceof AppError, own instanceof TangaroaError]).toEqual([true, true]);
  expect(new TangaroaError('timeout', 'late', DETAIL) instanceof AppError).toBe(false);
  expect(new OtherCopy('timeout', 'late', DETAIL) instanceof AppError).toBe(false);
});
