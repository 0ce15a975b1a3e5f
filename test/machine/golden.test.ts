/** Tests everything on which nodes of two versions must agree during a rolling upgrade, back to commit 80091ea. */
import { expect, test } from 'vitest';
import { classicLevel, useTempDirectory } from '../storage/fixtures.ts';
import { digestOfHistory } from './history.ts';

const SMALL = 'f38cffcfb72e5af32fce70a6745fa0cf3deac71ba4d9ca1e31522b36b826053a';

test.each([
  ['small things', 9, SMALL],
  ['large values', 10, '144193252e752a806332cc25844d2336383e01a033d455cf621cae8e1bfd9bc5'],
  [
    'more reads than an entry may do',
    11,
    '9dbadd2048b57ede31ee2bc273f5e34e292e766ee8e3126e82f2492b01d73503',
  ],
])('%s: results and state have the same bytes as in earlier versions', async (_, seed, digest) => {
  expect(await digestOfHistory(seed)).toBe(digest);
});

let directory: string;
useTempDirectory((fresh) => (directory = fresh));

test('the state machine does the same with LevelDB as in memory', async () => {
  const database = classicLevel(directory);
  expect(await digestOfHistory(9, [], database)).toBe(SMALL);
  await database.close();
});
