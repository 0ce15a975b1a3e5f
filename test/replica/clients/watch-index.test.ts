/** C9: compares the index of watchers with a plain list. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { WatchIndex, type IndexedWatcher } from '../../../src/replica/clients/watch-index.ts';

interface Watcher extends IndexedWatcher<Watcher> {
  readonly name: string;
  readonly isPrefix: boolean;
  readonly step: number;
}

const key = fc.string({ unit: fc.constantFrom('\0', 'a'), maxLength: 3 });
/** Adds a watcher, or deletes the one at a position. */
const change = fc.oneof(fc.record({ name: key, isPrefix: fc.boolean() }), fc.nat(20));

test('C9: a write finds the watchers of its key and its prefixes, and no deleted one', async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 80, size: 'max' }), key, (changes, written) => {
      const index = new WatchIndex<Watcher>(12_345);
      const all: Watcher[] = [];
      for (const [step, one] of changes.entries())
        if (typeof one === 'number') for (const gone of all.splice(one, 1)) index.delete(gone);
        else {
          const start = utf8(one.name);
          const range = one.isPrefix ? prefixRange(start) : { start, end: utf8(`${one.name}\0`) };
          all.push({ ...one, step, hash: index.hashOf(range), newer: undefined, older: undefined });
          index.add(all.at(-1)!);
        }
      const found: number[] = [];
      index.visit(utf8(written), (newest) => {
        for (let each: Watcher | undefined = newest; each; each = each.older) found.push(each.step);
      });
      const concerned = all.filter(({ name, isPrefix }) =>
        isPrefix ? written.startsWith(name) : written === name,
      );
      expect(found.sort((a, b) => a - b)).toEqual(concerned.map(({ step }) => step));
    }),
  );
});

test('C9: hashes depend on the seed', () => {
  const [first, second] = [1, 2].map((seed) =>
    new WatchIndex(seed).hashOf(prefixRange(utf8('ab'))),
  );
  expect(first).not.toBe(second);
});
