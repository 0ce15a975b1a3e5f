/**
 * Tests errors from another realm. Under Jest, programs have their own global object, so Node's errors are of another
 * realm than those of the library.
 */
import { createContext, runInContext } from 'node:vm';
import { expect, test } from 'vitest';
import { errorText } from '../../src/base/text.ts';
import { isSystemError, wrapSystemError } from '../../src/cli/cli-error.ts';
import { rawDataToBytes } from '../../src/network/web-socket.ts';
import { errorCodes } from '../../src/platform/error-code.ts';
import { toDiskError } from '../../src/storage/disk-error.ts';

const realm = createContext({});

function foreign(code: string): unknown {
  return runInContext(code, realm);
}

test('errors of another realm are recognized', () => {
  const missing = foreign(
    "Object.assign(new Error('open x', { cause: new TypeError('why') }), { code: 'ENOENT', syscall: 'open', errno: -2 })",
  );
  expect(missing).not.toBeInstanceOf(Error);
  expect(errorText(missing)).toBe('open x');
  expect(errorCodes(missing)).toEqual(['ENOENT']);
  expect(toDiskError('x', missing)).toMatchObject({ code: 'data-missing' });
  expect(isSystemError(missing, 'ENOENT')).toBe(true);
  expect(wrapSystemError('read x', missing)).toMatchObject({ code: 'enoent' });
  const all = foreign("new AggregateError([new Error('a'), new Error('b')], '')");
  expect(errorText(all)).toBe('a, b');
});

test('socket buffers of another realm are recognized', () => {
  const buffer = foreign('Uint8Array.of(1, 2).buffer') as ArrayBuffer;
  expect([...rawDataToBytes(buffer)]).toEqual([1, 2]);
});
