/**
 * Tests that every size has a limit, which is checked before memory is allocated, and that values at the limit still
 * work.
 */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ByteWriter } from '../../src/base/writer.ts';
import { concatBytes } from '../../src/base/bytes.ts';
import type { DecodeResult } from '../../src/base/binary.ts';
import { limits } from '../../src/base/limits.ts';
import { headerCodec, type EntryHeader } from '../../src/consensus/model/header.ts';
import type { Certificate } from '../../src/consensus/model/certificate.ts';
import type { NodeToClientMessage } from '../../src/consensus/model/message.ts';
import { writeStatement } from '../../src/consensus/model/signing.ts';
import { encodeBody } from '../../src/wire/body.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  encodeClientMessage,
  encodeNodeToClientMessage,
} from '../../src/wire/client.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { decodeEntryContent } from '../../src/wire/payload.ts';
import { decodePeerMessage, encodePeerMessage } from '../../src/wire/peer.ts';
import { encodeCertificateRecord, decodeCommitRecord } from '../../src/wire/record.ts';
import { decodeRequest } from '../../src/wire/request.ts';
import { context } from '../../scripts/lib/fixtures/arbitraries.ts';
import {
  clientMessages,
  nodeToClientMessages,
  peerMessages,
} from '../../scripts/lib/fixtures/arbitrary-messages.ts';
import {
  LARGEST_COMMAND,
  appendEntries,
  batchOf,
  header,
  requestOf,
  response,
  signedBy,
  vote,
} from './build.ts';
import { sampleSync } from '../../scripts/lib/fixtures/sample.ts';

const reasonOf = (decoded: DecodeResult<unknown>): string =>
  decoded.ok ? 'accepted' : decoded.reason;

const zeros = (length: number): Uint8Array => new Uint8Array(length);
const peer = (bytes: Uint8Array): string => reasonOf(decodePeerMessage(bytes, context));

function sampleOf<T>(values: Arbitrary<T>): T {
  const [value] = sampleSync(values, 7, 1);
  if (value === undefined) throw new Error('one sample');
  return value;
}

/** A Suspect with this certificate (or none), as a peer without checks would write it. */
function suspect(certificate: Certificate | null): Uint8Array {
  const { epoch, term } = header;
  const statement = { kind: 'suspect', epoch, wanted: term, reason: 'silent' } as const;
  const signed = signedBy('node-1', statement);
  return encodePeerMessage({ kind: 'suspect', signed, certificate });
}

function suspectWith(headers: readonly EntryHeader[], signers: readonly string[]): Uint8Array {
  const responses = signers.map((signer) => signedBy(signer, response));
  return suspect({ phase: 'prepare', headers, hash: context.digest(zeros(0)), responses });
}

describe('frames', () => {
  test('an empty frame and one above the limit are refused', () => {
    expect(peer(zeros(0))).toBe('truncated data: 1 bytes are needed at offset 0 of 0');
    expect(peer(zeros(limits.frameBytesMax + 1))).toBe(
      'a frame has 4194305 bytes, but the limit is 4194304',
    );
  });

  test('another version and an unknown kind are refused, and the reason names them', () => {
    expect(peer(Uint8Array.of(2, 1))).toBe('protocol version 2, expected 1');
    expect(peer(Uint8Array.of(1, 99))).toBe('unknown message type from a peer: 99');
  });

  test('each decoder refuses the frames of the others', () => {
    const request = encodeClientMessage({ kind: 'client-request', request: requestOf([zeros(1)]) });
    expect(peer(request)).toBe('unknown message type from a peer: client-request');
    expect(reasonOf(decodeNodeToClientMessage(request, context))).toBe(
      'unknown message type from a node: client-request',
    );
    const frame = encodePeerMessage({ kind: 'vote', signed: signedBy('node-1', vote) });
    expect(reasonOf(decodeClientMessage(frame, context))).toBe(
      'unknown message type from a client: vote',
    );
  });

  test('L1: a handshake above 4 KiB is refused, and so is a data frame instead of a handshake', () => {
    expect(reasonOf(decodeHandshake(zeros(limits.handshakeFrameBytesMax + 1)))).toBe(
      'a handshake frame is too large (4097 bytes)',
    );
    expect(reasonOf(decodeHandshake(Uint8Array.of(1, 5, 0)))).toBe('not a Tangaroa handshake');
  });

  test('a long reason or detail is shortened between characters, not refused', () => {
    const reject = { kind: 'reject', code: 'version', reason: `x${'ü'.repeat(300)}` } as const;
    expect(decodeHandshake(encodeHandshake(reject))).toEqual({
      ok: true,
      value: { ...reject, reason: `x${'ü'.repeat(127)}` },
    });
    const refusal = { code: 'forbidden', first: 1n, detail: 'y'.repeat(256) } as const;
    expect(encodeBody({ kind: 'refusal', body: refusal }).length).toBe(1 + 8 + 1 + 255);
  });
});

