/** The parts of HTTP/2 (RFC 9113) and its header compression (RFC 7541) that a client needs for unary gRPC calls. */

export const FRAME = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;
export const FLAG = { ack: 1, endStream: 1, endHeaders: 4 } as const;
export const SETTING = { maxStreams: 3 } as const;

const HEADER_BYTES = 9;
/** RFC 9113, 4.2: the limits that apply unless an end announces others. */
export const FRAME_BYTES_MAX = 16_384;
export const WINDOW_INITIAL = 65_535;
export const WINDOW_MAX = 2 ** 31 - 1;
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export interface Frame {
  type: number;
  flags: number;
  stream: number;
  payload: Buffer;
}

export function encodeFrame(
  type: number,
  flags: number,
  stream: number,
  payload: Uint8Array,
): Buffer {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + payload.length);
  frame.writeUIntBE(payload.length, 0, 3);
  frame[3] = type;
  frame[4] = flags;
  frame.writeUInt32BE(stream, 5);
  frame.set(payload, HEADER_BYTES);
  return frame;
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export function encodeSettings(
  settings: readonly (readonly [id: number, value: number])[],
): Buffer {
  const payload = Buffer.alloc(6 * settings.length);
  for (const [at, [id, value]] of settings.entries()) {
    payload.writeUInt16BE(id, 6 * at);
    payload.writeUInt32BE(value, 6 * at + 2);
  }
  return encodeFrame(FRAME.settings, 0, 0, payload);
}

export function readSettings(payload: Buffer): Map<number, number> {
  const settings = new Map<number, number>();
  for (let at = 0; at + 6 <= payload.length; at += 6)
    settings.set(payload.readUInt16BE(at), payload.readUInt32BE(at + 2));
  return settings;
}

/** Assembles frames from pieces of any size. */
export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);

  /** @returns views of what came */
  read(chunk: Buffer): Frame[] {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const frames = [];
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      const end = at + HEADER_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      frames.push({
        type: bytes[at + 3] ?? 0,
        flags: bytes[at + 4] ?? 0,
        stream: bytes.readUInt32BE(at + 5) & WINDOW_MAX,
        payload: bytes.subarray(at + HEADER_BYTES, end),
      });
      at = end;
    }
    this.#rest = bytes.subarray(at);
    return frames;
  }
}

/**
 * @param text shorter than 127 bytes
 * @returns not Huffman-coded
 */
function literal(text: string): Buffer {
  const bytes = Buffer.from(text, 'latin1');
  return Buffer.concat([Buffer.of(bytes.length), bytes]);
}

/**
 * The headers of one call. The first call of a connection adds the constant headers to the receiver's dynamic table.
 * All others refer to their places in the table, like every gRPC library.
 */
export function requestHeaders(path: string, authority: string): { first: Buffer; next: Buffer } {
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

/** Whether trailers report success. The sender was told to use no dynamic table. */
export function isStatusOk(block: Buffer): boolean {
  return STATUS_OK.some((header) => block.includes(header));
}
