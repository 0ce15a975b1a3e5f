/** Tests evidence files: they have one form, each field is checked against the bytes, and sizes are limited. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { evidenceId, evidenceIdFieldsOf } from '../../src/consensus/model/evidence.ts';
import type { ClusterId, NodeId } from '../../src/consensus/model/ids.ts';
import type { EvidenceBody } from '../../src/consensus/model/equivocation.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { portableEd25519 } from '../../src/crypto/ed25519.ts';
import { decodeEvidence, encodeEvidence } from '../../src/wire/evidence.ts';
import { formatEvidenceLine, parseEvidenceLine } from '../../src/wire/evidence-file.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { makeEvidence, signerOf, type EvidencePlan } from '../support/valid-evidence.ts';

const CLUSTER = 'c1'.repeat(32) as ClusterId;
const CULPRIT = 'node3' as NodeId;
const GOLDEN = new URL('../fixtures/evidence.jsonl', import.meta.url);

const signer = signerOf(
  { self: CULPRIT, secretKey: testSecretKey(3), clusterId: CLUSTER },
  portableEd25519,
);
const make = (plan?: EvidencePlan): EvidenceBody => makeEvidence(CULPRIT, signer, plan);
const lineOf = (body: EvidenceBody): string => formatEvidenceLine(CLUSTER, body, portableDigest);
const idOf = (body: EvidenceBody): string =>
  evidenceId(CLUSTER, evidenceIdFieldsOf(body), portableDigest);

const PLANS: readonly EvidencePlan[] = [
  {},
  { above: 0, index: 413, term: 8 },
  { kind: 'append-entries-response' },
];

function reasonOf(text: string): string {
  const parsed = parseEvidenceLine(text, portableDigest);
  return parsed.ok ? 'taken' : parsed.reason;
}

test('the bytes of a file never change between releases', () => {
  const text = PLANS.map((plan) => `${lineOf(make(plan))}\n`).join('');
  expect(text).toBe(readFileSync(GOLDEN, 'utf8'));
});

test.each(PLANS)('a line is parsed to the written evidence: %o', (plan) => {
  const body = make(plan);
  const parsed = parseEvidenceLine(lineOf(body), portableDigest);
  expect(parsed).toEqual({ ok: true, value: { clusterId: CLUSTER, id: idOf(body), body } });
});

test('for an invalid line, the reason names the wrong field and the fault', () => {
  const line = lineOf(make());
  const fields = JSON.parse(line) as Record<string, unknown>;
  const changed = (change: Record<string, unknown>): string =>
    reasonOf(JSON.stringify({ ...fields, ...change }));
  expect(changed({})).toBe('taken');
  expect(changed({ tangaroa: 'genesis' })).toBe(
    'evidence.tangaroa must be "evidence", not "genesis"',
  );
  expect(changed({ version: 2 })).toBe(
    'evidence has format 2, but this release supports only up to 1: a later release of Tangaroa wrote it',
  );
  expect(changed({ clusterId: 'C1' })).toBe(
    'evidence.clusterId must be 64 lowercase hexadecimal digits',
  );
  expect(changed({ culprit: 'node4' })).toBe(
    'evidence.culprit is "node4", but evidence.bytes has "node3"',
  );
  expect(changed({ term: '8' })).toBe('evidence.term is "8", but evidence.bytes has "7"');
  expect(parseEvidenceLine(line.replace('"7"', '"8"'), portableDigest)).toMatchObject({
    fault: 'not-proven',
  });
  expect(parseEvidenceLine('{}', portableDigest)).toMatchObject({ fault: 'unreadable' });
  expect(changed({ term: 7 })).toBe('evidence.term is 7, but evidence.bytes has "7"');
  expect(changed({ index: '1' })).toMatch(/^evidence.index /u);
  expect(changed({ kind: 'vote' })).toMatch(/^evidence.kind /u);
  expect(changed({ hashes: [] })).toMatch(
    /^evidence.hashes is a list, but evidence.bytes has \["/u,
  );
  expect(changed({ hashes: {} })).toMatch(/^evidence.hashes is an object, but/u);
  expect(changed({ hashes: null })).toMatch(/^evidence.hashes is nothing, but/u);
  expect(changed({ id: 'ab'.repeat(32) })).toMatch(/^evidence.id /u);
  expect(changed({ bytes: 'AAA' })).toBe('evidence.bytes is not base64');
  expect(changed({ bytes: 'AAAA' })).toMatch(/^evidence.bytes cannot be decoded: bad node id$/u);
  expect(changed({ more: 1 })).toMatch(/^evidence has an unknown field "more": /u);
  expect(changed({ bytes: undefined })).toBe('evidence.bytes must be a string, not undefined');
  expect(changed({ culprit: undefined })).toBe('evidence.culprit must be there, not undefined');
  expect(reasonOf('')).toBe('not JSON: it is empty');
  expect(reasonOf('evidence')).toMatch(/^not JSON: /u);
  for (const length of [1, 20, line.length - 1])
    expect(reasonOf(line.slice(0, length))).toBe('not JSON: it ends unexpectedly');
  expect(reasonOf('[1]')).toMatch(/^evidence.tangaroa must be /u);
  expect(reasonOf(JSON.stringify({ ...fields, id: 'x'.repeat(10_000) })).length).toBeLessThan(400);
});

test('white space and the order of fields do not matter; a field twice is refused', () => {
  const line = lineOf(make());
  const fields = JSON.parse(line) as Record<string, unknown>;
  const reversed = Object.fromEntries(Object.entries(fields).reverse());
  for (const text of [JSON.stringify(fields, null, 2), JSON.stringify(reversed), `${line}\r`])
    expect(parseEvidenceLine(text, portableDigest)).toEqual(
      parseEvidenceLine(line, portableDigest),
    );
  const twice = line.replace('"epoch"', '"epoch":"0","epoch"');
  expect(reasonOf(twice)).toBe('ambiguous: the field "epoch" appears twice');
});

test('a line may be as long as the longest evidence, and a longer one is not parsed', () => {
  const body = make({ above: limits.fetchHeadersMax - 1 });
  const both = { ...body, culprit: 'n'.repeat(32) as NodeId, second: body.first };
  const largest = {
    ...both,
    first: { ...both.first, signed: { ...both.first.signed, signer: both.culprit } },
    second: { ...both.second, signed: { ...both.second.signed, signer: both.culprit } },
  };
  const bytes = encodeEvidence(largest);
  expect(bytes.length).toBeLessThanOrEqual(limits.evidenceBytesMax);
  expect(bytes.length).toBeGreaterThan(limits.evidenceBytesMax - 2_048);
  expect(decodeEvidence(bytes)).toEqual({ ok: true, value: largest });
  expect(reasonOf(lineOf(largest))).toBe('taken');
  expect(decodeEvidence(new Uint8Array(limits.evidenceBytesMax + 1))).toMatchObject({
    reason: `longer than ${limits.evidenceBytesMax} bytes`,
  });
  expect(reasonOf(' '.repeat(limits.evidenceLineBytesMax + 1))).toMatch(/^longer than/u);
});
