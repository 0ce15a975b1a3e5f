/**
 * Frames of the handshake (L1): version ‖ the kind code `handshake` ‖ the code of the frame's type ‖ fields. Hello and
 * Reject have the same layout in every version, so that nodes of different versions can report why they disconnect.
 */
import { assert } from '../base/assert.ts';
import { DecodeError, decode, type DecodeResult } from '../base/binary.ts';
import { ByteWriter } from '../base/writer.ts';
import {
  withDecodeCheck,
  clippedText,
  constant,
  hex,
  oneOf,
  struct,
  text,
  union,
  type Codec,
} from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import {
  LINK_NONCE_BYTES,
  PROTOCOL_VERSION,
  HANDSHAKE_REJECT_CODES,
  type HandshakeFrame,
  type HelloFrame,
} from '../consensus/model/handshake.ts';
import { isNodeId } from '../consensus/model/ids.ts';
import {
  clusterIdCodec,
  epochCodec,
  nodeIdCodec,
  signatureCodec,
} from '../consensus/model/layout.ts';
import type { WireContext } from './context.ts';
import { wireEpochProofCodec } from './epoch-proof.ts';

/** The second byte of every frame of a handshake. No statement has this code. */
export const HANDSHAKE_FRAME_CODE = 18;

const CLIENT_ID = /^[0-9a-f]{64}$/u;
const nonce = hex(LINK_NONCE_BYTES);

/** The fields of a Hello, except the version, which is the first byte of the frame. */
const hello = struct<Omit<HelloFrame, 'version'>>({
  kind: constant('hello'),
  clusterId: clusterIdCodec,
  role: oneOf(['peer', 'client'], 'link role'),
  id: text(),
  nonce,
  epoch: epochCodec,
});

type Fields = Exclude<HandshakeFrame, HelloFrame> | Omit<HelloFrame, 'version'>;

const CODES = {
  hello: 0,
  challenge: 1,
  answer: 2,
  welcome: 3,
  reject: 4,
  turn: 5,
  epoch: 6,
} as const;

const frames: Codec<Fields, WireContext | null> = union(
  'kind',
  CODES,
  {
    hello: withDecodeCheck(hello, ({ role, id }) =>
      (role === 'peer' ? isNodeId(id) : CLIENT_ID.test(id)) ? null : `invalid ${role} id`,
    ),
    challenge: struct({ kind: constant('challenge'), id: nodeIdCodec, nonce, epoch: epochCodec }),
    answer: struct({ kind: constant('answer'), signature: signatureCodec }),
    welcome: struct({ kind: constant('welcome'), signature: signatureCodec }),
    turn: struct({ kind: constant('turn') }),
    epoch: {
      write: (writer, { proof }) => wireEpochProofCodec.write(writer, proof),
      read: (reader, context) => {
        if (context === null) throw new DecodeError('unexpected epoch proof');
        return { kind: 'epoch', proof: wireEpochProofCodec.read(reader, context) };
      },
    },
    reject: struct({
      kind: constant('reject'),
      code: oneOf(HANDSHAKE_REJECT_CODES, 'reject code'),
      reason: clippedText,
    }),
  },
  'unknown handshake frame type',
);

/** The reason of a Reject is truncated to 255 bytes. */
export function encodeHandshake(frame: HandshakeFrame): Uint8Array {
  const version = frame.kind === 'hello' ? frame.version : versionOf(CODES[frame.kind]);
  const bytes = ByteWriter.toBytes((writer) =>
    frames.write(writer.u8(version).u8(HANDSHAKE_FRAME_CODE), frame),
  );
  assert(bytes.length <= frameBytesMax(frame.kind === 'epoch'), 'a handshake frame is small');
  return bytes;
}

/** The first byte of a frame. A Reject has no version, and every release writes 0 there. */
function versionOf(code: number | undefined): number {
  return code === CODES.reject ? 0 : PROTOCOL_VERSION;
}

function frameBytesMax(takesEpochs: boolean): number {
  return takesEpochs ? limits.epochProofBytesMax : limits.handshakeFrameBytesMax;
}

/**
 * Decodes one handshake frame. A frame with an epoch proof is accepted only if `context` is given. The caller checks
 * that frames arrive in the right order.
 */
export function decodeHandshake(
  bytes: Uint8Array,
  context: WireContext | null = null,
): DecodeResult<HandshakeFrame> {
  if (bytes.length > frameBytesMax(context !== null))
    return { ok: false, reason: `a handshake frame is too large (${bytes.length} bytes)` };
  return decode(bytes, (reader): HandshakeFrame => {
    const version = reader.u8();
    if (reader.u8() !== HANDSHAKE_FRAME_CODE) throw new DecodeError('not a Tangaroa handshake');
    const [code] = reader.rest;
    if (code !== CODES.hello && version !== versionOf(code))
      throw new DecodeError(`version ${version}, expected ${versionOf(code)}`);
    const frame = frames.read(reader, context);
    return frame.kind === 'hello' ? { ...frame, version } : frame;
  });
}
