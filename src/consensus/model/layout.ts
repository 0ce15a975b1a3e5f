/** Codecs for ids, numbers and positions, from which the layouts of messages, records and hashes are built. */
import { brand, checked, copied, hex, raw, struct, text, u53 } from '../../base/codec.ts';
import type { Codec } from '../../base/codec.ts';
import { limits } from '../../base/limits.ts';
import { isNodeId } from './ids.ts';
import type {
  ClientId,
  ClusterId,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  PublicKey,
  Signature,
  Term,
} from './ids.ts';
import type { Position, Rank } from './position.ts';

export const HASH_BYTES = 32;
export const KEY_BYTES = 32;
export const SIGNATURE_BYTES = 64;

export const hash: Codec<Hash> = brand(hex(HASH_BYTES));
export const clientId: Codec<ClientId> = brand(hex(HASH_BYTES));
export const clusterId: Codec<ClusterId> = brand(hex(HASH_BYTES));
// Copied out of the frame, because configurations, tallies and certificates keep keys and signatures for a long time.
export const publicKey: Codec<PublicKey> = copied(raw(KEY_BYTES));
export const signature: Codec<Signature> = copied(raw(SIGNATURE_BYTES));

export const nodeId: Codec<NodeId> = brand(
  checked(text(limits.identifierBytesMax), (id) => (isNodeId(id) ? null : 'not a node id')),
);

export const epoch: Codec<Epoch> = brand(u53);
export const index: Codec<LogIndex> = brand(u53);
export const term: Codec<Term> = brand(
  checked(u53, (value) => (value > limits.termMax ? `term ${value} is beyond all terms` : null)),
);

/** Written by hand for speed: every message has several positions. */
export const position: Codec<Position> = {
  write: (writer, value) => writer.u53(value.index).hex(value.hash),
  read: (reader) => ({ index: reader.u53() as LogIndex, hash: reader.hex(HASH_BYTES) as Hash }),
};
export const rank: Codec<Rank> = struct({ epoch, term, index });
