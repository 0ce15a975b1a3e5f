/** Refusals that other checks usually hide. Each case differs from an accepted one in one thing. */
import { expect, test } from 'vitest';
import {
  batchOf,
  bundleOf,
  chainOf,
  entryOn,
  itemAt,
  makeTestCluster,
  nodeName,
  requestOf,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';
import { forgeNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type ClientId,
  type ClusterId,
  type Epoch,
  type LogIndex,
} from '../../src/consensus/model/ids.ts';
import type { PeerMessageBody, ReadReply } from '../../src/consensus/model/message.ts';
import { isChainOfEpoch } from '../../src/crypto/certificates.ts';
import { countAcceptableEntries, entryProblem } from '../../src/crypto/entries.ts';
import { verifyEpochs } from '../../src/crypto/epochs.ts';
import { decryptValue, encryptValue } from '../../src/crypto/value-encryption.ts';
import { immediateEpochProof, signedChange } from '../support/changes.ts';
import { makeEvidence } from '../support/valid-evidence.ts';

const first = makeTestCluster(4, { administrators: 1 });
const later = makeTestCluster(4, { epoch: 2, genesis: { index: 10, term: 3 } });
const opening = itemAt(chainOf(later, 0), 0);
const batch = batchOf(requestOf(later));
const node = nodeName(0);
const [NEXT_KEY, OTHER_KEY] = [testSecretKey(70), testSecretKey(71)];
const publicKeyOf = (secretKey: Uint8Array) => first.ed25519.publicKey(secretKey);

test('B3: a chain of an epoch has no entry of another epoch, and none at or below its start', () => {
  const verdicts = [{}, { epoch: 1 }, { epoch: 3 }, { index: 10 }].map((fields) =>
    isChainOfEpoch([entryOn(opening, batch, fields).header], later.keyring),
  );
  expect(verdicts).toEqual([true, false, false, false]);
});

test('E4, M5: votes of another epoch are late, but a mix of epochs is invalid', () => {
  const { votes } = bundleOf(later, 4);
  const old = votes.map(({ signer, statement }) =>
    later.signer(signer).sign({ ...statement, epoch: 1 as Epoch }),
  );
  // Another epoch may have had a smaller quorum.
  const verdicts = [votes, old.slice(1), votes.with(2, itemAt(old, 2))].map(
    (each) => later.verifier.bundle({ votes: each }).type,
  );
  expect(verdicts).toEqual(['verified', 'other-epoch', 'invalid']);
});

test.for<readonly [string, Entry]>([
  ['from an earlier epoch', entryOn(opening, batch, { epoch: 1 })],
  ['another epoch', entryOn(opening, batch, { index: 10 })],
  ['an earlier timestamp', entryOn(opening, batch, { timestamp: 0 })],
  ['an empty batch', entryOn(opening, batchOf())],
  [
    'votes of another term',
    entryOn(opening, { kind: 'term', bundle: bundleOf(first, 5) }, { term: 5 }),
  ],
  ['invalid signature', entryOn(opening, batchOf(requestOf(later, { secretKey: OTHER_KEY })))],
])('B4, B5: restore and audit refuse an entry: %s', ([reason, entry]) => {
  const { signatures } = later.verifier;
  const count = (last: Entry): number =>
    countAcceptableEntries([opening, last], later.genesis.header, 0 as LogIndex, signatures);
  expect([count(entryOn(opening, batch)), count(entry)]).toEqual([2, 1]);
  expect(entryProblem(opening.header, entry, signatures)).toContain(reason);
});

test('G5: a list of epochs holds only if each proof does, and only for its cluster', () => {
  const genesis = { clusterId: first.clusterId, entry: first.genesis };
  const deps = { ...first.context, ed25519: first.ed25519 };
  const proof = immediateEpochProof(first);
  const verified = verifyEpochs(genesis, [proof], deps);
  if (!verified.ok) throw new Error(verified.reason);
  expect(verifyEpochs(genesis, [proof, forgeNextEpoch(proof)], deps).ok).toBe(false);
  const clusterId = 'c2'.repeat(32) as ClusterId;
  expect(verifyEpochs({ ...genesis, clusterId }, verified.value, deps).ok).toBe(false);
});

test('G3, G5: the signature of a member does not vouch for the change or the epoch that it relays', () => {
  const typeOf = (body: PeerMessageBody): string =>
    first.verifier.peerMessage(first.signer(node).signBody(body)).type;
  const change = signedChange(first);
  const stranger = { ...itemAt(change.signatures, 0), client: 'ad'.repeat(32) as ClientId };
  const changes = [
    change,
    signedChange(first, undefined, ['alice']),
    { ...change, signatures: [stranger] },
  ];
  expect(changes.map((body) => typeOf({ kind: 'forward-change', body }))).toEqual([
    'verified',
    'invalid',
    'invalid',
  ]);
  const proof = immediateEpochProof(first);
  const certificate = { ...proof.certificate, responses: proof.certificate.responses.slice(1) };
  expect(typeOf({ kind: 'succession', body: proof })).toBe('verified');
  expect(typeOf({ kind: 'succession', body: { ...proof, certificate } })).toBe('invalid');
});

test('V1: evidence of an earlier epoch needs the signatures of the culprit', () => {
  const verifier = first.makeVerifier(immediateEpochProof(first).entry);
  const verdicts = [undefined, OTHER_KEY].map(
    (key) => verifier.evidence(makeEvidence(node, first.signer(node, key))).type,
  );
  expect(verdicts).toEqual(['verified', 'invalid']);
});

function readReply(secretKey: Uint8Array): ReadReply {
  const signed = first.signer(node, secretKey).sign({
    kind: 'read-reply',
    epoch: first.epoch,
    nonce: '00'.repeat(16),
    queryDigest: ZERO_HASH,
    applied: 1 as LogIndex,
    prepared: 1 as LogIndex,
    resultDigest: ZERO_HASH,
  });
  return { kind: 'read-reply', signed, result: new Uint8Array() };
}

test('C12, L1: during a rotation, a node may use its next key, and no other', () => {
  const { verifier, epochs } = makeTestCluster(4, {
    adapt: ({ members, ...rest }) => ({
      ...rest,
      members: members.with(0, { ...itemAt(members, 0), nextKey: publicKeyOf(NEXT_KEY) }),
    }),
  });
  const keys = [NEXT_KEY, OTHER_KEY];
  expect(keys.map((key) => verifier.singleNodeReply(readReply(key)).type)).toEqual([
    'verified',
    'invalid',
  ]);
  expect(keys.map((key) => epochs.isLatestKey(node, publicKeyOf(key)))).toEqual([true, false]);
});

test("M1: a single node's answer needs a statement of its own kind", () => {
  const reply = readReply(testSecretKey(0));
  expect(first.verifier.singleNodeReply(reply).type).toBe('verified');
  expect(first.verifier.singleNodeReply({ ...reply, kind: 'refusal' } as never).type).toBe(
    'invalid',
  );
});

test("L7: only the signer's own TLS channel replaces its signature", () => {
  const verdicts = first.configuration.members
    .slice(0, 2)
    .map(({ publicKey }) => first.verifier.reply(readReply(OTHER_KEY), publicKey).type);
  expect(verdicts).toEqual(['verified', 'invalid']);
});

test('a value is decrypted only under its own name', () => {
  const parameters = { secret: OTHER_KEY, nonce: new Uint8Array(24), name: Uint8Array.of(1) };
  const box = encryptValue(Uint8Array.of(7), parameters);
  expect(decryptValue(box, parameters)).toEqual(Uint8Array.of(7));
  expect(decryptValue(box, { ...parameters, name: Uint8Array.of(2) })).toBeNull();
});
