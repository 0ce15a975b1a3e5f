/** Reads the statement in a frame, and signs the frame again with another statement, signer or key. */
import { ByteReader } from '../../src/base/binary.ts';
import { concatBytes } from '../../src/base/bytes.ts';
import {
  RECENT_CHANGES_OPCODES,
  KEY_VALUE_OPCODES,
  NODE_OPCODES,
} from '../../src/base/node-codes.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import { SIGNATURE_BYTES } from '../../src/consensus/model/layout.ts';
import type { SharedReply } from '../../src/consensus/model/message.ts';
import {
  signingBytes,
  STATEMENT_CODE,
  STATEMENT_CODECS,
  writeStatement,
} from '../../src/consensus/model/signing.ts';
import { STATEMENT_KINDS, type Statement } from '../../src/consensus/model/statement.ts';
import { ETCD_QUERY_CODE } from '../../src/etcd/machine/query.ts';
import { decodeBuiltInQuery } from '../../src/machine/built-in-query.ts';
import { decodeCustomMachineCommand } from '../../src/machine/custom-encoding.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  encodeClientMessage,
  encodeNodeToClientMessage,
} from '../../src/wire/client.ts';
import { decodeLinkFrame, isAnnouncement } from '../../src/wire/link-frame.ts';
import { decodeReadQuery } from '../../src/wire/read-query.ts';
import { decodeSnapshotFrame } from '../../src/wire/snapshot.ts';
import { ed25519, isNode, nameOf, participant, secretKeyOf, type Cluster } from './cluster.ts';
import type { Hop } from './world.ts';

export type Kind = Statement['kind'];

/** The parts of a message that a test may replace. */
interface Parts {
  readonly signer: string;
  readonly secretKey: Uint8Array;
  readonly statement: Statement;
  /** The bytes after the signature. */
  readonly body: Uint8Array;
}

export interface Message extends Parts {
  readonly hop: Hop;
  readonly signature: Uint8Array;
  readonly encode: (parts: Parts, signature: Uint8Array) => Uint8Array;
}

export function keyOf<K extends string>(
  codes: Readonly<Record<K, number>>,
  code: number | undefined,
): K | undefined {
  return (Object.keys(codes) as K[]).find((key) => codes[key] === code);
}

/** Returns null for a frame without a signed statement. */
export function messageIn(hop: Hop, cluster: Cluster): Message | null {
  const kind = keyOf(STATEMENT_CODE, hop.frame[1]);
  if (kind === undefined) return null;
  const found =
    changeIn(hop, cluster) ?? sharedReplyIn(hop, cluster) ?? usualLayoutIn(hop, kind, cluster);
  const secretKey = secretKeyOf(found.signature) ?? participant(cluster, found.signer).secretKey;
  return { hop, secretKey, ...found };
}

type Decoded = Omit<Message, 'hop' | 'secretKey'>;

/** version ‖ kind ‖ signer, if it is a node ‖ statement ‖ signature ‖ body */
function usualLayoutIn({ from, frame }: Hop, kind: Kind, cluster: Cluster): Decoded {
  const reader = new ByteReader(frame.subarray(2));
  const isOfNode = STATEMENT_KINDS[kind].signer === 'node';
  return {
    signer: isOfNode ? nameOf(cluster, reader.text()) : from,
    statement: STATEMENT_CODECS[kind].read(reader, null),
    signature: reader.rest.subarray(0, SIGNATURE_BYTES),
    body: reader.rest.subarray(SIGNATURE_BYTES),
    encode: ({ signer, statement, body }, signature) => {
      const writer = new ByteWriter().raw(frame.subarray(0, 2));
      writeStatement(isOfNode ? writer.text(signer) : writer, statement);
      return concatBytes(writer.finish(), signature, body);
    },
  };
}

