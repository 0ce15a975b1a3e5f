/**
 * A reference model of the etcd service: the state at each revision, as a map. Tests compare the state machine with it,
 * and `EtcdResponseChecker` compares the responses to clients.
 */
import { compareBytes, fromUtf8, utf8 } from '../../../base/bytes.ts';
import type { Command } from '../../../etcd/machine/command.ts';
import type { Compare, Delete, Put, Relation } from '../../../etcd/machine/transaction-layout.ts';
import { writesTwice } from '../../../etcd/machine/overlap.ts';
import { includes, NO_LEASE, type Keys } from '../../../etcd/machine/write.ts';

/** Longer values are abbreviated. Clients give each value a unique prefix, so that it stays identifiable. */
const LONG_BYTES = 64;

/** A key with its value, or an event of a watch. Keys and values are texts. */
export interface Item {
  readonly key: string;
  /** Null for a deletion, in which only `key` and `modified` are meaningful. */
  readonly value: string | null;
  readonly created: number;
  readonly modified: number;
  readonly version: number;
  readonly lease: bigint;
}

export type Items = ReadonlyMap<string, Item>;

export interface Range {
  readonly type: 'range';
  readonly keys: Keys;
  /** 0 for all keys. */
  readonly limit: number;
}

/** A client's transaction. Unlike a command of the state machine, it may contain reads. */
export interface Branches {
  readonly type: 'transaction';
  readonly compares: readonly Compare[];
  readonly then: readonly Step[];
  readonly else: readonly Step[];
}

/** etcd's `prev_kv`: whether the response includes the item that a write replaced. */
interface Curious {
  readonly isCurious?: boolean;
}

export type Step = (Put & Curious) | (Delete & Curious) | Range | Branches;

export type Shown =
  | { readonly type: 'put'; readonly previous: Item | null }
  | { readonly type: 'delete'; readonly deleted: number; readonly previous: readonly Item[] }
  | { readonly type: 'range'; readonly items: readonly Item[]; readonly count: number }
  | { readonly type: 'transaction'; readonly held: boolean; readonly shown: readonly Shown[] };

export interface Effect {
  readonly items: Items;
  /** The writes in their order; empty for an operation that only reads. */
  readonly events: readonly Item[];
  readonly shown: Shown;
}

/** The service refuses a command, which then has no effect. */
export class Refused extends Error {}

function within(items: Items, keys: Keys): readonly Item[] {
  const all = [...items.values()].filter(({ key }) => includes(keys, utf8(key)));
  return all.sort((a, b) => compareBytes(utf8(a.key), utf8(b.key)));
}

function isRelated(order: number, relation: Relation): boolean {
  return { equal: order === 0, 'not-equal': order !== 0, greater: order > 0, less: order < 0 }[
    relation
  ];
}

function holds(compare: Compare, items: Items): boolean {
  const { relation } = compare;
  const found = within(items, compare.keys);
  if (compare.target === 'value')
    return (
      found.length > 0 &&
      found.every(({ value }) =>
        isRelated(compareBytes(utf8(value ?? ''), compare.value), relation),
      )
    );
  const numbers = found.length === 0 ? [0n] : found.map((item) => BigInt(item[compare.target]));
  return numbers.every((own) => isRelated(Number(own - compare.number), relation));
}

/**
 * Runs an operation on the state `before`. Its writes get `revision`.
 * @throws EtcdModelRefusal
 */
export function run(
  step: Step,
  before: Items,
  revision: number,
  hasLease: (lease: bigint) => boolean = () => true,
): Effect {
  const items = new Map(before);
  const events: Item[] = [];
  const write = (item: Item): void => {
    if (item.value === null) items.delete(item.key);
    else items.set(item.key, item);
    events.push(item);
  };
  const put = ({ key, value, lease, isCurious = false }: Put & Curious): Shown => {
    const name = textOf(key);
    const previous = items.get(name) ?? null;
    if (previous === null && (value === null || lease === null)) throw new Refused('no such key');
    if (lease !== null && lease !== NO_LEASE && !hasLease(lease))
      throw new Refused('no such lease');
    write({
      key: name,
      value: value === null ? (previous as Item).value : textOf(value),
      created: previous?.created ?? revision,
      modified: revision,
      version: (previous?.version ?? 0) + 1,
      lease: lease ?? (previous as Item).lease,
    });
    return { type: 'put', previous: isCurious ? previous : null };
  };
  const doAll = (one: Step): Shown => {
    switch (one.type) {
      case 'put':
        return put(one);
      case 'delete': {
        const previous = within(items, one.keys);
        for (const { key } of previous) write(deletion(key, revision));
        const shown = one.isCurious === true ? previous : [];
        return { type: 'delete', deleted: previous.length, previous: shown };
      }
      case 'range': {
        const found = within(items, one.keys);
        const shown = one.limit === 0 ? found : found.slice(0, one.limit);
        return { type: 'range', items: shown, count: found.length };
      }
      case 'transaction': {
        // All comparisons are evaluated before the first write (W2).
        const held = one.compares.every((compare) => holds(compare, before));
        const shown = (held ? one.then : one.else).map(doAll);
        return { type: 'transaction', held, shown };
      }
    }
  };
  const shown = doAll(step);
  return { items, events, shown };
}

