/** Codes of RFC 9113, section 7, that tell a peer why a connection or a stream ends. */
export const CODE = {
  noError: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** The peer broke the protocol. It loses the stream, or the connection if the failure names no stream. */
export class Http2Failure extends Error {
  override readonly name = 'Http2Failure';
  readonly code: number;
  /** The id of the stream; 0 for the connection. */
  readonly stream: number;

  constructor(code: number, message: string, stream = 0) {
    super(`http2: ${message}`);
    this.code = code;
    this.stream = stream;
  }
}
