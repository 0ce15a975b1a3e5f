/** A simulated etcd server: the real services, without connections. Requests and responses are encoded as for gRPC. */
import { concatBytes } from '../../../../src/base/bytes.ts';
import {
  retryOnLostRevisionView,
  findCallHandler,
  type EtcdCaller,
} from '../../../../src/etcd/api/calls.ts';
import { asEtcdError, toErrorSafeFromRetry, EtcdError } from '../../../../src/etcd/api/errors.ts';
import { encodeMessageParts, ChunkedMessageEncoder } from '../../../../src/etcd/api/grpc/encode.ts';
import { GRPC_PREFIX_BYTES } from '../../../../src/etcd/api/grpc/requests.ts';
import {
  loadRpcMethods,
  type ProtoMessage,
  type RpcMethod,
} from '../../../../src/etcd/api/messages/schema.ts';
import type { InboundProto, OutboundProto } from '../../../../src/etcd/api/messages/types.ts';
import {
  toMessageParts,
  ChunkedMessage,
  type StreamMessage,
} from '../../../../src/etcd/api/chunked-message.ts';
import type { RunningEtcdServices } from '../../../../src/etcd/api/services.ts';
import type { ObservedEtcdServer } from '../checkers/etcd-answers.ts';

const METHODS: ReadonlyMap<string, RpcMethod> = new Map(
  loadRpcMethods().map((method) => [`${method.service}.${method.call}`, method]),
);

const REACHED = { host: '127.0.0.1', port: 2379, isSecure: false };
/** A memory budget without a limit, because no response here is large. */
const SHARE = { add: () => undefined, give: () => undefined, isScarce: false };

/** The request and response message types of each call that the simulated clients make. */
interface Messages {
  readonly 'KV.range': ['RangeRequest', 'RangeResponse'];
  readonly 'KV.put': ['PutRequest', 'PutResponse'];
  readonly 'KV.deleteRange': ['DeleteRangeRequest', 'DeleteRangeResponse'];
  readonly 'KV.txn': ['TxnRequest', 'TxnResponse'];
  readonly 'KV.compact': ['CompactionRequest', 'CompactionResponse'];
  readonly 'Lease.leaseGrant': ['LeaseGrantRequest', 'LeaseGrantResponse'];
  readonly 'Lease.leaseRevoke': ['LeaseRevokeRequest', 'LeaseRevokeResponse'];
  readonly 'Lease.leaseTimeToLive': ['LeaseTimeToLiveRequest', 'LeaseTimeToLiveResponse'];
  readonly 'Lease.leaseKeepAlive': ['LeaseKeepAliveRequest', 'LeaseKeepAliveResponse'];
  readonly 'Lock.lock': ['LockRequest', 'LockResponse'];
  readonly 'Lock.unlock': ['UnlockRequest', 'UnlockResponse'];
  readonly 'Election.campaign': ['CampaignRequest', 'CampaignResponse'];
  readonly 'Election.resign': ['ResignRequest', 'ResignResponse'];
  readonly 'Watch.watch': ['WatchRequest', 'WatchResponse'];
}

type Name = keyof Messages;
type Request<N extends Name> = OutboundProto<Messages[N][0]>;
export type EtcdMethodResponse<N extends Name> = InboundProto<Messages[N][1]>;

/** The server has stopped, so the outcome of the call is unknown. */
export class ServerGoneError extends Error {
  override readonly name = 'ServerGoneError';
}

export interface SimEtcdStream {
  /** Resolves when the server ends the stream, or stops. */
  readonly ended: Promise<void>;
  end(): void;
}

function methodOf(name: Name): RpcMethod {
  return METHODS.get(name) as RpcMethod;
}

export interface SimEtcdServerDeps {
  readonly inner: RunningEtcdServices;
  readonly mayReplaceState: boolean;
  /** Closes the resources that the services use. */
  readonly close: () => void;
}

export class SimEtcdServer implements ObservedEtcdServer {
  readonly name: string;
  readonly #deps: SimEtcdServerDeps;
  readonly mayReplaceState: boolean;
  highestRevision = 1;
  readonly #gone: Promise<never>;
  #leave: (reason: ServerGoneError) => void = () => undefined;
  isOpen = true;

  constructor(name: string, deps: SimEtcdServerDeps) {
    this.name = name;
    this.#deps = deps;
    this.mayReplaceState = deps.mayReplaceState;
    this.#gone = new Promise((_, reject) => (this.#leave = reject));
    this.#gone.catch(() => undefined);
    deps.inner.start();
  }

