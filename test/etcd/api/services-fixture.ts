/** The services of an etcd server on a node in memory, called without connections. */
import { PassThrough } from 'node:stream';
import { findCallHandler, type EtcdCaller } from '../../../src/etcd/api/calls.ts';
import { joinMessageParts, type StreamMessage } from '../../../src/etcd/api/chunked-message.ts';
import { loadRpcMethods, type RpcMethod } from '../../../src/etcd/api/messages/schema.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { openEtcdServices, type RunningEtcdServices } from '../../../src/etcd/api/services.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';

const METHODS: ReadonlyMap<string, RpcMethod> = new Map(
  loadRpcMethods()
    .filter(({ service }) => service !== 'Health')
    .map((method) => [method.call, method]),
);
const TURNS_MAX = 200_000;

/** The fields of responses that tests read. */
export interface EtcdResponse {
  readonly key?: Uint8Array;
  readonly created?: boolean;
  readonly events?: readonly unknown[];
  readonly kv?: { readonly key: Uint8Array };
}

export class TestCaller implements EtcdCaller {
  readonly #controller = new AbortController();
  readonly signal: AbortSignal = this.#controller.signal;
  readonly role = 'writer';
  readonly reached = { host: '127.0.0.1', port: 2379, isSecure: false };
  connection: object | undefined;
  writes = 0;

  get isOver(): boolean {
    return this.signal.aborted;
  }

  leave(): void {
    this.#controller.abort();
  }
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Lets the event loop run until the condition holds. */
export async function turnsUntil(condition: () => boolean): Promise<void> {
  for (let turns = 0; !condition(); turns++) {
    if (turns === TURNS_MAX) throw new Error(`this never became true: ${String(condition)}`);
    await nextTurn();
  }
}

function decoded({ request }: RpcMethod, fields: object): never {
  return request.decode(request.encode(request.fromObject(fields)).finish()) as never;
}

export class EtcdServicesFixture implements Disposable {
  readonly node: MemoryNode;
  readonly inner: RunningEtcdServices;
  readonly #callers: TestCaller[] = [];

  constructor(node: MemoryNode, client: ClusterClient = node.client) {
    this.node = node;
    this.inner = openEtcdServices({
      sealer: null,
      node,
      client,
      ownRole: () => node.role,
      cluster: 'test',
      own: 'n1',
      members: () => Promise.resolve([]),
      log: () => undefined,
      time: REAL_SERVER_CLOCK,
    });
  }

  static async open(): Promise<EtcdServicesFixture> {
    return new EtcdServicesFixture(await MemoryNode.open());
  }

  call(name: string, fields: object, caller: TestCaller = new TestCaller()): Promise<EtcdResponse> {
    const method = METHODS.get(name) as RpcMethod;
    const handle = findCallHandler(method, this.inner.services);
    return handle(decoded(method, fields), caller) as Promise<EtcdResponse>;
  }

  /** Opens a stream, and returns the function that sends its requests. The server waits for `onResponse`. */
  stream(
    name: string,
    onResponse: (response: EtcdResponse) => unknown,
    caller: TestCaller = new TestCaller(),
    onError?: (error: unknown) => void,
  ): (fields: object) => void {
    const method = METHODS.get(name) as RpcMethod;
    const requests = new PassThrough({ objectMode: true });
    const send = async (response: StreamMessage<never>): Promise<void> =>
      void (await onResponse(joinMessageParts(response)));
    const { signal, role } = caller;
    this.#callers.push(caller);
    signal.addEventListener('abort', () => requests.end());
    const handle = findCallHandler(method, this.inner.services);
    void handle({ signal, role, requests, send } as never, caller).catch((error: unknown) => {
      if (onError !== undefined) onError(error);
      else if (!caller.isOver) throw error;
    });
    return (fields) => void requests.write(decoded(method, fields));
  }

  /** Puts the keys, each in a revision of its own. */
  async putAll(keys: readonly string[], more: object = {}): Promise<void> {
    await Promise.all(keys.map((key) => this.call('put', { key: Buffer.from(key), ...more })));
  }

  async grantAll(ids: readonly number[], TTL = 600): Promise<void> {
    await Promise.all(ids.map((ID) => this.call('leaseGrant', { ID, TTL })));
  }

  [Symbol.dispose](): void {
    for (const caller of this.#callers) caller.leave();
    this.inner.close();
  }
}

/** The numbers from 1 to `count`. */
export function upTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}
