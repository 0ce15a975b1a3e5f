/** A simulated etcd server: the real services, without connections. Requests and responses are encoded as for gRPC. */
import { concatBytes } from '../../../base/bytes.ts';
import { answerWhole, callOf, type Caller } from '../../../etcd/api/calls.ts';
import { asEtcdError, endOf, EtcdError } from '../../../etcd/api/errors.ts';
import { encodeParts, Measured } from '../../../etcd/api/grpc/encode.ts';
import { PREFIX_BYTES } from '../../../etcd/api/grpc/requests.ts';
import { loadMethods, type Message, type Method } from '../../../etcd/api/messages/schema.ts';
import type { Received, Sent } from '../../../etcd/api/messages/types.ts';
import { partsOf, Portions, type Sendable } from '../../../etcd/api/portions.ts';
import type { OpenServices } from '../../../etcd/api/services.ts';
import type { Told } from '../checkers/etcd-answers.ts';

const METHODS: ReadonlyMap<string, Method> = new Map(
  loadMethods().map((method) => [`${method.service}.${method.call}`, method]),
);

const REACHED = { host: '127.0.0.1', port: 2379, isSecure: false };
/** A memory budget without a limit, because no response here is large. */
const SHARE = { add: () => undefined, give: () => undefined, isScarce: false };

/** The messages of the calls that programs make. */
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
  readonly 'Watch.watch': ['WatchRequest', 'WatchResponse'];
}

type Name = keyof Messages;
type Request<N extends Name> = Sent<Messages[N][0]>;
export type Response<N extends Name> = Received<Messages[N][1]>;

/** The server has stopped, so the outcome of the call is unknown. */
export class Gone extends Error {
  override readonly name = 'ServerGoneError';
}

export interface Stream {
  /** Resolves when the server ends the stream, or stops. */
  readonly ended: Promise<void>;
  end(): void;
}

function methodOf(name: Name): Method {
  return METHODS.get(name) as Method;
}

export interface EndpointDeps {
  readonly inner: OpenServices;
  readonly mayReplaceState: boolean;
  /** Closes the resources that the services use. */
  readonly close: () => void;
}

export class Endpoint implements Told {
  readonly name: string;
  readonly #deps: EndpointDeps;
  readonly mayReplaceState: boolean;
  told = 1;
  readonly #gone: Promise<never>;
  #leave: (reason: Gone) => void = () => undefined;
  isOpen = true;

  constructor(name: string, deps: EndpointDeps) {
    this.name = name;
    this.#deps = deps;
    this.mayReplaceState = deps.mayReplaceState;
    this.#gone = new Promise((_, reject) => (this.#leave = reject));
    this.#gone.catch(() => undefined);
    deps.inner.start();
  }

  /** Simulates the end of the server's process, which fails all open calls. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#leave(new Gone(`the server ${this.name} ended`));
    this.#deps.inner.close();
    this.#deps.close();
  }

  /**
   * `deadline` resolves when the client stops waiting.
   * @throws EtcdError, ServerGoneError
   */
  async call<N extends Name>(
    name: N,
    request: Request<N>,
    patience?: Promise<void>,
  ): Promise<Response<N>> {
    const method = methodOf(name);
    const { caller, controller } = this.#caller();
    const answer = this.#answer(method, request as Message, caller);
    answer.catch(() => undefined);
    const left = patience?.then(() => {
      throw failure(new EtcdError('CANCELLED', 'the program left'), caller);
    });
    const ends = left === undefined ? [this.#gone] : [this.#gone, left];
    try {
      return (await Promise.race([answer, ...ends])) as Response<N>;
    } finally {
      controller.abort();
    }
  }

  #caller(): { readonly caller: Caller; readonly controller: AbortController } {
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

  async #answer(method: Method, request: Message, caller: Caller): Promise<Message> {
    const handle = callOf(method, this.#deps.inner.services);
    let buffers: readonly Uint8Array[] = [];
    try {
      await answerWhole(caller, async () => {
        const answer = await handle(arrived(method.request, request) as never, caller);
        if (answer instanceof Portions) {
          const measured = new Measured(method.response, answer, SHARE);
          await measured.measure(() => caller.isOver);
          buffers = measured.whole?.buffers ?? [];
        } else ({ buffers } = encodeParts(method.response, [answer as Message]));
      });
      return decoded(method, buffers);
    } catch (error) {
      throw failure(error, caller);
    }
  }

  /**
   * Opens a stream, and sends `request` followed by those of `later`. `onResponse` resolves once the client has
   * consumed the response.
   */
  stream<N extends Name>(
    name: N,
    request: Request<N>,
    hear: (response: Response<N>) => Promise<void>,
    later: AsyncIterable<Request<N>> | readonly never[] = [],
  ): Stream {
    const method = methodOf(name);
    const { caller, controller } = this.#caller();
    const requests = async function* (): AsyncGenerator<Message, void> {
      yield arrived(method.request, request as Message);
      for await (const next of later) {
        if (caller.isOver) return;
        yield arrived(method.request, next as Message);
      }
    };
    const exchange = {
      signal: caller.signal,
      role: caller.role,
      requests: requests(),
      send: async (response: Sendable<Message>) => {
        const { buffers } = encodeParts(method.response, partsOf(response));
        if (!caller.isOver && this.isOpen) await hear(decoded(method, buffers) as Response<N>);
      },
    };
    const run = async (): Promise<void> => {
      try {
        const handle = callOf(method, this.#deps.inner.services);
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
function arrived(type: Method['request'], message: Message): Message {
  return type.decode(type.encode(message).finish());
}

function decoded({ response }: Method, buffers: readonly Uint8Array[]): Message {
  return response.decode(concatBytes(...buffers).subarray(PREFIX_BYTES));
}

/** Converts an error to the one that the client gets. Unexpected errors pass through unchanged. */
function failure(error: unknown, caller: Caller): Error {
  const known = asEtcdError(error);
  return known === null ? (error as Error) : endOf(known, caller);
}