  /** Resolves when the server's process has ended. */
  get closed(): Promise<void> {
    return this.#gone.catch(() => undefined);
  }

  /** Simulates the end of the server's process, which fails all open calls. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#leave(new ServerGoneError(`the server ${this.name} ended`));
    this.#deps.inner.close();
    this.#deps.close();
  }

  /**
   * Makes a unary call. If `deadline` resolves first, the client gives up and the call is cancelled.
   * @throws EtcdError, ServerGoneError
   */
  async call<N extends Name>(
    name: N,
    request: Request<N>,
    deadline?: Promise<void>,
  ): Promise<EtcdMethodResponse<N>> {
    const method = methodOf(name);
    const { caller, controller } = this.#caller();
    const answer = this.#answer(method, request as ProtoMessage, caller);
    answer.catch(() => undefined);
    const left = deadline?.then(() => {
      throw failure(new EtcdError('CANCELLED', 'the program left'), caller);
    });
    const ends = left === undefined ? [this.#gone] : [this.#gone, left];
    try {
      return (await Promise.race([answer, ...ends])) as EtcdMethodResponse<N>;
    } finally {
      controller.abort();
    }
  }

  #caller(): { readonly caller: EtcdCaller; readonly controller: AbortController } {
    const controller = new AbortController();
    const { signal } = controller;
    const caller = {
      signal,
      role: 'writer',
      reached: REACHED,
      writes: 0,
      get isOver() {
        return signal.aborted;
      },
    };
    return { caller, controller };
  }

  async #answer(
    method: RpcMethod,
    request: ProtoMessage,
    caller: EtcdCaller,
  ): Promise<ProtoMessage> {
    const handle = findCallHandler(method, this.#deps.inner.services);
    let buffers: readonly Uint8Array[] = [];
    try {
      await retryOnLostRevisionView(caller, async () => {
        const answer = await handle(roundTrip(method.request, request) as never, caller);
        if (answer instanceof ChunkedMessage) {
          const measured = new ChunkedMessageEncoder(method.response, answer, SHARE);
          await measured.measure(() => caller.isOver);
          buffers = measured.whole?.buffers ?? [];
        } else ({ buffers } = encodeMessageParts(method.response, [answer as ProtoMessage]));
      });
      return decoded(method, buffers);
    } catch (error) {
      throw failure(error, caller);
    }
  }

  /**
   * Opens a stream, and sends `request` and then the requests in `later`. The server waits for each promise from
   * `onResponse`, so a slow client applies backpressure.
   */
  stream<N extends Name>(
    name: N,
    request: Request<N>,
    onResponse: (response: EtcdMethodResponse<N>) => Promise<void>,
    later: AsyncIterable<Request<N>> | readonly never[] = [],
  ): SimEtcdStream {
    const method = methodOf(name);
    const { caller, controller } = this.#caller();
    const requests = async function* (): AsyncGenerator<ProtoMessage, void> {
      yield roundTrip(method.request, request as ProtoMessage);
      for await (const next of later) {
        if (caller.isOver) return;
        yield roundTrip(method.request, next as ProtoMessage);
      }
    };
    const exchange = {
      signal: caller.signal,
      role: caller.role,
      requests: requests(),
      send: async (response: StreamMessage<ProtoMessage>) => {
        const { buffers } = encodeMessageParts(method.response, toMessageParts(response));
        if (!caller.isOver && this.isOpen)
          await onResponse(decoded(method, buffers) as EtcdMethodResponse<N>);
      },
    };
    const run = async (): Promise<void> => {
      try {
        const handle = findCallHandler(method, this.#deps.inner.services);
        await Promise.race([handle(exchange as never, caller), this.#gone]);
      } catch (error) {
        throw failure(error, caller);
      } finally {
        controller.abort();
      }
    };
    return { ended: run(), end: () => controller.abort() };
  }
}

/** Encodes and decodes a message, which fills in its default fields as on a real connection. */
function roundTrip(type: RpcMethod['request'], message: ProtoMessage): ProtoMessage {
  return type.decode(type.encode(message).finish());
}

function decoded({ response }: RpcMethod, buffers: readonly Uint8Array[]): ProtoMessage {
  return response.decode(concatBytes(...buffers).subarray(GRPC_PREFIX_BYTES));
}

/** Converts an error to the one that the client gets. Unexpected errors pass through unchanged. */
function failure(error: unknown, caller: EtcdCaller): Error {
  const known = asEtcdError(error);
  return known === null ? (error as Error) : toErrorSafeFromRetry(known, caller);
}
