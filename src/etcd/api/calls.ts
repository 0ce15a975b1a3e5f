/** The types through which the etcd services receive calls, whether over gRPC or as JSON (W15). */
import { EtcdError, RevisionViewLostError } from './errors.ts';
import type { RpcMethod } from './messages/schema.ts';
import type { Endpoint } from './ports.ts';
import type { ChunkedMessage, StreamMessage } from './chunked-message.ts';

export interface EtcdCaller {
  /** Aborts when the caller stops waiting for the response. */
  readonly signal: AbortSignal;
  /** Whether the caller has stopped waiting. */
  readonly isOver: boolean;
  /** P5: the role that determines which keys and leases the caller may use. */
  readonly role: string;
  /** The server address to which the caller connected. */
  readonly reached: Endpoint;
  /** W24: identifies the caller's connection. Connections take turns where calls wait. */
  readonly connection?: object | undefined;
  /**
   * W18: how many commands the cluster has executed, or may have executed, for this call. `CommandProposer.execute`
   * increments it.
   */
  writes?: number;
}

/** What the server's queues know of a caller. */
export type WaitingEtcdCaller = Pick<EtcdCaller, 'isOver' | 'connection' | 'writes'>;

/** A bidirectional stream of messages. The server ends it by resolving the handler's promise. */
export interface CallStream<Request, Response> extends Pick<EtcdCaller, 'role'> {
  /** Aborts when the caller disconnects or the server stops. `throwIfServerEndedStream` distinguishes the two. */
  readonly signal: AbortSignal;
  readonly requests: AsyncIterable<Request>;
  /**
   * Sends a message, whole or in parts. Resolves once the transport has accepted it, or the caller has disconnected.
   * While a `ChunkedMessage` is being sent, the handler must send nothing else. If reading it fails, this rejects.
   */
  send(response: StreamMessage<Response> | ChunkedMessage): Promise<void>;
}

/** W20: handlers call this after the stream's signal has aborted. @throws EtcdError if the server ended the stream */
export function throwIfServerEndedStream({
  signal,
}: Pick<CallStream<never, never>, 'signal'>): void {
  if (signal.reason instanceof EtcdError) throw signal.reason;
}

/**
 * Handles one request, or a `CallStream` if the method streams. For one request, it resolves with a message or a
 * `ChunkedMessage`. The parameter has the type `never`, because each method has its own request type.
 */
export type CallHandler = (request: never, caller: EtcdCaller) => Promise<unknown>;

/**
 * Services by name. The method `range` of the service `KV` is the call `KV.Range`. Missing methods are unimplemented.
 */
export type EtcdServices = Readonly<Record<string, object>>;

const TRIES_MAX = 3;

/**
 * W11: runs `answer` again after a `RevisionViewLostError`, unless the call may have written. `answer` must not throw
 * that error once it has sent a part of the response.
 */
export function retryOnLostRevisionView(
  caller: Pick<EtcdCaller, 'writes'>,
  answer: () => Promise<void>,
  tries = 1,
): Promise<void> {
  return answer().catch((error: unknown) => {
    const hasWritten = (caller.writes ?? 0) > 0;
    if (!(error instanceof RevisionViewLostError) || hasWritten || tries === TRIES_MAX) throw error;
    return retryOnLostRevisionView(caller, answer, tries + 1);
  });
}

export function findCallHandler(
  { name, service, call }: RpcMethod,
  services: EtcdServices,
): CallHandler {
  const owner = services[service] as Readonly<Record<string, CallHandler>> | undefined;
  const handler = owner?.[call];
  if (handler !== undefined) return (request, caller) => handler.call(owner, request, caller);
  const text = `etcdserver: Tangaroa does not support ${name}`;
  return () => Promise.reject(new EtcdError('UNIMPLEMENTED', text));
}
