/** Tests the messages of plain Raft. The common properties of all codecs are tested in `test/wire/codec.test.ts`. */
import { describe, expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { ByteWriter } from '../../../src/base/writer.ts';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { RaftAppendEntries, RaftMessage } from '../../../src/consensus/raft/message.ts';
import { decodePeerMessage, encodePeerMessage } from '../../../src/wire/peer.ts';
import { decodeRaftMessage, encodeRaftMessage } from '../../../src/wire/raft.ts';
import { context } from '../../../scripts/lib/fixtures/arbitraries.ts';
import { requestOf, signedBy, vote as tangaroaVote } from '../../wire/build.ts';
import { raftContext } from '../../../scripts/lib/fixtures/arbitrary-raft-messages.ts';
import { entriesOf, positionAt } from './entries.ts';

const term = 3 as Term;
const place = { index: 5 as LogIndex, term: 2 as Term };
const vote = { kind: 'vote', term, isPreVote: false, granted: true } as const;
const response = { kind: 'append-entries-response', term, matched: null, hint: null } as const;
const request = requestOf([new Uint8Array([7])]);

function append(terms: readonly number[], { previousTerm = 1, from = 6 } = {}): RaftAppendEntries {
  return {
    kind: 'append-entries',
    term,
    previous: positionAt(from - 1, previousTerm),
    previousTerm: previousTerm as Term,
    entries: entriesOf(from, terms, previousTerm),
    committed: 4 as LogIndex,
  };
}

function read(frame: Uint8Array): string {
  const decoded = decodeRaftMessage(frame, raftContext);
  return decoded.ok ? 'accepted' : decoded.reason;
}

/** Numbers of eight bytes each. */
const long = (...numbers: readonly number[]): string =>
  numbers.map((number) => number.toString(16).padStart(16, '0')).join('');
/** Plain Raft identifies an entry by its index and its term. */
const named = (index: number, of: number): string => long(0, 0, index, of);

test.each<readonly [RaftMessage, string]>([
  [append([]), `0140${long(3, 5)}${named(5, 1)}${long(1, 4)}00000000`],
  [response, `0141${long(3)}00`],
  [{ ...response, matched: positionAt(5, 1) }, `0141${long(3)}01${long(5)}${named(5, 1)}`],
  [{ ...response, hint: place }, `0141${long(3)}02${long(5, 2)}`],
  [
    { kind: 'request-vote', term, isPreVote: true, isTransfer: false, last: place },
    `0142${long(3)}0100${long(5, 2)}`,
  ],
  [vote, `0143${long(3)}0001`],
  [{ kind: 'transfer-leadership', term }, `0144${long(3)}`],
  [
    { kind: 'forward', requests: [request] },
    `014500000001${long(request.bytes.length).slice(8)}${toHex(request.bytes)}`,
  ],
  [{ kind: 'read-index', id: 9 }, `0146${long(9)}`],
  [{ kind: 'read-index-response', id: 9, index: place.index }, `0147${long(9)}01${long(5)}`],
  [{ kind: 'read-index-response', id: 9, index: null }, `0147${long(9)}00`],
  [{ kind: 'confirm-leader', term, round: 7 }, `0148${long(3, 7)}`],
  [{ kind: 'confirm-leader-response', term, round: 7 }, `0149${long(3, 7)}`],
])('the layout, byte for byte: $0.kind', (message, hex) => {
  expect(toHex(encodeRaftMessage(message))).toBe(hex);
});

test('a node of the other protocol refuses the frame by its kind', () => {
  expect(decodePeerMessage(encodeRaftMessage(vote), context)).toEqual({
    ok: false,
    reason: 'unknown message type from a peer: 67',
  });
  const tangaroa = encodePeerMessage({ kind: 'vote', signed: signedBy('node-1', tangaroaVote) });
  expect(read(tangaroa)).toBe('unknown Raft message type: 5');
});

describe('an AppendEntries', () => {
  const message = append([1, 2, 3]);
  const { entries } = message;
  test.each<readonly [string, RaftAppendEntries, string]>([
    ['has entries that follow each other', message, 'accepted'],
    [
      'from `previous` on',
      { ...message, entries: entries.slice(1) },
      'entry 7 does not follow entry 5',
    ],
    [
      'without a gap',
      { ...message, entries: entries.toSpliced(1, 1) },
      'entry 8 does not follow entry 6',
    ],
    [
      'by name',
      { ...message, entries: entries.toSpliced(1, 1, ...entriesOf(7, [2], 2)) },
      'entry 7 does not follow entry 6',
    ],
    ['of ascending terms', append([2, 1]), 'entry 7 has a lower term than the entry before it'],
    [
      'also above `previous`',
      append([1], { previousTerm: 2 }),
      'entry 6 has a lower term than the entry before it',
    ],
    ['up to its leader’s', append([4]), 'a leader of term 3 sent entries of the later term 4'],
    [
      'which `previous` is not above',
      append([], { previousTerm: 4 }),
      'a leader of term 3 sent entries of the later term 4',
    ],
    ['and stand above the genesis', append([], { from: 1 }), 'invalid entry index 0'],
  ])('%s', (_, said, verdict) => {
    expect(read(encodeRaftMessage(said))).toBe(verdict);
  });
});

const begin = (code: number): ByteWriter => new ByteWriter().u8(1).u8(code);
const { previous } = append([]);

test.each<readonly [string, Uint8Array, string]>([
  ['the last term', encodeRaftMessage({ ...vote, term: limits.termMax as Term }), 'accepted'],
  [
    'none above it',
    encodeRaftMessage({ ...vote, term: (limits.termMax + 1) as Term }),
    'term 4503599627370497 is out of range',
  ],
  ['flags', begin(67).u53(3).u8(2).u8(0).finish(), 'invalid boolean 2: expected 0 or 1'],
  ['answers', begin(65).u53(3).u8(3).finish(), 'unknown answer: 3'],
  [
    'one reason to ask for votes',
    begin(66).u53(3).u8(1).u8(1).u53(5).u53(2).finish(),
    'a leadership transfer cannot be a pre-vote',
  ],
  ['requests', begin(69).u32(0).finish(), 'found 0 requests, expected 1 to 512'],
  [
    'entries',
    begin(64).u53(3).u53(5).hex(previous.hash).u53(1).u53(4).u32(1_025).finish(),
    'found 1025 entries, expected 0 to 1024',
  ],
])('a frame has limits: %s', (_, frame, verdict) => {
  expect(read(frame)).toBe(verdict);
});

test('decoded values do not keep their frame in memory', () => {
  for (const message of [append([3]), { kind: 'forward', requests: [request] } as const]) {
    const frame = encodeRaftMessage(message);
    const decoded = decodeRaftMessage(frame, raftContext);
    if (!decoded.ok) throw new Error(decoded.reason);
    const { value } = decoded;
    const kept =
      value.kind === 'forward'
        ? value.requests.flatMap(({ bytes, signature }) => [bytes, signature])
        : value.kind === 'append-entries' && value.entries.map(({ payload }) => payload);
    for (const view of kept || []) expect(view.buffer).not.toBe(frame.buffer);
  }
});