describe('counts', () => {
  test('a count without its items is reported as truncated input, and allocates no memory for them', () => {
    const bytes = encodePeerMessage(appendEntries([]));
    const many = Uint8Array.from(bytes);
    const at = bytes.length - 5; // The count is before the absent certificate.
    many.set([0xff, 0xff, 0xff, 0xff], at);
    expect(peer(many)).toBe('found 4294967295 entries, expected 0 to 128');
    many.set([0, 0, 0, 128], at);
    expect(peer(many)).toMatch(/^truncated data/u);
  });

  test('an optional value is marked as absent or present, each in one way only', () => {
    const bytes = encodePeerMessage(appendEntries([]));
    expect(peer(bytes.with(-1, 2))).toBe('invalid presence flag 2: expected 0 or 1');
    expect(peer(suspect(null).with(-1, 255))).toBe('invalid presence flag 255: expected 0 or 1');
  });

  test('N5: a certificate has 1 to 64 headers', () => {
    const headers = (count: number): readonly EntryHeader[] =>
      Array<EntryHeader>(count).fill(header);
    expect(peer(suspectWith(headers(64), ['a']))).toBe('accepted');
    expect(peer(suspectWith(headers(65), ['a']))).toBe(
      'found 65 certificate headers, expected 1 to 64',
    );
    expect(peer(suspectWith(headers(0), ['a']))).toBe(
      'found 0 certificate headers, expected 1 to 64',
    );
  });

  test('a certificate names each signer once, in order', () => {
    expect(peer(suspectWith([header], ['a', 'b', 'c']))).toBe('accepted');
    expect(peer(suspectWith([header], ['a', 'c', 'b']))).toBe('the signers are not sorted');
    expect(peer(suspectWith([header], ['a', 'b', 'b']))).toBe('the signers are not sorted');
    expect(peer(suspectWith([header], []))).toBe('found 0 signatures, expected 1 to 64');
  });

  test('N4: a prepare certificate is not accepted as a commit certificate', () => {
    const responses = [signedBy('a', response)];
    const hash = context.digest(zeros(0));
    const prepare = { phase: 'prepare', headers: [header], hash, responses } as const;
    const record = encodeCertificateRecord(prepare, context.digest);
    expect(reasonOf(decodeCommitRecord(record, context))).toBe(
      'expected a commit certificate, but got a prepare one',
    );
  });
});

describe('C1: requests', () => {
  const decoded = (bytes: Uint8Array): string => reasonOf(decodeRequest(bytes, context));

  test('the largest request is accepted, also in a frame and a batch, but not with one more byte', () => {
    const request = requestOf([zeros(LARGEST_COMMAND)]);
    expect(request.bytes.length).toBe(limits.requestBytesMax);
    expect(decoded(request.bytes)).toBe('accepted');
    const frame = encodeClientMessage({ kind: 'client-request', request });
    expect(reasonOf(decodeClientMessage(frame, context))).toBe('accepted');
    expect(reasonOf(decodeClientMessage(concatBytes(frame, zeros(1)), context))).toBe(
      'a request has 1310721 bytes, but the limit is 1310720',
    );
    expect(peer(encodePeerMessage(appendEntries([batchOf([request])])))).toBe('accepted');
    expect(decoded(zeros(limits.requestBytesMax + 1))).toBe(
      'a request has 1310721 bytes, but the limit is 1310720',
    );
  });

  test('a request may have 1 to 256 commands, and others cannot even be made', () => {
    const commands = (count: number): Uint8Array[] => Array<Uint8Array>(count).fill(zeros(1));
    expect(decoded(requestOf(commands(256)).bytes)).toBe('accepted');
    expect(() => requestOf(commands(257))).toThrow('found 257 commands, expected 1 to 256');
    expect(() => requestOf([])).toThrow('found 0 commands, expected 1 to 256');
  });

  test('C2: numbers begin at 1 and end below 2^64', () => {
    expect(decoded(requestOf([zeros(1)], (1n << 64n) - 1n).bytes)).toBe('accepted');
    expect(() => requestOf([zeros(1), zeros(1)], (1n << 64n) - 1n)).toThrow(
      'a sequence number exceeds 64 bits',
    );
    expect(() => requestOf([zeros(1)], 0n)).toThrow('sequence numbers must start at 1');
  });

  test('the commands must have the signed digest', () => {
    const request = requestOf([Uint8Array.of(1), Uint8Array.of(2)]);
    const changed = Uint8Array.from(request.bytes);
    changed.set([3], changed.length - 1);
    expect(decoded(changed)).toBe('the commands do not match the signed digest');
    const writer = writeStatement(new ByteWriter(), { ...request.statement, count: 1 });
    const fewer = writer.raw(request.bytes.subarray(82)).finish();
    expect(decoded(fewer)).toBe('2 commands, but 1 are signed');
    const none = writeStatement(new ByteWriter(), request.statement).raw(request.signature).u32(0);
    expect(decoded(none.finish())).toBe('found 0 commands, expected 1 to 256');
  });
});

