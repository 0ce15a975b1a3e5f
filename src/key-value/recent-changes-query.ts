/** C17: the queries of the recent changes, and their answers. They are no commands, so no entry executes them. */
import { decode } from '../base/binary.ts';
import * as c from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { RECENT_CHANGES_OPCODES } from '../base/node-codes.ts';
import type { KeyInterval } from '../base/role.ts';
import {
  CHANGE_TYPES,
  type ChangeType,
  type ExpiryBacklog,
} from '../machine/recent-changes/view.ts';
import { keyCodec, rangeBoundCodec } from './value.ts';

/** The most bytes of changes in an answer. Any one change fits. */
export const CHANGES_BYTES_MAX: number = limits.valueBytesMax + 8_192;
/** What a change counts besides its key and record. It is at least the size of its other fields. */
export const CHANGE_OVERHEAD_BYTES = 20;
const CHANGES_MAX = 8_192;
/** These fit into a result beside the changes. */
export const BACKLOGS_MAX = 1_024;

interface QueriedRange extends KeyInterval {
  /** The changes are those of later entries. Null stands for the applied index. */
  readonly after: number | null;
  /** Unless null, asks for the replaced records that were written up to this index, in place of the new ones. */
  readonly replacedOf: number | null;
}

export interface ChangesQuery extends QueriedRange {
  readonly type: 'changes';
  /** How many of the changes the client already has. */
  readonly skip: number;
  readonly bytesMax: number;
}

/** C9: its answer changes when the client should send a `ChangesQuery`. */
export interface PeekQuery extends QueriedRange {
  readonly type: 'peek';
}

export type RecentChangesQuery = ChangesQuery | PeekQuery;

export interface StoredChange {
  readonly index: number;
  readonly type: ChangeType;
  readonly key: Uint8Array;
  readonly record: Uint8Array;
}

export interface ChangesAnswer {
  readonly type: 'changes';
  /** X3: whether a record of the range has expired by this node's clock. Voters need not agree on this field. */
  readonly isDue: boolean;
  readonly changes: readonly StoredChange[];
  readonly backlogs: readonly ExpiryBacklog[];
  /** The index of the first change or backlog that did not fit; null if all did. */
  readonly more: number | null;
}

export type RecentChangesAnswer =
  ChangesAnswer | { readonly type: 'peek'; readonly hasChanges: boolean };

const RANGE_FIELDS = {
  start: rangeBoundCodec,
  end: c.optional(rangeBoundCodec),
  after: c.optional(c.u53),
  replacedOf: c.optional(c.u53),
};

const queryCodec = c.union<RecentChangesQuery, 'type'>(
  'type',
  RECENT_CHANGES_OPCODES,
  {
    changes: c.struct({
      type: c.constant('changes'),
      ...RANGE_FIELDS,
      skip: c.u32,
      bytesMax: c.u32,
    }),
    peek: c.struct({ type: c.constant('peek'), ...RANGE_FIELDS }),
  },
  'unknown query',
);

const changeCodec = c.struct<StoredChange>({
  index: c.u53,
  type: c.oneOf(CHANGE_TYPES, 'change'),
  key: keyCodec,
  record: c.bytes(CHANGES_BYTES_MAX),
});
const backlogCodec = c.struct<ExpiryBacklog>({ index: c.u53, timestamp: c.u53 });

const answerCodec = c.union<RecentChangesAnswer, 'type'>(
  'type',
  RECENT_CHANGES_OPCODES,
  {
    changes: c.struct({
      type: c.constant('changes'),
      isDue: c.flag,
      changes: c.list(changeCodec, { min: 0, max: CHANGES_MAX, what: 'changes' }),
      backlogs: c.list(backlogCodec, { min: 0, max: BACKLOGS_MAX, what: 'backlogs' }),
      more: c.optional(c.u53),
    }),
    peek: c.struct({ type: c.constant('peek'), hasChanges: c.flag }),
  },
  'unknown answer',
);

export function encodeRecentChangesQuery(query: RecentChangesQuery): Uint8Array {
  return c.encode(queryCodec, query);
}

export function encodeRecentChangesAnswer(answer: RecentChangesAnswer): Uint8Array {
  return c.encode(answerCodec, answer);
}

export function decodeRecentChangesQuery(bytes: Uint8Array): RecentChangesQuery | null {
  return decodeOrNull(queryCodec, bytes);
}

export function decodeRecentChangesAnswer(bytes: Uint8Array): RecentChangesAnswer | null {
  return decodeOrNull(answerCodec, bytes);
}

/** Tests the first byte, because a decoder that fails throws internally, which is slow. */
function decodeOrNull<T>(codec: c.Codec<T>, bytes: Uint8Array): T | null {
  if (bytes[0] !== RECENT_CHANGES_OPCODES.changes && bytes[0] !== RECENT_CHANGES_OPCODES.peek)
    return null;
  const decoded = decode(bytes, (reader) => codec.read(reader, null));
  return decoded.ok ? decoded.value : null;
}
