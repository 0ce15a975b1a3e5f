/**
 * A reference model of the etcd service: the state at each revision, as a map. Tests compare the state machine with it,
 * and `EtcdResponseChecker` compares the responses to clients.
 */
import { compareBytes, fromUtf8, utf8 } from '../../../../src/base/bytes.ts';
import type { OrderRelation } from '../../../../src/base/transaction.ts';
import type { EtcdCommand } from '../../../../src/etcd/machine/command.ts';
import type {
  EtcdCompare,
  DeleteOperation,
  PutOperation,
} from '../../../../src/etcd/machine/transaction-layout.ts';
import { writesKeyTwice } from '../../../../src/etcd/machine/overlap.ts';
import { selectsKey, NO_LEASE, type KeySelector } from '../../../../src/etcd/machine/write.ts';

/** Longer values are abbreviated. Clients give each value a unique prefix, so that it stays identifiable. */
const LONG_BYTES = 64;

/** A key with its value, or an event of a watch. Keys and values are strings. */
export interface EtcdModelItem {
  readonly key: string;
  /** Null for a deletion, in which only `key` and `modified` are meaningful. */
  readonly value: string | null;
  readonly created: number;
  readonly modified: number;
  readonly version: number;
  readonly lease: bigint;
}

export type EtcdModelState = ReadonlyMap<string, EtcdModelItem>;

export interface EtcdModelRange {
  readonly type: 'range';
  readonly keys: KeySelector;
  /** The most keys to return; 0 means no limit. */
  readonly limit: number;
}

/** A client's transaction. Unlike a command of the state machine, it may contain reads. */
export interface EtcdModelTxn {
  readonly type: 'transaction';
  readonly compares: readonly EtcdCompare[];
  readonly then: readonly EtcdModelOperation[];
  readonly else: readonly EtcdModelOperation[];
}

/** etcd's `prev_kv`: whether the response includes the item that a write replaced. */
interface WithPrevKv {
  readonly isCurious?: boolean;
}

export type EtcdModelOperation =
  (PutOperation & WithPrevKv) | (DeleteOperation & WithPrevKv) | EtcdModelRange | EtcdModelTxn;

export type EtcdModelResponse =
  | { readonly type: 'put'; readonly previous: EtcdModelItem | null }
  | {
      readonly type: 'delete';
      readonly deleted: number;
      readonly previous: readonly EtcdModelItem[];
    }
  | { readonly type: 'range'; readonly items: readonly EtcdModelItem[]; readonly count: number }
  | {
      readonly type: 'transaction';
      readonly held: boolean;
      readonly shown: readonly EtcdModelResponse[];
    };

export interface EtcdModelOutcome {
  readonly items: EtcdModelState;
  /** The writes in their order; empty for an operation that only reads. */
  readonly events: readonly EtcdModelItem[];
  readonly shown: EtcdModelResponse;
}

/** Thrown for a command that the etcd service must refuse. Such a command has no effect. */
export class EtcdModelRefusal extends Error {}

function within(items: EtcdModelState, keys: KeySelector): readonly EtcdModelItem[] {
  const all = [...items.values()].filter(({ key }) => selectsKey(keys, utf8(key)));
  return all.sort((a, b) => compareBytes(utf8(a.key), utf8(b.key)));
}

function isRelated(order: number, relation: OrderRelation): boolean {
  return { equal: order === 0, 'not-equal': order !== 0, greater: order > 0, less: order < 0 }[
    relation
  ];
}

