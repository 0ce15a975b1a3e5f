import { expect, test } from 'vitest';
import { errorText } from '../../src/base/text.ts';

test('an error without a message is described by the errors in it', () => {
  const refused = new Error('connect ECONNREFUSED ::1:7101');
  const late = new Error('connect ETIMEDOUT 127.0.0.1:7101');
  const both = 'connect ECONNREFUSED ::1:7101, connect ETIMEDOUT 127.0.0.1:7101';
  expect(errorText(new AggregateError([refused, late, refused]))).toBe(both);
  expect(errorText(new AggregateError([new AggregateError([refused])]))).toBe(refused.message);
  expect(errorText(new AggregateError([refused], 'all failed'))).toBe('all failed');
  expect(errorText(new AggregateError([]))).toBe('AggregateError');
  expect(errorText(new TypeError())).toBe('TypeError');
  expect(errorText('text')).toBe('text');
});
