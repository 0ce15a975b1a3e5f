/**
 * Plain Raft's messages between nodes: version ‖ kind ‖ fields, unsigned. Their kind codes differ from those of the
 * Tangaroa protocol, so that a node can recognise and refuse the other protocol's messages.
 */
import type { DecodeResult } from '../base/binary.ts';
import {
  withDecodeCheck,
  constant,
  flag,
  list,
  oneOf,
  optional,
  struct,
  u53,
  union,
  type Codec,
} from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { indexCodec, positionCodec, termCodec } from '../consensus/model/layout.ts';
import type {
  IndexAndTerm,
  RaftAppendEntries,
  RaftAppendEntriesResponse,
  RaftMessage,
} from '../consensus/raft/message.ts';
import { forwardedRequestsCodec } from './body.ts';
import type { WireContext } from './context.ts';
import { wireEntryCodec } from './entry.ts';
import { decodeFrame, encodeFrame } from './frame.ts';

const indexAndTerm = struct<IndexAndTerm>({ index: indexCodec, term: termCodec });

const answer = oneOf(['outdated', 'matched', 'missing'], 'answer');

/** The term, the kind of answer, and then the matched position or the hint. */
const response: Codec<RaftAppendEntriesResponse> = {
  write: (writer, { term: own, matched, hint }) => {
    termCodec.write(writer, own);
    answer.write(writer, matched !== null ? 'matched' : hint !== null ? 'missing' : 'outdated');
    if (matched !== null) positionCodec.write(writer, matched);
    else if (hint !== null) indexAndTerm.write(writer, hint);
  },
  read: (reader, context) => {
    const own = termCodec.read(reader, context);
    const found = answer.read(reader, context);
    return {
      kind: 'append-entries-response',
      term: own,
      matched: found === 'matched' ? positionCodec.read(reader, context) : null,
      hint: found === 'missing' ? indexAndTerm.read(reader, context) : null,
    };
  },
};

const messages: Codec<RaftMessage, WireContext> = union(
  'kind',
  {
    'append-entries': 64,
    'append-entries-response': 65,
    'request-vote': 66,
    vote: 67,
    'transfer-leadership': 68,
    forward: 69,
    'read-index': 70,
    'read-index-response': 71,
    'confirm-leader': 72,
    'confirm-leader-response': 73,
  },
  {
    'append-entries': withDecodeCheck(
      struct({
        kind: constant('append-entries'),
        term: termCodec,
        previous: positionCodec,
        previousTerm: termCodec,
        committed: indexCodec,
        entries: list(wireEntryCodec, { min: 0, max: limits.fetchEntriesMax, what: 'entries' }),
      }),
      entriesOrderProblem,
    ),
    'append-entries-response': response,
    'request-vote': withDecodeCheck(
      struct({
        kind: constant('request-vote'),
        term: termCodec,
        isPreVote: flag,
        isTransfer: flag,
        last: indexAndTerm,
      }),
      ({ isPreVote, isTransfer }) =>
        isPreVote && isTransfer ? 'a leadership transfer cannot be a pre-vote' : null,
    ),
    vote: struct({ kind: constant('vote'), term: termCodec, isPreVote: flag, granted: flag }),
    'transfer-leadership': struct({ kind: constant('transfer-leadership'), term: termCodec }),
    forward: struct({ kind: constant('forward'), requests: forwardedRequestsCodec }),
    'read-index': struct({ kind: constant('read-index'), id: u53 }),
    'read-index-response': struct({
      kind: constant('read-index-response'),
      id: u53,
      index: optional(indexCodec),
    }),
    'confirm-leader': struct({ kind: constant('confirm-leader'), term: termCodec, round: u53 }),
    'confirm-leader-response': struct({
      kind: constant('confirm-leader-response'),
      term: termCodec,
      round: u53,
    }),
  },
  'unknown Raft message type',
);

/** Indexes must have no gaps, and terms must ascend up to the leader's. Returns the violation, or null. */
function entriesOrderProblem({
  term: own,
  previous,
  previousTerm,
  entries,
}: RaftAppendEntries): string | null {
  if (previous.index === 0) return 'invalid entry index 0';
  let last = previous;
  let highest = previousTerm;
  for (const { header, hash, content } of entries) {
    if (header.index !== last.index + 1 || header.parent !== last.hash)
      return `entry ${header.index} does not follow entry ${last.index}`;
    // A malformed entry is refused. Plain Raft cannot use it as evidence against the leader, and every committed entry
    // must be readable.
    if (content.kind === 'malformed') return `entry ${header.index}: ${content.reason}`;
    if (header.term < highest)
      return `entry ${header.index} has a lower term than the entry before it`;
    last = { index: header.index, hash };
    highest = header.term;
  }
  return highest > own ? `a leader of term ${own} sent entries of the later term ${highest}` : null;
}

export function encodeRaftMessage(message: RaftMessage): Uint8Array {
  return encodeFrame(messages, message);
}

/**
 * The decoded message is canonical and within limits, its hashes are computed, and its entries are consecutive. It does
 * not keep the frame in memory. The link identifies the sender, and `crypto/` checks the clients' signatures.
 */
export function decodeRaftMessage(
  frame: Uint8Array,
  context: WireContext,
): DecodeResult<RaftMessage> {
  return decodeFrame(messages, frame, context);
}
