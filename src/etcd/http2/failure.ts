/** The error codes of RFC 9113, section 7: why a connection or a stream ends. */
export const HTTP2_ERROR_CODE = {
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

/** A protocol violation by the peer. It ends the stream, or the whole connection if `stream` is 0. */
export class Http2Failure extends Error {
  override readonly name = 'Http2Failure';
  readonly code: number;
  readonly stream: number;

  constructor(code: number, message: string, stream = 0) {
    super(`http2: ${message}`);
    this.code = code;
    this.stream = stream;
  }
}
