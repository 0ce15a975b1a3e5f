/** A request over HTTP/1 or HTTP/2, and its answer. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';

export interface HttpExchange {
  readonly socket: Socket;
  /** Whether the connection carries only one request at a time. */
  readonly isAlone: boolean;
  readonly method: string;
  /** The path and the query. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
  readonly hasBegun: boolean;
  /** Whether the client has stopped waiting for the response. */
  readonly isGone: boolean;
  /**
   * Sets the status and headers, which are sent with the first part of the body. It may discard the request's `url` and
   * `headers`.
   */
  begin(status: number, headers: Readonly<Record<string, string>>): void;
  write(text: string, onFlushed: () => void): void;
  end(text: string): void;
  /** Aborts the response, so that the client does not mistake it for a complete one. */
  abort(): void;
  /** Calls back when the response is sent, or the client stops waiting. */
  whenClosed(callback: () => void): void;
}
