/** The header blocks (HPACK, RFC 7541) that a client needs for unary gRPC calls. */

/** Encodes a string literal without Huffman coding. The text must be shorter than 127 bytes. */
function literal(text: string): Buffer {
  const bytes = Buffer.from(text, 'latin1');
  return Buffer.concat([Buffer.of(bytes.length), bytes]);
}

/**
 * The headers of one call. The first call of a connection adds the constant headers to the receiver's dynamic table.
 * Later calls refer to them by index, as gRPC libraries do.
 */
export function encodeGrpcHeaders(
  path: string,
  authority: string,
): { first: Buffer; next: Buffer } {
  // Static table: 3 is `:method: POST`, 6 `:scheme: http`, 4 `:path`, 1 `:authority`, 31 `content-type`.
  const start = Buffer.concat([Buffer.of(0x83, 0x86, 0x04), literal(path)]);
  const added = [
    Buffer.of(0x41),
    literal(authority),
    Buffer.of(0x5f),
    literal('application/grpc'),
    Buffer.of(0x40),
    literal('te'),
    literal('trailers'),
  ];
  return {
    first: Buffer.concat([start, ...added]),
    next: Buffer.concat([start, Buffer.of(0xc0, 0xbf, 0xbe)]),
  };
}

/** `grpc-status: 0` without a dynamic table: the name in Huffman code (8 bytes) or as text, and the value as text. */
const STATUS_OK = [
  Buffer.from('889acac8b21234da8f0130', 'hex'),
  Buffer.from('\x0bgrpc-status\x010', 'latin1'),
];

/** Whether trailers report success. The client's settings forbid the server to use a dynamic table. */
export function isGrpcStatusOk(block: Buffer): boolean {
  return STATUS_OK.some((header) => block.includes(header));
}
