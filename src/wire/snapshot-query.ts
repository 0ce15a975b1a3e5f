/**
 * B2: an administrator's queries for a snapshot. The answer to a `piece` query contains only the piece's bytes. So the
 * digest that the node signs (M1) is the digest of the whole part, and is computed only once. Nodes that do not know
 * these queries answer with an error.
 */
import { decode, DecodeError } from '../base/binary.ts';
import type { Decoded } from '../base/binary.ts';
import { fromUtf8, utf8 } from '../base/bytes.ts';
import { bytes, constant, converted, flag, list, struct, u32, u53, union } from '../base/codec.ts';
import type { Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { NODE_CODES } from '../base/node-codes.ts';
import { Writer } from '../base/writer.ts';
import type { Hash, LogIndex } from '../consensus/model/ids.ts';
import { hash, index } from '../consensus/model/layout.ts';
import type { CheckpointStatement, Signed } from '../consensus/model/statement.ts';
import { signed } from './signed.ts';

/** The first byte of a query, and of a node's answer about a snapshot. */
const SNAPSHOT_QUERY: number = NODE_CODES.snapshot;

export type SnapshotQuery =
  /** Asks what the node knows about the snapshot after an entry. */
  | { readonly type: 'about'; readonly index: LogIndex }
  /** Asks for a part or a manifest, from a certain byte on. */
  | { readonly type: 'piece'; readonly digest: Hash; readonly from: number };

export interface AboutSnapshot {
  /** The name of the state machine that produced the state, as this node reports it. */
  readonly machine: string;
  /** Whether this node is going to take the snapshot. */
  readonly isDue: boolean;
  /** How many bytes of its state the node has read for this snapshot so far. */
  readonly bytes: number;
  /** The Checkpoints that this node has for the snapshot. */
  readonly checkpoints: readonly Signed<CheckpointStatement>[];
}

const CODES = { about: 0, piece: 1 } as const;

const queries = union<SnapshotQuery, 'type'>(
  'type',
  CODES,
  {
    about: struct({ type: constant('about'), index }),
    piece: struct({ type: constant('piece'), digest: hash, from: u32 }),
  },
  'no query for a snapshot',
);

const name: Codec<string> = converted(
  bytes(limits.valueBytesMax),
  utf8,
  (read) => fromUtf8(read) ?? '',
);

const about: Codec<AboutSnapshot> = struct({
  machine: name,
  isDue: flag,
  bytes: u53,
  checkpoints: list(signed('checkpoint'), { min: 0, max: limits.votersMax, what: 'signatures' }),
});

function marked<T>(codec: Codec<T>) {
  return {
    encode: (value: T): Uint8Array =>
      Writer.written((writer) => codec.write(writer.u8(SNAPSHOT_QUERY), value)),
    decode: (encoded: Uint8Array): Decoded<T> =>
      decode(encoded, (reader) => {
        if (reader.u8() !== SNAPSHOT_QUERY) throw new DecodeError('not a snapshot query or answer');
        return codec.read(reader, null);
      }),
  };
}

export const snapshotQuery: ReturnType<typeof marked<SnapshotQuery>> = marked(queries);
export const aboutSnapshot: ReturnType<typeof marked<AboutSnapshot>> = marked(about);
