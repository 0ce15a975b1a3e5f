import { expect, test } from 'vitest';
import { loadSodium } from '../../src/platform/native-crypto.ts';

test('libsodium counts as missing if a bundle returns the empty exports of its failed load', () => {
  expect(loadSodium(() => ({}))).toBeNull();
});
