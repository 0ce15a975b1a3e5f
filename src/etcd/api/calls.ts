/** Calls in the form in which the services receive them, over gRPC or as JSON (W15). */
import { EtcdError, ViewLost } from './errors.ts';
import type { Method } from './messages/schema.ts';
import type { Place } from './ports.ts';
import type { Sendable } from './portions.ts';

export interface Caller {
  /** Aborts when the caller stops waiting for the response. */
  readonly signal: AbortSignal;
  /** Whether the caller has stopped waiting. */
  readonly isOver: boolean;
  /** P5: the role of the client whose rights the program has. */
  readonly role: string;
  /** The server address to which the caller connected. */
  readonly reached: Place;
  /**
   * W18: how many commands the cluster has or may have executed for this call. `CommandProposer.execute` counts them.
   */
  writes?: number;
}

/** A bidirectional stream of messages. The server ends it by resolving the handler's promise. */
export interface Exchange<Request, Response> extends Pick<Caller, 'role'> {
  /** Aborts when the caller disconnects or the server stops. `throwIfServerEnded` distinguishes the two. */
  readonly signal: AbortSignal;
  readonly requests: AsyncIterable<Request>;
  /**
   * Sends a message, whole or in parts. Resolves once the transport has accepted it, or the caller has disconnected.
   */
  send(response: Sendable<Response>): Promise<void>;
}

/** W20: handlers call this after the stream's signal has aborted. @throws EtcdError if the server ended the stream */
export function checkEnd({ signal }: Pick<Exchange<never, never>, 'signal'>): void {
  if (signal.reason instanceof EtcdError) throw signal.reason;
}

/**
 * Handles a request, or a `CallStream` if the method streams. A request gets a message or a `ChunkedMessage`. The
 * parameter has the type `never`, because each method has its own request type.
 */
export type Call = (asked: never, caller: Caller) => Promise<unknown>;

/**
 * Services by name. The method `range` of the service `KV` is the call `KV.Range`. Missing methods are unimplemented.
 */
export type Services = Readonly<Record<string, object>>;

const TRIES_MAX = 3;

/**
 * Runs `answer`, and retries it if its view of the state was lost (W11). `answer` must not throw `ViewLostError` once
 * it has sent a part of the response.
 */
export function answerWhole(
  caller: Pick<Caller, 'writes'>,
  answer: () => Promise<void>,
  tries = 1,
): Promise<void> {
  return answer().catch((error: unknown) => {
    const hasWritten = (caller.writes ?? 0) > 0;
    if (!(error instanceof ViewLost) || hasWritten || tries === TRIES_MAX) throw error;
    return answerWhole(caller, answer, tries + 1);
  });
}

export function callOf({ name, service, call }: Method, services: Services): Call {
  const owner = services[service] as Readonly<Record<string, Call>> | undefined;
  const handler = owner?.[call];
  if (handler !== undefined) return (asked, caller) => handler.call(owner, asked, caller);
  const text = `etcdserver: Tangaroa has no ${name}`;
  return () => Promise.reject(new EtcdError('UNIMPLEMENTED', text));
}
