/**
 * The sizes at which an etcd server divides its work. Every server uses `ETCD_SERVER_SIZES`. Random tests pass tiny
 * ones, so that a few keys cross each end.
 */
import { limits } from '../../base/limits.ts';
import { TRANSACTION_PIECE_BYTES_MAX } from '../machine/command.ts';
import { QUERY_WRITE_IDS_MAX } from '../machine/query.ts';

export interface EtcdServerSizes {
  /** The most writes that one query names. */
  readonly writeIdsMax: number;
  /** If a count was evicted from the cache, the next page counts its keys again. */
  readonly cachedCountsMax: number;
  /** Reading a page of the history takes about as long as counting this many keys. */
  readonly keysPerHistoryPage: number;
  /** W5: a larger transaction is sent in pieces, because a request needs space for its other fields. */
  readonly commandBytesMax: number;
  readonly pieceBytesMax: number;
  /**
   * A batch of events ends before the revision in which its previous values exceed this size. Together with a page of
   * writes, whose keys they repeat, they must stay below the 4 MiB that gRPC clients accept by default.
   */
  readonly previousBytesMax: number;
  /** W17: watches share the previous values of one revision up to this size, which covers any deletion (W5). */
  readonly revisionPreviousBytesMax: number;
  /** A batch ends with the revision in which its writes have matched this many ranges. It bounds time and memory. */
  readonly matchesMax: number;
  /** A stream with this many queued bytes gets no more events. */
  readonly outboxBytesMax: number;
  /** A larger response is fragmented if the watch allows it. The size is etcd's limit for a request. */
  readonly fragmentBytesMax: number;
  /** W22: the server yields to the event loop after this many events. */
  readonly eventsPerTurn: number;
}

export const ETCD_SERVER_SIZES: EtcdServerSizes = {
  writeIdsMax: QUERY_WRITE_IDS_MAX,
  cachedCountsMax: 1_024,
  keysPerHistoryPage: 4_096,
  commandBytesMax: limits.requestBytesMax - 4_096,
  pieceBytesMax: TRANSACTION_PIECE_BYTES_MAX,
  previousBytesMax: 1_048_576,
  revisionPreviousBytesMax: 16_777_216,
  matchesMax: 262_144,
  outboxBytesMax: 1_048_576,
  fragmentBytesMax: 1_572_864,
  eventsPerTurn: 16_384,
};
