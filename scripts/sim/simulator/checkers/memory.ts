/**
 * Checks that everything that a core or host keeps is bounded, even during a flood. This checker walks the whole state
 * of a core, and compares the size of every container with its bound. A container without a bound is a violation, too.
 */
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { LocalNodeStatus } from '../../../../src/replica/clients/status.ts';
import type { QueueSizes } from '../../../../src/wire/report.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

/**
 * The maximum size of each container, keyed by its property path. In a path, `[]` stands for any element of an array,
 * map or set.
 */
export type ContainerSizeBounds = Readonly<Record<string, number>>;

export interface MemoryBounds {
  /**
   * Bounds for the core's state, keyed by property path. A class with private fields reports their sizes in `sizes`.
   */
  readonly state: ContainerSizeBounds;
  /** Bounds for fields of messages and other values that may appear anywhere in the state, keyed by field name. */
  readonly values: ContainerSizeBounds;
  readonly queues: Readonly<Record<keyof QueueSizes, number>>;
  /** Fields of the state that never change after creation. */
  readonly fixed: readonly string[];
}

/** The walk skips this field of an entry, because it is decoded from the payload, which is already bounded. */
const INSIDE_PAYLOAD = 'content';

/**
 * The whole state is walked only once in this many polls, because it is large. Unbounded growth would still be visible
 * at the next walk.
 */
const POLLS_PER_WALK = 24;

export class MemoryBoundChecker<S extends object> implements InvariantChecker<never, S> {
  readonly name = 'memory';
  readonly #polls = new Map<NodeId, number>();
  readonly #bounds: MemoryBounds;
  /** The highest size seen of each container, as a share of its bound. */
  readonly fullest: Map<string, number> = new Map<string, number>();

  constructor(bounds: MemoryBounds) {
    this.#bounds = bounds;
  }

  polled(node: NodeId, { queues }: LocalNodeStatus, state: S): void {
    for (const name of Object.keys(queues) as (keyof QueueSizes)[])
      this.#compare(node, `queues.${name}`, queues[name], this.#bounds.queues[name]);
    const polls = this.#polls.get(node) ?? 0;
    this.#polls.set(node, polls + 1);
    if (polls % POLLS_PER_WALK !== 0) return;
    const seen = new Set<unknown>();
    for (const [name, value] of Object.entries(state))
      if (!this.#bounds.fixed.includes(name)) this.#walk(node, name, name, value, seen);
  }

  /** Recursively checks the size of every container in `value`. `field` is the last name in `path`. */
  #walk(node: NodeId, path: string, field: string, value: unknown, seen: Set<unknown>): void {
    if (typeof value !== 'object' || value === null || seen.has(value)) return;
    seen.add(value);
    const size = sizeOf(value);
    if (size !== null) this.#compare(node, path, size, this.#boundOf(path, field));
    if (value instanceof Uint8Array) return;
    if (Array.isArray(value) || value instanceof Set || value instanceof Map) {
      const elements: Iterable<unknown> = value.values();
      for (const element of elements) this.#walk(node, `${path}[]`, `${field}[]`, element, seen);
    } else if (hasOnlyPublicFields(value)) {
      for (const [name, inner] of Object.entries(value))
        if (name !== INSIDE_PAYLOAD) this.#walk(node, `${path}.${name}`, name, inner, seen);
    } else this.#sizes(node, path, value);
  }

  #boundOf(path: string, field: string): number | undefined {
    return this.#bounds.state[path] ?? this.#bounds.values[field];
  }

  /** Checks the sizes that an object with private fields reports. */
  #sizes(node: NodeId, path: string, value: object): void {
    const sizes: unknown = 'sizes' in value ? value.sizes : undefined;
    if (typeof sizes !== 'object' || sizes === null)
      throw new InvariantViolation(this.name, `${path} of ${node} does not report its size`);
    for (const [name, size] of Object.entries(sizes))
      this.#compare(node, `${path}.${name}`, Number(size), this.#bounds.state[`${path}.${name}`]);
  }

  #compare(node: NodeId, path: string, size: number, bound: number | undefined): void {
    if (bound === undefined)
      throw new InvariantViolation(
        this.name,
        `${path} of ${node} holds ${size}, and nothing bounds it`,
      );
    if (!(size <= bound))
      throw new InvariantViolation(
        this.name,
        `${path} of ${node} holds ${size}, its bound is ${bound}`,
      );
    const share = bound === 0 ? 0 : size / bound;
    if (share > (this.fullest.get(path) ?? 0)) this.fullest.set(path, share);
  }
}

/** The number of elements or bytes, or null if the value is not a container. */
function sizeOf(value: object): number | null {
  if (value instanceof Uint8Array || Array.isArray(value)) return value.length;
  return value instanceof Map || value instanceof Set ? value.size : null;
}

/** Whether all fields of an object are visible, that is, its class has no private fields. */
function hasOnlyPublicFields(value: object): boolean {
  return !('sizes' in value) && !String(value.constructor).includes('#');
}
