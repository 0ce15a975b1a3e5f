/**
 * Client requests: the statement (82 bytes, or 90 with a session id) ‖ the signature (64 bytes) ‖ the commands. The
 * commands are a 32-bit count, and then each command after its 32-bit length. Only the client encodes a request. Nodes
 * store, forward and order its bytes unchanged.
 */
import { assert } from '../base/assert.ts';
import { DecodeError, decode, type DecodeResult, ByteReader } from '../base/binary.ts';
import { ByteWriter } from '../base/writer.ts';
import { bytes, encode, list, readListLength, struct, type Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import type { Hash, Signature } from '../consensus/model/ids.ts';
import { SIGNATURE_BYTES, signatureCodec } from '../consensus/model/layout.ts';
import { lastSequenceNumber, type ClientRequest } from '../consensus/model/request.ts';
import type { RequestStatement } from '../consensus/model/statement.ts';
import {
  REQUEST_STATEMENT_BYTES,
  SESSION_ID_BYTES,
  STATEMENT_CODECS,
  writeSigningBytes,
} from '../consensus/model/signing.ts';
import type { ClientWireContext } from './context.ts';

const COMMANDS = { min: 1, max: limits.commandsPerRequestMax, what: 'commands' };
export const commandsCodec: Codec<readonly Uint8Array[]> = list(
  bytes(limits.requestBytesMax),
  COMMANDS,
);
const layout: Codec<Pick<ClientRequest, 'statement' | 'signature' | 'commands'>> = struct({
  statement: STATEMENT_CODECS['client-request'],
  signature: signatureCodec,
  commands: commandsCodec,
});
const COMMANDS_AT: number = REQUEST_STATEMENT_BYTES + SIGNATURE_BYTES;
const SEQUENCE_MAX = (1n << 64n) - 1n;

/** The commands as they are sent. The digest of these bytes is `RequestStatement.commandsDigest`. */
export function encodeCommands(commands: readonly Uint8Array[]): Uint8Array {
  return encode(commandsCodec, commands);
}

/** Identifies a request (M1): the digest of the bytes that its client signs. */
export function requestDigest(statement: RequestStatement, context: ClientWireContext): Hash {
  return ByteWriter.withShared(
    (writer) => writeSigningBytes(writer, context.clusterId, statement.client, statement),
    context.digest,
  );
}

/**
 * Builds a request that this process sends. The statement must describe the commands, and both must be within limits. A
 * violation is a bug.
 */
export function makeRequest(
  statement: RequestStatement,
  signed: Signature,
  commands: readonly Uint8Array[],
  context: ClientWireContext,
): ClientRequest {
  const decoded = decodeRequest(
    encode(layout, { statement, signature: signed, commands }),
    context,
  );
  assert(decoded.ok, `an invalid request of this program: ${decoded.ok ? '' : decoded.reason}`);
  return decoded.value;
}

/**
 * Checks the canonical layout, the limits, the statement's count and digest of the commands, and that the sequence
 * numbers fit 64 bits. `crypto/` checks the signature, the client and the session's window (C1, C2). `bytes` and
 * `commands` are views of the input.
 */
export function decodeRequest(
  encoded: Uint8Array,
  context: ClientWireContext,
): DecodeResult<ClientRequest> {
  return decode(encoded, (reader) => readRequest(reader, encoded, context));
}

/**
 * A codec for a request inside another message. `container` determines how the request's bytes are delimited, and
 * whether they are copied.
 */
export function embeddedRequestCodec(
  container: Codec<Uint8Array>,
): Codec<ClientRequest, ClientWireContext> {
  return {
    write: (writer, request) => container.write(writer, request.bytes),
    read: (reader, context) => {
      const decoded = decodeRequest(container.read(reader, null), context);
      if (!decoded.ok) throw new DecodeError(`request: ${decoded.reason}`);
      return decoded.value;
    },
  };
}

function readRequest(
  reader: ByteReader,
  encoded: Uint8Array,
  context: ClientWireContext,
): ClientRequest {
  if (encoded.length > limits.requestBytesMax)
    throw new DecodeError(
      `a request has ${encoded.length} bytes, but the limit is ${limits.requestBytesMax}`,
    );
  const statement = STATEMENT_CODECS['client-request'].read(reader, null);
  const signature = signatureCodec.read(reader, null);
  const count = readListLength(reader, COMMANDS);
  for (let i = 0; i < count; i++) reader.skipBytes(limits.requestBytesMax);
  reader.end();
  if (count !== statement.count)
    throw new DecodeError(`${count} commands, but ${statement.count} are signed`);
  if (statement.first === 0n) throw new DecodeError('sequence numbers must start at 1');
  if (lastSequenceNumber(statement) > SEQUENCE_MAX)
    throw new DecodeError('a sequence number exceeds 64 bits');
  if (context.digest(encodedCommandsOf(statement, encoded)) !== statement.commandsDigest)
    throw new DecodeError('the commands do not match the signed digest');
  const request = {
    statement,
    signature,
    bytes: encoded,
    digest: requestDigest(statement, context),
  };
  return Object.defineProperty(request, 'commands', COMMANDS_ON_USE) as ClientRequest;
}

/**
 * D5: a request keeps no views of its commands, because each takes 100 bytes of heap, even an empty one. All requests
 * share this getter. One in an object literal would cost a closure and a property dictionary for each.
 */
const COMMANDS_ON_USE: PropertyDescriptor = {
  enumerable: true,
  get(this: ClientRequest): readonly Uint8Array[] {
    return commandsCodec.read(new ByteReader(encodedCommandsOf(this.statement, this.bytes)), null);
  },
};

function encodedCommandsOf({ session }: RequestStatement, request: Uint8Array): Uint8Array {
  return request.subarray(COMMANDS_AT + (session === undefined ? 0 : SESSION_ID_BYTES));
}
