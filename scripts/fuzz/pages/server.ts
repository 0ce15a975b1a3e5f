/** Calls the real services as the gRPC layer does, and checks what holds for every call: its header or its error. */
import type protobuf from 'protobufjs';
import {
  findCallHandler,
  retryOnLostRevisionView,
  type EtcdCaller,
} from '../../../src/etcd/api/calls.ts';
import { ChunkedMessage, toMessageParts } from '../../../src/etcd/api/chunked-message.ts';
import { asEtcdError, etcdError } from '../../../src/etcd/api/errors.ts';
import { ChunkedMessageEncoder, encodeMessageParts } from '../../../src/etcd/api/grpc/encode.ts';
import { GRPC_PREFIX_BYTES } from '../../../src/etcd/api/grpc/requests.ts';
import {
  loadRpcMethods,
  type ProtoMessage,
  type RpcMethod,
} from '../../../src/etcd/api/messages/schema.ts';
import type { InboundProto, OutboundProto } from '../../../src/etcd/api/messages/types.ts';
import type { EtcdBackend } from '../../../src/etcd/api/ports.ts';
import { openEtcdServices, type RunningEtcdServices } from '../../../src/etcd/api/services.ts';
import { check } from '../answers/lying-cluster.ts';
import { LaggingNode } from './backends.ts';
import type { ModelCluster } from './cluster.ts';
import { checkEqual } from './world.ts';

type ErrorName = Parameters<typeof etcdError>[0];

interface CallExpectations {
  readonly isSerializable?: boolean;
  /** The revision that the request names; 0 for none. */
  readonly revision?: number;
  /** The errors that the request may get without a compaction or an outage. */
  readonly refusals?: readonly ErrorName[];
}

const METHODS = loadRpcMethods().filter(({ service }) => service !== 'Health');
const FREE_MEMORY = { add: () => undefined, give: () => undefined, isScarce: false };

export function methodNamed(name: string): RpcMethod {
  return METHODS.find((method) => method.name.endsWith(`.${name}`)) as RpcMethod;
}

export function asReceived({ request }: RpcMethod, fields: object): ProtoMessage {
  return request.decode(request.encode(fields).finish());
}

export function revisionOf({ header }: Pick<InboundProto<'PutResponse'>, 'header'>): number {
  return header?.revision.toNumber() ?? 0;
}

export function newCaller(): EtcdCaller {
  const reached = { host: '127.0.0.1', port: 0, isSecure: false };
  return {
    signal: new AbortController().signal,
    isOver: false,
    role: 'writer',
    reached,
    writes: 0,
  };
}

export class CheckedServer {
  readonly cluster: ModelCluster;
  readonly inner: RunningEtcdServices;
  readonly #node: EtcdBackend;
  /** W11: the highest revision that the server has returned. */
  returned = 0;

  constructor(cluster: ModelCluster, node: EtcdBackend) {
    this.cluster = cluster;
    this.#node = node;
    this.inner = openEtcdServices({
      sealer: null,
      node,
      client: cluster,
      ownRole: () => 'writer',
      cluster: 'test',
      own: 'n1',
      members: () => Promise.resolve([]),
      log: () => undefined,
      time: cluster.world.time,
      sizes: cluster.world.serverSizes,
    });
  }

  /** Increases whenever a snapshot may fail a call or a watch (W13). */
  get interruptions(): number {
    const node = this.#node;
    return node instanceof LaggingNode ? node.outages + node.progress.statesInstalled : 0;
  }

  /** Returns null after an error that the model permits. */
  async call<N extends string>(
    name: N,
    request: OutboundProto<`${N}Request`>,
    { isSerializable = false, revision = 0, refusals = [] }: CallExpectations = {},
  ): Promise<InboundProto<`${N}Response`> | null> {
    const { model } = this.cluster;
    const { interruptions } = this;
    const least = isSerializable ? this.returned : model.revision;
    const isFuture = revision > model.revision;
    try {
      const response = await this.#answer(methodNamed(name), request as object);
      const shown = revisionOf(response as InboundProto<'PutResponse'>);
      const isTrue = shown >= Math.max(least, revision) && shown <= model.revision;
      check(isTrue, 'a false header', { name, request, shown, least });
      this.returned = Math.max(this.returned, shown);
      return response as InboundProto<`${N}Response`>;
    } catch (error) {
      const message = asEtcdError(error)?.message;
      if (message === undefined) throw error;
      const permitted = [...refusals];
      if (isFuture) permitted.push('future-revision');
      if (model.compacted > (revision || least)) permitted.push('compacted');
      if (this.interruptions > interruptions) permitted.push('replaced', 'timed-out');
      const isTrue = permitted.some((one) => message.endsWith(etcdError(one).message));
      check(isTrue, `a false error: ${message}`, { name, request });
      return null;
    }
  }

  async #answer(method: RpcMethod, request: object): Promise<unknown> {
    const { world } = this.cluster;
    const caller = newCaller();
    const handle = findCallHandler(method, this.inner.services);
    let response: unknown;
    let tries = 0;
    await retryOnLostRevisionView(caller, async () => {
      if (++tries > 1) world.crossed.add('restarted call');
      const answer = (await handle(asReceived(method, request) as never, caller)) as object;
      response = await receive(method.response, answer);
      if (!(answer instanceof ChunkedMessage && world.oneIn(4))) return;
      checkEqual(
        'a second reading differs',
        await receive(method.response, answer),
        response,
        request,
      );
      world.crossed.add('second reading');
    });
    return response;
  }
}

/** Encodes and decodes a response. */
export async function receive(type: protobuf.Type, message: object): Promise<unknown> {
  const encoder =
    message instanceof ChunkedMessage
      ? new ChunkedMessageEncoder(type, message, FREE_MEMORY)
      : null;
  await encoder?.measure(() => false);
  const { buffers } =
    encoder?.whole ?? encodeMessageParts(type, toMessageParts(message as ProtoMessage));
  return type.decode(Buffer.concat(buffers).subarray(GRPC_PREFIX_BYTES));
}
