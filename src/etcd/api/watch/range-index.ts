/**
 * An interval tree: finds the key ranges that contain a key, in a time that grows with the logarithm of their number
 * (W22). It is a treap, ordered by the starts of the ranges, in which each node knows the greatest end below it.
 */

/** Keys are binary strings (`toBinaryString`). The end is not part of the range. */
export interface StringRange {
  readonly start: string;
  readonly end: string;
}

/** Sorts after every binary string, whose characters are bytes. */
export const END_OF_KEYS = '\u0100';

interface TreeNode<T> extends StringRange {
  readonly value: T;
  readonly priority: number;
  left: Tree<T>;
  right: Tree<T>;
  endMax: string;
}

type Tree<T> = TreeNode<T> | null;

export class RangeIndex<T> {
  readonly #random: () => number;
  #root: Tree<T> = null;

  /** `random` balances the tree, so that no choice of ranges can make it deep. */
  constructor(random: () => number) {
    this.#random = random;
  }

  get(range: StringRange): T | undefined {
    let node = this.#root;
    while (node !== null) {
      const order = compare(range, node);
      if (order === 0) return node.value;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  /** Adds a range that is not in the index. */
  add({ start, end }: StringRange, value: T): void {
    const priority = this.#random();
    const node = { start, end, value, priority, left: null, right: null, endMax: end };
    const [before, after] = split(this.#root, node);
    this.#root = join(join(before, node), after);
  }

  delete(range: StringRange): void {
    const [before, after] = split(this.#root, range);
    this.#root = join(before, after);
  }

  /** The values of all ranges that contain the key. */
  containing(key: string): readonly T[] {
    const found: T[] = [];
    collect(this.#root, key, found);
    return found;
  }
}

function compare(a: StringRange, b: StringRange): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1;
  if (a.end !== b.end) return a.end < b.end ? -1 : 1;
  return 0;
}

function withChildren<T>(node: TreeNode<T>, left: Tree<T>, right: Tree<T>): TreeNode<T> {
  node.left = left;
  node.right = right;
  node.endMax = node.end;
  if (left !== null && left.endMax > node.endMax) node.endMax = left.endMax;
  if (right !== null && right.endMax > node.endMax) node.endMax = right.endMax;
  return node;
}

/** Divides a tree into the ranges before `range` and those after it. `range` itself is left out. */
function split<T>(tree: Tree<T>, range: StringRange): readonly [Tree<T>, Tree<T>] {
  if (tree === null) return [null, null];
  const order = compare(range, tree);
  if (order === 0) return [tree.left, tree.right];
  const [before, after] = split(order < 0 ? tree.left : tree.right, range);
  return order < 0
    ? [before, withChildren(tree, after, tree.right)]
    : [withChildren(tree, tree.left, before), after];
}

/** All ranges of `before` must precede those of `after`. */
function join<T>(before: Tree<T>, after: Tree<T>): Tree<T> {
  if (before === null || after === null) return before ?? after;
  return before.priority > after.priority
    ? withChildren(before, before.left, join(before.right, after))
    : withChildren(after, join(before, after.left), after.right);
}

function collect<T>(tree: Tree<T>, key: string, found: T[]): void {
  if (tree === null || tree.endMax <= key) return;
  collect(tree.left, key, found);
  if (key < tree.start) return;
  if (key < tree.end) found.push(tree.value);
  collect(tree.right, key, found);
}
