/** The jobs' view of etcd's API, whether etcd, a node or a gateway serves it. */
import { prefixRange } from '../../src/base/bytes.ts';
import { findMethod } from '../load/drivers/etcd.ts';
import type { GrpcChannel } from '../load/drivers/grpc.ts';
import { mapInFlight, transactionsOf, type Entry, type Store } from './job.ts';

type Message = Readonly<Record<string, unknown>>;

interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** The fields of all responses that the jobs read. 64-bit numbers are objects. */
export interface EtcdResponse {
  readonly header: { readonly revision: unknown; readonly member_id: unknown };
  readonly leader: unknown;
  readonly kvs: readonly KeyValue[];
  readonly events: readonly { readonly kv: KeyValue }[];
  readonly more: boolean;
  readonly succeeded: boolean;
  readonly created: boolean;
  readonly count: unknown;
  readonly deleted: unknown;
  readonly ID: unknown;
  readonly TTL: unknown;
}

const PAGE_ITEMS = 1_000;
const TRANSACTIONS_IN_FLIGHT = 4;
const LEASES_IN_FLIGHT = 100;
const LOCK_TTL_SECONDS = 60;

const entryOf = ({ key, value }: KeyValue): Entry => [key.toString(), value.toString()];
const putOf = ([key, value]: Entry, lease?: unknown): Message => ({
  key: Buffer.from(key),
  value: Buffer.from(value),
  lease,
});

export function rangeOf(prefix: string): Message {
  const { start, end } = prefixRange(Buffer.from(prefix));
  return { key: start, range_end: end };
}

export class EtcdStore implements Store {
  readonly #channel: GrpcChannel;

  constructor(channel: GrpcChannel) {
    this.#channel = channel;
  }

  async call(name: string, request: Message): Promise<EtcdResponse> {
    const { send, read } = findMethod(name);
    return read(await send(this.#channel, request)) as EtcdResponse;
  }

  /** Returns the function that sends a request. */
  #stream(name: string, onResponse: (response: EtcdResponse) => void) {
    const { path, encode, read } = findMethod(name);
    const send = this.#channel.stream(path, (bytes) => onResponse(read(bytes) as EtcdResponse));
    return (request: Message) => send(encode(request));
  }

  async grant(TTL: number): Promise<unknown> {
    return (await this.call('Lease.leaseGrant', { TTL })).ID;
  }

  /** Opens a stream of renewals. Each resolves to the lease's TTL, which is 0 if it has ended. */
  renewer(): (lease: unknown) => Promise<number> {
    const waiting: ((ttl: number) => void)[] = [];
    const send = this.#stream('Lease.leaseKeepAlive', ({ TTL }) => waiting.shift()?.(Number(TTL)));
    return (ID) =>
      new Promise((resolve) => {
        waiting.push(resolve);
        send({ ID });
      });
  }

  put(key: string, value: string) {
    return this.call('KV.put', putOf([key, value]));
  }

  putWithReceipt(key: string, value: string) {
    return this.put(key, value);
  }

  fill(entries: readonly Entry[], ttlSeconds?: number) {
    if (ttlSeconds === undefined) return this.attach(entries);
    return mapInFlight(entries, LEASES_IN_FLIGHT, async (entry) =>
      this.call('KV.put', putOf(entry, await this.grant(ttlSeconds))),
    );
  }

  attach(entries: readonly Entry[], lease?: unknown) {
    return mapInFlight(transactionsOf(entries), TRANSACTIONS_IN_FLIGHT, (some) =>
      this.call('KV.txn', { success: some.map((entry) => ({ request_put: putOf(entry, lease) })) }),
    );
  }

  async get(key: string) {
    const { kvs } = await this.call('KV.range', { key: Buffer.from(key) });
    return kvs[0]?.value.toString() ?? null;
  }

  async swap(key: string, old: string, value: string) {
    const compare = [{ key: Buffer.from(key), target: 3, value: Buffer.from(old) }];
    const success = [{ request_put: putOf([key, value]) }];
    return (await this.call('KV.txn', { compare, success })).succeeded;
  }

  /** Reads all pages at the revision of the first, as Kubernetes does. */
  async list(prefix: string, limit = PAGE_ITEMS) {
    const entries: Entry[] = [];
    for (let request: Message = { ...rangeOf(prefix), limit }; ;) {
      const { kvs, more, header } = await this.call('KV.range', request);
      for (const kv of kvs) entries.push(entryOf(kv));
      if (!more) return entries;
      const key = Buffer.from(`${entries.at(-1)?.[0]}\0`);
      request = { revision: header.revision, ...request, key };
    }
  }

  async deletePrefix(prefix: string) {
    return Number((await this.call('KV.deleteRange', rangeOf(prefix))).deleted);
  }

  #watch(range: Message, onPut: (entry: Entry) => void): Promise<void> {
    return new Promise((resolve) => {
      const send = this.#stream('Watch.watch', ({ created, events }) => {
        if (created) resolve();
        for (const { kv } of events) onPut(entryOf(kv));
      });
      send({ create_request: range });
    });
  }

  watch(key: string, onValue: (value: string) => void, prefix?: string) {
    const range = prefix === undefined ? { key: Buffer.from(key) } : rangeOf(prefix);
    return this.#watch(range, ([changed, value]) => changed === key && onValue(value));
  }

  follow(prefix: string, onPut: (entry: Entry) => void) {
    return this.#watch(rangeOf(prefix), onPut);
  }

  async lock(name: string) {
    const ID = await this.grant(LOCK_TTL_SECONDS);
    await this.call('Lock.lock', { name: Buffer.from(name), lease: ID });
    return () => this.call('Lease.leaseRevoke', { ID });
  }

  close() {
    this.#channel.close();
  }
}