function changeIn({ from, frame }: Hop, cluster: Cluster): Decoded | null {
  const decoded = isNode(from) ? null : decodeClientMessage(frame, cluster.context);
  if (decoded?.ok !== true || decoded.value.kind !== 'change') return null;
  const { change } = decoded.value;
  return {
    signer: from,
    statement: { kind: 'change', configurationDigest: change.digest },
    signature: change.signatures[0]!.signature,
    body: new Uint8Array(),
    encode: ({ signer }, signature) => {
      const signatures = [{ client: participant(cluster, signer).id as ClientId, signature }];
      return encodeClientMessage({ kind: 'change', change: { ...change, signatures } });
    },
  };
}

function sharedReplyIn({ to, frame }: Hop, { context }: Cluster): Decoded | null {
  const decoded = isNode(to) ? null : decodeNodeToClientMessage(frame, context);
  if (decoded?.ok !== true || decoded.value.kind !== 'shared-reply') return null;
  const reply = decoded.value;
  return {
    ...reply.signed,
    body: new Uint8Array(),
    encode: ({ signer, statement }, signature) => {
      const signed = { signer: signer as NodeId, statement, signature } as SharedReply['signed'];
      return encodeNodeToClientMessage({ ...reply, signed }, context.digest);
    },
  };
}

/** The message with some parts replaced, and validly signed. */
export function signedAgain(message: Message, changes: Partial<Parts>, cluster: Cluster): Hop {
  const signer = changes.signer === undefined ? null : participant(cluster, changes.signer);
  const parts = { ...message, ...(signer && { secretKey: signer.secretKey }), ...changes };
  const { id } = participant(cluster, parts.signer);
  const bytes = signingBytes(cluster.context.clusterId, id, parts.statement);
  const frame = message.encode(parts, ed25519.sign(bytes, parts.secretKey));
  return { ...message.hop, from: changes.signer ?? message.hop.from, frame };
}

/** The fields that hold the digest of a body. */
const BODY_DIGESTS: Partial<Record<Kind, string>> = {
  'client-request': 'commandsDigest',
  read: 'queryDigest',
  'read-reply': 'resultDigest',
};

/** The message with another body, and validly signed. */
export function withBody(message: Message, body: Uint8Array, cluster: Cluster): Hop {
  const field = BODY_DIGESTS[message.statement.kind] ?? 'bodyDigest';
  const statement = { ...message.statement, [field]: cluster.context.digest(body) };
  return signedAgain(message, { statement, body }, cluster);
}

/** The kind of the frame within a LinkFrame; null for any other frame. */
export function contentOf(frame: Uint8Array, { context }: Cluster): string | null {
  const envelope = decodeLinkFrame(frame, context);
  if (!envelope.ok) return null;
  const { content } = envelope.value;
  const ofSnapshot = decodeSnapshotFrame(content, context);
  if (ofSnapshot.ok) return ofSnapshot.value.kind;
  return isAnnouncement(content) ? 'announcement' : (keyOf(STATEMENT_CODE, content[1]) ?? null);
}

/** Every query that a node or a built-in state machine answers. */
export const QUERIES: readonly string[] = [
  ...Object.keys(NODE_OPCODES),
  'get',
  'scan',
  ...Object.keys(RECENT_CHANGES_OPCODES),
  ...Object.keys(ETCD_QUERY_CODE).map((type) => `etcd ${type}`),
];

/** The names of a query and of the queries within it, such as `awaited`, `all`, `get`. */
export function queriesIn(query: Uint8Array): readonly string[] {
  const custom = decodeCustomMachineCommand(query);
  if (custom.ok) return [`etcd ${keyOf(ETCD_QUERY_CODE, custom.value.body[0])}`];
  const name =
    keyOf({ ...NODE_OPCODES, ...KEY_VALUE_OPCODES, ...RECENT_CHANGES_OPCODES }, query[0]) ??
    'unknown';
  return [name, ...innerQueriesOf(query).flatMap(queriesIn)];
}

function innerQueriesOf(query: Uint8Array): readonly Uint8Array[] {
  const outer = decodeReadQuery(query);
  if (outer.type === 'awaited') return [outer.awaited.query];
  if (outer.type === 'read-index') return [outer.query];
  if (outer.type === 'watch') return outer.watch.watched.map((each) => each.query);
  const batch = decodeBuiltInQuery(query);
  return batch.ok && batch.value.type === 'all' ? batch.value.queries : [];
}
