/** The operations that a Read can carry. The first byte of its query selects one (`base/node-codes.ts`). */
import { NODE_OPCODES } from '../base/node-codes.ts';
import { ByteWriter } from '../base/writer.ts';
import type { EvidenceId } from '../consensus/model/evidence.ts';
import type { RequestStatement } from '../consensus/model/statement.ts';
import { decodeMinIndexQuery, type MinIndexQuery } from './min-index-query.ts';
import { decodeReplyModeQuery, type ReplyMode } from './early-reply.ts';
import { decodeEvidenceQuery } from './evidence.ts';
import { decodeReceiptQuery } from './receipt.ts';
import { snapshotQueryCodec, type SnapshotQuery } from './snapshot-query.ts';
import { decodeWatchQuery, type WatchQuery } from './watch-query.ts';

/**
 * An operation that reads the state or a file, and so waits in the node's read queue. Only these operations can be made
 * to wait for a log index (C8).
 */
export type QueuedReadQuery =
  | { readonly type: 'machine' }
  | { readonly type: 'receipt'; readonly request: RequestStatement }
  | { readonly type: 'snapshot'; readonly snapshot: SnapshotQuery }
  | { readonly type: 'next-key' };

export type ReadQuery =
  | QueuedReadQuery
  | { readonly type: 'status' }
  /** C5: several queries of the state machine, which a client sends to all voters. */
  | { readonly type: 'poll' }
  /** The id is null if it is malformed. The node then answers that it has no such evidence. */
  | { readonly type: 'evidence'; readonly id: EvidenceId | null }
  | { readonly type: 'reply-mode'; readonly mode: ReplyMode }
  | { readonly type: 'awaited'; readonly awaited: MinIndexQuery }
  | { readonly type: 'read-index'; readonly query: Uint8Array }
  | { readonly type: 'watch'; readonly watch: WatchQuery };

/**
 * Unknown and malformed operations go to the state machine, too. It answers `invalid-query`, by which a later
 * release's client recognises that this node lacks a query.
 */
const MACHINE_QUERY: QueuedReadQuery = { type: 'machine' };

/** Plain Raft: makes a query of the state machine linearizable. */
export function encodeReadIndexQuery(query: Uint8Array): Uint8Array {
  return ByteWriter.toBytes((writer) => writer.u8(NODE_OPCODES.readIndex).raw(query));
}

/** Decodes a query as views of `bytes`; never throws. */
export function decodeReadQuery(bytes: Uint8Array): ReadQuery {
  switch (bytes[0] ?? 0) {
    case NODE_OPCODES.status:
      return { type: 'status' };
    case NODE_OPCODES.all:
      return { type: 'poll' };
    case NODE_OPCODES.evidence: {
      const id = decodeEvidenceQuery(bytes);
      return { type: 'evidence', id: id.ok ? id.value : null };
    }
    case NODE_OPCODES.replies: {
      const mode = decodeReplyModeQuery(bytes);
      return mode === null ? MACHINE_QUERY : { type: 'reply-mode', mode };
    }
    case NODE_OPCODES.awaited: {
      const awaited = decodeMinIndexQuery(bytes);
      return awaited.ok ? { type: 'awaited', awaited: awaited.value } : MACHINE_QUERY;
    }
    case NODE_OPCODES.readIndex:
      return { type: 'read-index', query: bytes.subarray(1) };
    case NODE_OPCODES.watch: {
      const watch = decodeWatchQuery(bytes);
      return watch.ok ? { type: 'watch', watch: watch.value } : MACHINE_QUERY;
    }
    default:
      return decodeQueuedReadQuery(bytes);
  }
}

/** L7: whether this is a poll, also one that waits for an index (C8). */
export function isPoll(query: ReadQuery): boolean {
  return (
    query.type === 'poll' ||
    (query.type === 'awaited' && query.awaited.query[0] === NODE_OPCODES.all)
  );
}

/** Like `decodeReadQuery`, but only for the operations that can wait for a log index (C8). */
export function decodeQueuedReadQuery(bytes: Uint8Array): QueuedReadQuery {
  switch (bytes[0] ?? 0) {
    case NODE_OPCODES.receipt: {
      const request = decodeReceiptQuery(bytes);
      return request.ok ? { type: 'receipt', request: request.value } : MACHINE_QUERY;
    }
    case NODE_OPCODES.snapshot: {
      const snapshot = snapshotQueryCodec.decode(bytes);
      return snapshot.ok ? { type: 'snapshot', snapshot: snapshot.value } : MACHINE_QUERY;
    }
    case NODE_OPCODES.nextKey:
      return bytes.length === 1 ? { type: 'next-key' } : MACHINE_QUERY;
    default:
      return MACHINE_QUERY;
  }
}
