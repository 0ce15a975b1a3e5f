/** Replays all inputs of the corpus, each of which once revealed an error. */
import { existsSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { FED_BY_TESTS, TARGETS, targetNamed } from './catalogue.ts';
import { readCorpus } from './corpus.ts';
import { feed } from './engine.ts';

afterAll(async () => {
  for (const target of TARGETS) await target.close?.();
});

test.each(readCorpus())('$target/$name: $showed', async ({ target: name, input }) => {
  const target = targetNamed(name);
  if (target === null) throw new Error(`there is no target ${name}`);
  await target.seeds();
  expect(await feed(target, input)).toEqual({ verdict: expect.any(String) as string });
});

test('names of former targets lead to their tests', () => {
  const paths = Object.values(FED_BY_TESTS);
  const root = new URL('../../', import.meta.url);
  expect(paths.filter((path) => !existsSync(new URL(`${path}.test.ts`, root)))).toEqual([]);
});
