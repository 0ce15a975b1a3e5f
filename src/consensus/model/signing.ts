/**
 * The bytes that a signature covers (M1): `domain tag ‖ clusterId ‖ kind ‖ signer ‖ fixed-layout statement`. Signers
 * and verifiers share this layout, and `wire/` sends the same bytes.
 */
import { ByteWriter } from '../../base/writer.ts';
import {
  brandedCodec,
  constant,
  flag,
  hex,
  oneOf,
  struct,
  text,
  u16,
  u53,
  u64,
  type Codec,
} from '../../base/codec.ts';
import { CHANNEL_BINDING_BYTES, LINK_NONCE_BYTES } from './handshake.ts';
import type { ClusterId } from './ids.ts';
import {
  clientIdCodec,
  epochCodec,
  hashCodec,
  indexCodec,
  nodeIdCodec,
  positionCodec,
  rankCodec,
  termCodec,
} from './layout.ts';
import {
  STATEMENT_KINDS,
  SUSPECT_REASONS,
  type StatementFieldTypes,
  type RequestStatement,
  type Statement,
  type StatementOf,
} from './statement.ts';

const SIGNING_TAG = 'tangaroa statement 1';

export const STATEMENT_CODE: Readonly<Record<Statement['kind'], number>> = forEachKind(
  (kind) => STATEMENT_KINDS[kind].code,
);

export const READ_NONCE_BYTES = 16;
export const SESSION_ID_BYTES = 8;
/** The size of a request's encoded statement, without the optional session id. */
export const REQUEST_STATEMENT_BYTES = 82;

const FIELDS: { readonly [Type in keyof StatementFieldTypes]: Codec<StatementFieldTypes[Type]> } = {
  channel: hex(CHANNEL_BINDING_BYTES),
  clientId: clientIdCodec,
  epoch: epochCodec,
  flag,
  hash: hashCodec,
  index: indexCodec,
  linkNonce: hex(LINK_NONCE_BYTES),
  linkRole: oneOf(['peer', 'client'], 'link role'),
  linkSide: oneOf(['initiator', 'acceptor'], 'link side'),
  nodeId: nodeIdCodec,
  position: positionCodec,
  rank: rankCodec,
  readNonce: hex(READ_NONCE_BYTES),
  sequence: brandedCodec(u53),
  suspectReason: oneOf(SUSPECT_REASONS, 'suspicion reason'),
  term: termCodec,
  text: text(),
  u16,
  u53,
  u64,
};

type Layouts = { readonly [K in Statement['kind']]: Codec<StatementOf<K>> };

/** Codecs derived from `STATEMENT_KINDS`. They encode only the fields, without tag, cluster, kind or signer. */
const derived = forEachKind((kind) => {
  const fields = Object.entries<keyof StatementFieldTypes>(STATEMENT_KINDS[kind].fields);
  const codecs: object = Object.fromEntries(fields.map(([name, type]) => [name, FIELDS[type]]));
  return struct<object>({ kind: constant(kind), ...codecs });
}) as unknown as Layouts;

/** This bit is set in a request's encoded `count` if a session id follows. */
const HAS_SESSION = 0x8000;

export const STATEMENT_CODECS: Layouts = {
  ...derived,
  // This codec is written by hand for speed: for every entry, each voter sends a Response to every other node.
  'append-entries-response': {
    write: (writer, statement) => {
      writer.u53(statement.epoch).u53(statement.term);
      positionCodec.write(writer, statement.accepted);
      positionCodec.write(writer, statement.prepared);
    },
    read: (reader) => ({
      kind: 'append-entries-response',
      epoch: epochCodec.read(reader, null),
      term: termCodec.read(reader, null),
      accepted: positionCodec.read(reader, null),
      prepared: positionCodec.read(reader, null),
    }),
  },
  'client-request': {
    write: (writer, { session, ...statement }) => {
      const layout = derived['client-request'];
      if (session === undefined) return layout.write(writer, statement);
      layout.write(writer, { ...statement, count: statement.count | HAS_SESSION });
      return writer.hex(session);
    },
    read: (reader) => {
      const statement = derived['client-request'].read(reader, null);
      const count = statement.count & ~HAS_SESSION;
      if (count === statement.count) return statement;
      return { ...statement, count, session: reader.hex(SESSION_ID_BYTES) };
    },
  },
};

function forEachKind<T>(make: (kind: Statement['kind']) => T): Record<Statement['kind'], T> {
  const kinds = Object.keys(STATEMENT_KINDS) as Statement['kind'][];
  return Object.fromEntries(kinds.map((kind) => [kind, make(kind)])) as Record<
    Statement['kind'],
    T
  >;
}

export function writeStatement(writer: ByteWriter, statement: Statement): ByteWriter {
  (STATEMENT_CODECS[statement.kind] as Codec<Statement>).write(writer, statement);
  return writer;
}

/** M1: the bytes that `signer`, a node id or a client id, signs for a statement. */
export function signingBytes(
  clusterId: ClusterId,
  signer: string,
  statement: Statement,
): Uint8Array {
  return writeSigningBytes(new ByteWriter(256), clusterId, signer, statement).finish();
}

/** Like `signingBytes`, but writes into the caller's writer, so that the caller can use `ByteWriter.withShared`. */
export function writeSigningBytes(
  writer: ByteWriter,
  clusterId: ClusterId,
  signer: string,
  statement: Statement,
): ByteWriter {
  return writeStatement(writeHead(writer, clusterId, signer, statement.kind), statement);
}

function writeHead(
  writer: ByteWriter,
  clusterId: ClusterId,
  signer: string,
  kind: Statement['kind'],
): ByteWriter {
  return writer.text(SIGNING_TAG).hex(clusterId).u8(STATEMENT_CODE[kind]).text(signer);
}

/**
 * Like `writeSigningBytes`, for a client request. Copies the statement from the start of the encoded `request`, instead
 * of encoding it again.
 */
export function writeRequestSigningBytes(
  writer: ByteWriter,
  clusterId: ClusterId,
  { client, session }: Pick<RequestStatement, 'client' | 'session'>,
  request: Uint8Array,
): ByteWriter {
  const length = REQUEST_STATEMENT_BYTES + (session === undefined ? 0 : SESSION_ID_BYTES);
  return writeHead(writer, clusterId, client, 'client-request').raw(request.subarray(0, length));
}
