import { expect, test } from 'vitest';
import * as tables from '../../src/base/node-codes.ts';

test('no two commands or queries share a code, and none has that of an error', () => {
  const codes = Object.values(tables).flatMap((table): number[] =>
    typeof table === 'object' ? Object.values(table) : [],
  );
  expect(new Set([0, ...codes]).size).toBe(codes.length + 1);
});
