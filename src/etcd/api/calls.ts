/** Calls in the form in which the services receive them, over gRPC or as JSON (W15). */
import { EtcdError, ViewLost } from './errors.ts';
import type { Method } from './messages/schema.ts';
import type { Place } from './ports.ts';
import type { Sendable } from './portions.ts';

/** The program that makes a call. */
export interface Caller {
  /** Fires when the caller no longer waits for an answer. */
  readonly signal: AbortSignal;
  /** Whether the caller no longer waits. */
  readonly isOver: boolean;
  /** P5: the role of the client whose rights the program has. */
  readonly role: string;
  /** The address of this server that the program has dialled. */
  readonly reached: Place;
  /** W18: how many commands the cluster has executed for this call, or may have. `Cluster.execute` counts them. */
  writes?: number;
}

/** Messages in both directions. The server ends it by resolving the call. */
export interface Exchange<Request, Response> extends Pick<Caller, 'role'> {
  /** Fires when the caller no longer waits for messages, or the server stops. `checkEnd` tells which. */
  readonly signal: AbortSignal;
  readonly requests: AsyncIterable<Request>;
  /** Takes a message, or its parts. Resolves once the network has taken it, or the caller has disconnected. */
  send(response: Sendable<Response>): Promise<void>;
}

/** W20: called at the end of a stream that lasts until its signal fires. @throws EtcdError if the server has ended it */
export function checkEnd({ signal }: Pick<Exchange<never, never>, 'signal'>): void {
  if (signal.reason instanceof EtcdError) throw signal.reason;
}

/**
 * Answers a request with a message or `Portions`, or for methods with streams an `Exchange`. The parameter has the type
 * `never`, because each method receives the messages that its description names.
 */
export type Call = (asked: never, caller: Caller) => Promise<unknown>;

/**
 * Services by name. The method `range` of the service `KV` is the call `KV.Range`. Missing methods are unimplemented.
 */
export type Services = Readonly<Record<string, object>>;

/** How often a call begins at most. */
const TRIES_MAX = 3;

/**
 * Answers a call, and begins anew if the state that it saw was lost before any of the answer was sent (W11). `answer`
 * must not throw `ViewLost` after that.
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