export function deletion(key: string, modified: number): Item {
  return { key, value: null, created: 0, modified, version: 0, lease: NO_LEASE };
}

/** Decodes a key or value. A long value is abbreviated to its beginning and its length. */
export function textOf(bytes: Uint8Array): string {
  if (bytes.length <= LONG_BYTES) return fromUtf8(bytes) ?? '';
  return `${fromUtf8(bytes.subarray(0, LONG_BYTES))}… (${bytes.length} bytes)`;
}

export interface Lease {
  readonly ttl: number;
  /** The log index of the last renewal. */
  readonly renewed: number;
}

export class EtcdModel {
  /** All states, by revision. */
  readonly states: Items[] = [new Map(), new Map()];
  /** The writes of each revision. */
  readonly events: (readonly Item[])[] = [[], []];
  readonly leases: Map<bigint, Lease> = new Map();
  compacted = 0;

  get revision(): number {
    return this.states.length - 1;
  }

  get newest(): Items {
    return this.states[this.revision] as Items;
  }

  /**
   * Executes a command of the log.
   * @throws EtcdModelRefusal
   */
  apply(command: Command, index: number): void {
    switch (command.type) {
      case 'transaction':
        if (writesTwice([command.then, command.else], 3)) throw new Refused('duplicate key');
        return this.#write(command);
      case 'delete-some':
        return this.#write({ type: 'delete', keys: command.keys });
      case 'grant':
        if (this.leases.has(command.lease)) throw new Refused('the lease exists');
        return void this.leases.set(command.lease, { ttl: command.ttl, renewed: index });
      case 'renew':
        return void this.leases.set(command.lease, { ...this.#lease(command), renewed: index });
      case 'end':
        return this.#end(command);
      case 'compact':
        if (command.revision > this.revision) throw new Refused('future revision');
        if (command.revision <= this.compacted) throw new Refused('compacted');
        return void (this.compacted = command.revision);
      case 'sweep':
        return;
      case 'piece':
      case 'assemble':
        throw new Error('the model knows no large transactions');
    }
  }

  #lease({ lease }: { readonly lease: bigint }): Lease {
    const found = this.leases.get(lease);
    if (found === undefined) throw new Refused('no such lease');
    return found;
  }

  /** A server names the last renewal that it knows. If there was a later one, the lease stays (W6). */
  #end({ lease, renewed }: Extract<Command, { readonly type: 'end' }>): void {
    if (renewed !== null && this.leases.get(lease)?.renewed !== renewed) return;
    this.#lease({ lease });
    this.leases.delete(lease);
    const attached = [...this.newest.values()].filter((item) => item.lease === lease);
    const then = attached.map(({ key }): Delete => {
      return { type: 'delete', keys: { isRange: false, key: utf8(key) } };
    });
    this.#write({ type: 'transaction', compares: [], then, else: [] });
  }

  #write(step: Step): void {
    const next = this.revision + 1;
    const { items, events } = run(step, this.newest, next, (lease) => this.leases.has(lease));
    if (events.length === 0) return;
    this.states.push(items);
    this.events.push(events);
  }
}

export function valuesIn(step: Step): readonly string[] {
  if (step.type === 'put') return step.value === null ? [] : [textOf(step.value)];
  return step.type === 'transaction' ? [...step.then, ...step.else].flatMap(valuesIn) : [];
}

/** Serializes a value as JSON, for comparisons and messages. */
export function asText(value: unknown): string {
  const text = JSON.stringify(value, (_, one: unknown) => {
    if (typeof one === 'bigint') return Number(one);
    return one instanceof Uint8Array ? textOf(one) : one;
  });
  return text ?? 'nothing';
}