function holds(compare: EtcdCompare, items: EtcdModelState): boolean {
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
export function runEtcdModelOperation(
  step: EtcdModelOperation,
  before: EtcdModelState,
  revision: number,
  hasLease: (lease: bigint) => boolean = () => true,
): EtcdModelOutcome {
  const items = new Map(before);
  const events: EtcdModelItem[] = [];
  const write = (item: EtcdModelItem): void => {
    if (item.value === null) items.delete(item.key);
    else items.set(item.key, item);
    events.push(item);
  };
  const put = ({
    key,
    value,
    lease,
    isCurious = false,
  }: PutOperation & WithPrevKv): EtcdModelResponse => {
    const name = toAbbreviatedText(key);
    const previous = items.get(name) ?? null;
    if (previous === null && (value === null || lease === null))
      throw new EtcdModelRefusal('no such key');
    if (lease !== null && lease !== NO_LEASE && !hasLease(lease))
      throw new EtcdModelRefusal('no such lease');
    write({
      key: name,
      value: value === null ? (previous as EtcdModelItem).value : toAbbreviatedText(value),
      created: previous?.created ?? revision,
      modified: revision,
      version: (previous?.version ?? 0) + 1,
      lease: lease ?? (previous as EtcdModelItem).lease,
    });
    return { type: 'put', previous: isCurious ? previous : null };
  };
  const doAll = (one: EtcdModelOperation): EtcdModelResponse => {
    switch (one.type) {
      case 'put':
        return put(one);
      case 'delete': {
        const previous = within(items, one.keys);
        // W2: keys that this transaction has created come last.
        const older = previous.filter(({ key }) => before.has(key));
        const created = events.filter((item) => !before.has(item.key) && previous.includes(item));
        for (const { key } of [...older, ...created]) write(etcdDeletionEvent(key, revision));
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

export function etcdDeletionEvent(key: string, modified: number): EtcdModelItem {
  return { key, value: null, created: 0, modified, version: 0, lease: NO_LEASE };
}

/** Decodes a key or value. A long value is abbreviated to its beginning and its length. */
export function toAbbreviatedText(bytes: Uint8Array): string {
  if (bytes.length <= LONG_BYTES) return fromUtf8(bytes) ?? '';
  return `${fromUtf8(bytes.subarray(0, LONG_BYTES))}… (${bytes.length} bytes)`;
}

export interface EtcdModelLease {
  readonly ttl: number;
  /** The log index of the last renewal. */
  readonly renewed: number;
}

export class EtcdModel {
  /** All states, by revision. */
  readonly states: EtcdModelState[] = [new Map(), new Map()];
  /** The writes of each revision. */
  readonly events: (readonly EtcdModelItem[])[] = [[], []];
  readonly leases: Map<bigint, EtcdModelLease> = new Map();
  compacted = 0;

  get revision(): number {
    return this.states.length - 1;
  }

  get newest(): EtcdModelState {
    return this.states[this.revision] as EtcdModelState;
  }

  /**
   * Executes a command of the log.
   * @throws EtcdModelRefusal
   */
  apply(command: EtcdCommand, index: number): void {
    switch (command.type) {
      case 'transaction':
        if (writesKeyTwice([command.then, command.else], 3))
          throw new EtcdModelRefusal('duplicate key');
        return this.#write(command);
      case 'delete-some':
        return this.#write({ type: 'delete', keys: command.keys });
      case 'grant':
        if (this.leases.has(command.lease)) throw new EtcdModelRefusal('the lease exists');
        return void this.leases.set(command.lease, { ttl: command.ttl, renewed: index });
      case 'renew':
        return void this.leases.set(command.lease, { ...this.#lease(command), renewed: index });
      case 'end':
        return this.#end(command);
      case 'compact':
        if (command.revision > this.revision) throw new EtcdModelRefusal('future revision');
        if (command.revision <= this.compacted) throw new EtcdModelRefusal('compacted');
        return void (this.compacted = command.revision);
      case 'sweep':
        return;
      case 'piece':
      case 'assemble':
        throw new Error('the model does not support large transactions');
    }
  }

  #lease({ lease }: { readonly lease: bigint }): EtcdModelLease {
    const found = this.leases.get(lease);
    if (found === undefined) throw new EtcdModelRefusal('no such lease');
    return found;
  }

  /**
   * Ends a lease and deletes its keys. An expiry names the last renewal that its server knew of, and is ignored if the
   * lease was renewed since (W6).
   */
  #end({ lease, renewed }: Extract<EtcdCommand, { readonly type: 'end' }>): void {
    if (renewed !== null && this.leases.get(lease)?.renewed !== renewed) return;
    this.#lease({ lease });
    this.leases.delete(lease);
    const attached = [...this.newest.values()].filter((item) => item.lease === lease);
    const then = attached.map(({ key }): DeleteOperation => {
      return { type: 'delete', keys: { isRange: false, key: utf8(key) } };
    });
    this.#write({ type: 'transaction', compares: [], then, else: [] });
  }

  #write(step: EtcdModelOperation): void {
    const next = this.revision + 1;
    const { items, events } = runEtcdModelOperation(step, this.newest, next, (lease) =>
      this.leases.has(lease),
    );
    if (events.length === 0) return;
    this.states.push(items);
    this.events.push(events);
  }
}

export function valuesPutByOperation(step: EtcdModelOperation): readonly string[] {
  if (step.type === 'put') return step.value === null ? [] : [toAbbreviatedText(step.value)];
  return step.type === 'transaction'
    ? [...step.then, ...step.else].flatMap(valuesPutByOperation)
    : [];
}

/** Serializes a value as JSON, for comparisons and messages. */
export function toComparableJson(value: unknown): string {
  const text = JSON.stringify(value, (_, one: unknown) => {
    if (typeof one === 'bigint') return Number(one);
    return one instanceof Uint8Array ? toAbbreviatedText(one) : one;
  });
  return text ?? 'nothing';
}
