/** A request over HTTP/1 or HTTP/2, and its answer. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';

export interface WebRequest {
  readonly socket: Socket;
  /** Whether the connection has no other requests at the same time. */
  readonly isAlone: boolean;
  readonly method: string;
  /** The path and the query. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
  /** Whether a part of the answer was sent. */
  readonly hasBegun: boolean;
  /** Whether the program waits no longer for the answer. */
  readonly isGone: boolean;
  /** Sets the head of the answer, which is sent with its first part. */
  begin(status: number, headers: Readonly<Record<string, string>>): void;
  /** Calls back when the network has taken the text. */
  write(text: string, taken: () => void): void;
  end(text: string): void;
  /** Ends the answer in the middle, so that the program does not take it for a complete one. */
  cut(): void;
  /** Calls back when the answer is sent, or the program waits no longer. */
  whenClosed(callback: () => void): void;
}
