/**
 * A map whose keys are bytes, as a radix tree. It finds the values of all prefixes of a key in one pass over the key,
 * and allocates nothing for that.
 */
import { pushAll } from './collections.ts';

/** Each node but the root has a value, or at least two children. So there are at most two nodes for each key. */
interface Node<Value> {
  /** The bytes from the root to this node. */
  readonly path: Uint8Array;
  /** Keyed by the byte that follows `path`. */
  readonly children: Map<number, Node<Value>>;
  value: Value | undefined;
}

export class PrefixTree<Value> {
  readonly #root: Node<Value> = createNode(new Uint8Array());

  /** The number of nodes, excluding the root. */
  get nodes(): number {
    const all = [this.#root];
    for (const { children } of all) pushAll(all, children.values());
    return all.length - 1;
  }

  get(key: Uint8Array): Value | undefined {
    let node: Node<Value> | undefined = this.#root;
    while (node !== undefined && node.path.length < key.length) node = childTowards(key, node);
    return node?.value;
  }

  /** Visits the value of each prefix of `key`, from the empty one to the key itself. */
  visitPrefixes(key: Uint8Array, visit: (value: Value) => void): void {
    for (let node: Node<Value> | undefined = this.#root; node; node = childTowards(key, node))
      if (node.value !== undefined) visit(node.value);
  }

  set(key: Uint8Array, value: Value): void {
    let node = this.#root;
    while (node.path.length < key.length) node = childTowards(key, node) ?? branch(key, node);
    node.value = value;
  }

  delete(key: Uint8Array): void {
    const trail: Node<Value>[] = [];
    for (let node: Node<Value> | undefined = this.#root; node; node = childTowards(key, node))
      trail.push(node);
    const [node, parent, grandparent] = trail.reverse();
    if (node?.path.length !== key.length) return;
    node.value = undefined;
    if (parent !== undefined) prune(node, parent);
    if (parent !== undefined && grandparent !== undefined) prune(parent, grandparent);
  }
}

/** Copies `path`, which may be a view of a large frame. */
function createNode<Value>(path: Uint8Array): Node<Value> {
  return { path: new Uint8Array(path), children: new Map(), value: undefined };
}

/** The caller guarantees that the first `from` bytes are equal, so the comparison starts there. */
function commonPrefixLength(a: Uint8Array, b: Uint8Array, from: number): number {
  const end = Math.min(a.length, b.length);
  let length = from;
  while (length < end && a[length] === b[length]) length++;
  return length;
}

/** The child of `node` whose path is a prefix of `key`. */
function childTowards<Value>(
  key: Uint8Array,
  { path, children }: Node<Value>,
): Node<Value> | undefined {
  const child = path.length < key.length ? children.get(key[path.length] as number) : undefined;
  if (child === undefined) return undefined;
  return commonPrefixLength(key, child.path, path.length) === child.path.length ? child : undefined;
}

/**
 * Inserts a child of the given node on the way to `key`, and returns it. Its path is `key`, or the common prefix of
 * `key` and an existing child, which then moves below the new node.
 */
function branch<Value>(key: Uint8Array, { path, children }: Node<Value>): Node<Value> {
  const byte = key[path.length] as number;
  const other = children.get(byte);
  const length =
    other === undefined ? key.length : commonPrefixLength(key, other.path, path.length);
  const node = createNode<Value>(key.subarray(0, length));
  if (other !== undefined) node.children.set(other.path[length] as number, other);
  children.set(byte, node);
  return node;
}

/** Replaces a node that has no value and fewer than two children with its child, if any. */
function prune<Value>({ path, children, value }: Node<Value>, parent: Node<Value>): void {
  if (value !== undefined || children.size > 1) return;
  const byte = path[parent.path.length] as number;
  const [child] = children.values();
  if (child === undefined) parent.children.delete(byte);
  else parent.children.set(byte, child);
}
