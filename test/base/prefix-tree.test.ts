/** Compares the radix tree with a plain map. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { PrefixTree } from '../../src/base/prefix-tree.ts';

const key = fc.stringMatching(/^[abc]{0,4}$/u);
const steps = fc.array(fc.tuple(key, fc.boolean()), { maxLength: 60, size: 'max' });

function after(changes: readonly (readonly [key: string, isSet: boolean])[]) {
  const tree = new PrefixTree<string>();
  const keys = new Set<string>();
  for (const [name, isSet] of changes)
    if (isSet) {
      tree.set(utf8(name), name);
      keys.add(name);
    } else {
      tree.delete(utf8(name));
      keys.delete(name);
    }
  return { tree, keys };
}

test('finds a key, and all prefixes of it with the shortest first', () => {
  fc.assert(
    fc.property(steps, key, (changes, other) => {
      const { tree, keys } = after(changes);
      for (const name of [other, ...changes.map(([each]) => each)]) {
        expect(tree.get(utf8(name))).toBe(keys.has(name) ? name : undefined);
        const visited: string[] = [];
        tree.visitPrefixes(utf8(name), (value) => visited.push(value));
        expect(visited).toEqual([...keys].filter((prefix) => name.startsWith(prefix)).sort());
      }
    }),
  );
});

test('keeps nothing of deleted keys, and at most two nodes for each other one', () => {
  fc.assert(
    fc.property(steps, (changes) => {
      const { tree, keys } = after(changes);
      expect(tree.nodes).toBe(after([...keys].map((name) => [name, true])).tree.nodes);
      expect(tree.nodes).toBeLessThanOrEqual(2 * keys.size);
    }),
  );
});

test('keeps a copy of each key', () => {
  const tree = new PrefixTree<number>();
  const frame = Buffer.from('ab');
  tree.set(frame, 1);
  frame.fill(0);
  expect(tree.get(utf8('ab'))).toBe(1);
});
