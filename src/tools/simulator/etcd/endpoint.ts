/**
 * A server at which programs call: its services, without connections. Requests and answers are encoded, as gRPC does it.
 */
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
/** No answer is so large that its memory matters. */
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

/** The server ended, so nobody knows the outcome of the call. */
export class Gone extends Error {
  override readonly name = 'Gone';
}

/** A stream of requests and responses. */
export interface Stream {
  /** Resolves when the server ends it, or is gone. */
  readonly ended: Promise<void>;
  end(): void;
}

function methodOf(name: Name): Method {
  return METHODS.get(name) as Method;
}

export interface EndpointDeps {
  readonly inner: OpenServices;
  readonly mayReplaceState: boolean;
  /** Ends what the services use. */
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

  /** The process ends, and with it all calls. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#leave(new Gone(`the server ${this.name} ended`));
    this.#deps.inner.close();
    this.#deps.close();
  }

  /** `patience`: resolves when the program stops waiting. @throws EtcdError, Gone */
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
   * Opens a stream with one request, and those of `later`. `hear` resolves once the program has taken the response.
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

/** A message as the other end gets it, with all fields. */
function arrived(type: Method['request'], message: Message): Message {
  return type.decode(type.encode(message).finish());
}

function decoded({ response }: Method, buffers: readonly Uint8Array[]): Message {
  return response.decode(concatBytes(...buffers).subarray(PREFIX_BYTES));
}

/** The error that the program gets. Errors of the server itself are thrown as they are. */
function failure(error: unknown, caller: Caller): Error {
  const known = asEtcdError(error);
  return known === null ? (error as Error) : endOf(known, caller);
}