describe('entries', () => {
  test('S1: a payload with an invalid layout is decoded as malformed, and the entry keeps its hash', () => {
    const entry = batchOf([requestOf([zeros(1)])]);
    const kinds = ['batch', 'term', 'configuration'] as const;
    for (const kind of kinds)
      expect(decodeEntryContent(kind, zeros(3), context)).toMatchObject({ kind: 'malformed' });
    const many = new ByteWriter().u32(limits.requestsPerBatchMax + 1).finish();
    expect(decodeEntryContent('batch', many, context)).toEqual({
      kind: 'malformed',
      reason: 'batch: found 4097 requests, expected 0 to 4096',
    });
    const request = requestOf([zeros(1)]);
    const wrong = new ByteWriter()
      .u32(1)
      .bytes(Uint8Array.of(...request.bytes, 0))
      .finish();
    expect(decodeEntryContent('batch', wrong, context)).toEqual({
      kind: 'malformed',
      reason: 'batch: request: 1 unexpected trailing bytes',
    });
    expect(entry.content.kind).toBe('batch');
  });

  test('an entry is refused if its payload does not match its header', () => {
    const entry = batchOf([requestOf([zeros(1)])]);
    const bytes = encodePeerMessage(appendEntries([entry]));
    const changed = Uint8Array.from(bytes);
    changed.set([7], bytes.length - 2); // The last byte of the payload.
    expect(peer(changed)).toBe('entry 7: the payload does not match the digest in its header');
  });

  test('a payload above its limit is refused before it is read', () => {
    const writer = new ByteWriter().raw(encodePeerMessage(appendEntries([])).subarray(0, -5));
    headerCodec.write(writer.u32(1), header);
    writer.u32(limits.batchBytesMax + 1);
    expect(peer(writer.finish())).toBe('a field has 2097153 bytes, but the limit is 2097152');
  });
});

describe('M1: the signature covers only the digest of', () => {
  const notSigned = (name: string): string => `the ${name} not match the signed digest`;

  test('the body of a message', async () => {
    await fc.assert(
      fc.property(peerMessages.proof, peerMessages.proof, (one, other) => {
        if (one.kind !== 'proof' || other.kind !== 'proof') throw new Error('proofs');
        fc.pre(one.signed.statement.bodyDigest !== other.signed.statement.bodyDigest);
        const frame = encodePeerMessage({ ...one, body: other.body });
        expect(peer(frame)).toBe(notSigned('body does'));
      }),
      { numRuns: 20 },
    );
  });

  test('the query of a client', () => {
    const read = sampleOf(clientMessages.read);
    if (read.kind !== 'read') throw new Error('a read');
    const frame = encodeClientMessage({ ...read, query: Uint8Array.of(...read.query, 1) });
    expect(reasonOf(decodeClientMessage(frame, context))).toBe(notSigned('query does'));
  });

  test('the answer of a node: results in their order, a result, a refusal', () => {
    const changed = (message: NodeToClientMessage): NodeToClientMessage => {
      switch (message.kind) {
        case 'client-reply':
        case 'shared-reply':
          return { ...message, results: [...message.results, zeros(1)].slice(-256) };
        case 'read-reply':
          return { ...message, result: Uint8Array.of(...message.result, 1) };
        case 'refusal':
          return { ...message, body: { ...message.body, detail: `${message.body.detail}!` } };
        case 'succession':
          throw new Error('proves itself');
      }
    };
    const { succession: _, ...answers } = nodeToClientMessages;
    const reasons = Object.values(answers).map((messages) => {
      const frame = encodeNodeToClientMessage(changed(sampleOf(messages)), context.digest);
      return reasonOf(decodeNodeToClientMessage(frame, context));
    });
    expect(reasons.sort()).toEqual([
      ...['body does', 'result does'].map(notSigned),
      'the results do not match the signed Merkle root',
      notSigned('results do'),
    ]);
  });
});
