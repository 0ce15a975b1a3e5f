/** Tests which operation the query of a `Read` selects. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { NODE_OPCODES } from '../../src/base/node-codes.ts';
import type { EvidenceId } from '../../src/consensus/model/evidence.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import { encodeBuiltInQuery } from '../../src/machine/built-in-query.ts';
import { encodeMinIndexQuery } from '../../src/wire/min-index-query.ts';
import { encodeReplyModeQuery } from '../../src/wire/early-reply.ts';
import { encodeEvidenceQuery } from '../../src/wire/evidence.ts';
import { NEXT_NODE_KEY_QUERY } from '../../src/wire/next-key.ts';
import { decodeReadQuery, decodeQueuedReadQuery } from '../../src/wire/read-query.ts';
import { encodeReceiptQuery } from '../../src/wire/receipt.ts';
import { snapshotQueryCodec } from '../../src/wire/snapshot-query.ts';
import { encodeWatchQuery } from '../../src/wire/watch-query.ts';
import { makeTestCluster, requestOf } from '../../scripts/lib/fixtures/crypto.ts';

const MACHINE = { type: 'machine' };
const id = 'ab'.repeat(32) as EvidenceId;
const request = requestOf(makeTestCluster()).statement;
const snapshot = { type: 'about', index: 17 as LogIndex } as const;
const awaited = { since: 3, query: utf8('get') };
const watched = { query: utf8('get'), seen: 'cd'.repeat(8), start: utf8('a'), end: null };
const watch = { since: 3, watched: [watched] };

const STORAGE = [
  { bytes: encodeReceiptQuery(request), query: { type: 'receipt', request } },
  { bytes: snapshotQueryCodec.encode(snapshot), query: { type: 'snapshot', snapshot } },
  { bytes: NEXT_NODE_KEY_QUERY, query: { type: 'next-key' } },
];
const OTHERS = [
  { bytes: encodeReplyModeQuery('receipt'), query: { type: 'reply-mode', mode: 'receipt' } },
  { bytes: encodeWatchQuery(watch), query: { type: 'watch', watch } },
  { bytes: encodeMinIndexQuery(awaited), query: { type: 'awaited', awaited } },
  { bytes: Uint8Array.of(NODE_OPCODES.status), query: { type: 'status' } },
  { bytes: encodeEvidenceQuery(id), query: { type: 'evidence', id } },
];

test.for([...STORAGE, ...OTHERS])('decodes $query.type', ({ bytes, query }) => {
  expect(decodeReadQuery(bytes)).toEqual(query);
});

describe('the state machine gets', () => {
  test('its own queries, host queries, unknown codes and an empty query', () => {
    const queries = [utf8('get'), encodeBuiltInQuery({ type: 'state' }), Uint8Array.of(0xf6)];
    for (const bytes of [...queries, new Uint8Array()])
      expect(decodeReadQuery(bytes)).toEqual(MACHINE);
  });

  test.for([...STORAGE, ...OTHERS.slice(0, 2)])('a malformed $query.type', ({ bytes }) => {
    expect(decodeReadQuery(bytes.subarray(0, -1))).toEqual(MACHINE);
    expect(decodeReadQuery(Uint8Array.of(...bytes, 0))).toEqual(MACHINE);
  });

  test('an awaited query without an index, and an unknown reply mode', () => {
    expect(decodeReadQuery(Uint8Array.of(NODE_OPCODES.awaited))).toEqual(MACHINE);
    expect(decodeReadQuery(Uint8Array.of(NODE_OPCODES.replies, 99))).toEqual(MACHINE);
  });
});

test('a malformed id names no evidence', () => {
  const bytes = encodeEvidenceQuery(id).subarray(0, -1);
  expect(decodeReadQuery(bytes)).toEqual({ type: 'evidence', id: null });
});

test('C8: an awaited query wraps only operations that read storage', () => {
  for (const { bytes, query } of STORAGE) expect(decodeQueuedReadQuery(bytes)).toEqual(query);
  for (const { bytes } of OTHERS) expect(decodeQueuedReadQuery(bytes)).toEqual(MACHINE);
});

test('no bytes make the decoder throw', async () => {
  const codes = fc.constantFrom(...Object.values(NODE_OPCODES));
  const property = fc.property(codes, fc.uint8Array({ maxLength: 100 }), (code, rest) => {
    expect(() => decodeReadQuery(Uint8Array.of(code, ...rest))).not.toThrow();
  });
  await fc.assert(property);
});
