/** M1, M6: tests what a signature covers, and when it is checked. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import type { CommitCertificate } from '../../src/consensus/model/certificate.ts';
import { positionOf } from '../../src/consensus/model/entry.ts';
import type {
  ClusterId,
  Hash,
  LogIndex,
  NodeId,
  PublicKey,
  Term,
} from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import type { ConflictingStatement } from '../../src/consensus/model/equivocation.ts';
import type { NodeStatement, Signed } from '../../src/consensus/model/statement.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { portableEd25519, type Ed25519 } from '../../src/crypto/ed25519.ts';
import { signingBytes } from '../../src/consensus/model/signing.ts';
import { bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import { smallOrderSigner } from '../../scripts/attack/attacker/small-order-signer.ts';
import { SignatureCache } from '../../src/crypto/signatures.ts';
import { MessageVerifier } from '../../src/crypto/verify.ts';
import {
  bundleOf,
  entryOn,
  appendStatement,
  certificateOf,
  chainOf,
  fakeEd25519,
  makeTestCluster,
  responseOf,
  suspicionOf,
  testSecretKey,
  itemAt,
} from '../../scripts/lib/fixtures/crypto.ts';

/** An Ed25519 library that counts its checks. */
function counting(): { readonly ed25519: Ed25519; count: number } {
  const counter = { count: 0, ed25519: fakeEd25519 };
  counter.ed25519 = {
    ...fakeEd25519,
    verify(...args) {
      counter.count++;
      return fakeEd25519.verify(...args);
    },
  };
  return counter;
}

describe('L3: a signature with a point of small order added to R', () => {
  const cluster = makeTestCluster(4, { ed25519: bestNativeEd25519() });
  const pen = smallOrderSigner(testSecretKey(0));
  /** The statement of n00 with such a signature. */
  const oddly = <S extends NodeStatement>({ signer, statement }: Signed<S>): Signed<S> => {
    const signature = pen(signingBytes(cluster.clusterId, signer, statement));
    return { signer, statement, signature };
  };
  const chain = chainOf(cluster, 1);
  const certificate = certificateOf(cluster, 'prepare', chain.slice(1));
  const odd = oddly(itemAt(certificate.responses, 0));
  const quoting = { ...certificate, responses: certificate.responses.with(0, odd) };

  it('counts if others quote it, but not from its signer', () => {
    const verifier = cluster.makeVerifier();
    const message = { kind: 'append-entries-response', signed: odd } as const;
    expect(verifier.peerMessage(message).type).toBe('invalid');
    expect(verifier.certificate(quoting).type).toBe('verified');
    expect(verifier.peerMessage(message).type).toBe('invalid');
    const { votes } = bundleOf(cluster, 1);
    const bundle = { votes: votes.with(0, oddly(itemAt(votes, 0))) };
    expect(verifier.bundle(bundle).type).toBe('verified');
    const { index } = positionOf(itemAt(chain, 1));
    const other = { index, hash: 'ab'.repeat(32) as Hash };
    const [first, second] = [odd, oddly(responseOf(cluster, odd.signer, 1, other))].map(
      (signed) => ({ signed, headers: [] }),
    ) as unknown as [ConflictingStatement, ConflictingStatement];
    const about = { culprit: odd.signer, epoch: cluster.epoch, index };
    expect(verifier.evidence({ ...about, first, second }).type).toBe('verified');
  });

  it('is not tried in a certificate that has more than f of them, or of invalid ones', () => {
    const verifier = cluster.makeVerifier();
    const responses = quoting.responses.map((each) => ({ ...each, signature: odd.signature }));
    expect(verifier.certificate({ ...quoting, responses }).type).toBe('invalid');
    expect(verifier.checked).toBe(2);
  });

  it('is refused in the Checkpoints of a new entry, but not once a quorum has accepted the entry', () => {
    const parent = itemAt(chain, 1);
    const fields = { ...positionOf(parent), snapshot: parent.hash, keepsFrom: parent.header.index };
    const all = cluster.quorum.map((id) =>
      cluster.signer(id).sign({ kind: 'checkpoint', epoch: cluster.epoch, ...fields }),
    );
    const checkpoints = all.with(0, oddly(itemAt(all, 0)));
    const entries = [entryOn(parent, { kind: 'checkpoint', checkpoints })];
    const verifier = cluster.makeVerifier();
    const signed = appendStatement(cluster, odd.signer, entries);
    const append = { kind: 'append-entries', signed, entries, commit: null } as const;
    expect(verifier.peerMessage(append).type).toBe('accused');
    const answer = (commit: CommitCertificate | null): PeerMessage =>
      cluster
        .signer(itemAt(cluster.nodes, 1))
        .signBody({ kind: 'entries', body: { entries, headers: [], leader: null, commit } });
    // The peer may know a proof that this node lacks, so its link stays open.
    expect(verifier.peerMessage(answer(null)).type).toBe('unknown');
    expect(verifier.checked).toBeLessThan(40);
    expect(verifier.peerMessage(answer(null), entries.map(positionOf)).type).toBe('verified');
    const committed = answer(certificateOf(cluster, 'commit', entries));
    expect(cluster.makeVerifier().peerMessage(committed).type).toBe('verified');
  });

  it('is expensive, and checked once', () => {
    const verifier = cluster.makeVerifier();
    verifier.certificate(quoting);
    const { checked } = verifier;
    expect(checked).toBeGreaterThan(40);
    expect(verifier.certificate(quoting).type).toBe('verified');
    expect(verifier.checked).toBe(checked);
  });
});

describe('M6: verified (statement, signature) pairs', () => {
  it('are cached, so a certificate of them needs no further checks', () => {
    const counter = counting();
    const cluster = makeTestCluster(4, counter);
    const chain = chainOf(cluster, 1).slice(1);
    const certificate = certificateOf(cluster, 'prepare', chain);
    for (const signed of certificate.responses)
      cluster.verifier.peerMessage({ kind: 'append-entries-response', signed });
    expect(counter.count).toBe(3);
    expect(cluster.verifier.certificate(certificate).type).toBe('verified');
    expect(cluster.verifier.certificate(certificate).type).toBe('verified');
    expect(counter.count).toBe(3);
  });

  it('are pairs, so another signature for the same statement is verified again', () => {
    const counter = counting();
    const cluster = makeTestCluster(4, counter);
    const signed = responseOf(cluster, itemAt(cluster.nodes, 0), 1, positionOf(cluster.genesis));
    const message = { kind: 'append-entries-response', signed } as const;
    expect(cluster.verifier.peerMessage(message).type).toBe('verified');
    const other = { ...message, signed: { ...signed, signature: new Uint8Array(64) } };
    expect(cluster.verifier.peerMessage(other).type).toBe('invalid');
    expect(cluster.verifier.peerMessage(other).type).toBe('invalid');
    expect(counter.count).toBe(3);
  });

  it('stay within their limit, and recently used ones are kept longest', () => {
    const cache = new SignatureCache(10);
    const [signature, key] = [new Uint8Array(64), new Uint8Array(32)];
    cache.add('used', signature, key);
    for (let i = 0; i < 1_000; i++) {
      cache.add(`key ${i}`, signature, key);
      expect(cache.has('used', signature, key)).toBe(true);
    }
    expect(cache.has('key 999', signature, key)).toBe(true);
    const kept = Array.from({ length: 1_000 }, (_, i) =>
      cache.has(`key ${i}`, signature, key),
    ).filter(Boolean);
    expect(kept.length).toBeLessThan(10);
  });
});

describe('M1: a signature', () => {
  const cluster = makeTestCluster(4, { ed25519: portableEd25519 });
  const signed = responseOf(cluster, itemAt(cluster.nodes, 0), 1, positionOf(cluster.genesis));

  it('is valid in one cluster only', () => {
    const message: PeerMessage = { kind: 'append-entries-response', signed };
    const options = { epochStart: cluster.genesis, digest: portableDigest };
    const deps = { ed25519: portableEd25519 };
    const in_ = (clusterId: ClusterId): string =>
      new MessageVerifier({ ...options, clusterId }, deps).peerMessage(message).type;
    expect(in_(cluster.clusterId)).toBe('verified');
    expect(in_('c2'.repeat(32) as ClusterId)).toBe('invalid');
  });

  it('counts with any key of its node if the message belongs to no epoch, and otherwise with the key of the epoch', () => {
    const [node, stranger] = [itemAt(cluster.nodes, 0), 'n9' as NodeId];
    const later = testSecretKey(77);
    const linkKeys = (_: string, id: string): readonly PublicKey[] =>
      id === node || id === stranger ? [portableEd25519.publicKey(later)] : [];
    const body = { from: 1 as LogIndex, head: positionOf(cluster.genesis) };
    const options = {
      epochStart: cluster.genesis,
      digest: portableDigest,
      clusterId: cluster.clusterId,
    };
    const verifier = new MessageVerifier({ ...options, linkKeys }, { ed25519: portableEd25519 });
    const ask = (id: NodeId, secretKey: Uint8Array): PeerMessage =>
      cluster.signer(id, secretKey).signBody({ kind: 'fetch-entries', body });
    for (const id of [node, stranger]) {
      expect(verifier.peerMessage(ask(id, later)).type).toBe('verified');
      expect(cluster.verifier.peerMessage(ask(id, later)).type).not.toBe('verified');
      expect(verifier.peerMessage(ask(id, testSecretKey(78))).type).not.toBe('verified');
    }
    const { statement } = signed;
    const vote = cluster.signer(node, later).sign(statement);
    expect(verifier.peerMessage({ kind: statement.kind, signed: vote }).type).toBe('invalid');
  });

  it('is valid for one kind of statement: a vote is no refusal', () => {
    const { votes } = bundleOf(cluster, 1);
    const vote = itemAt(votes, 0);
    const as = cluster.signer(vote.signer).sign({ ...vote.statement, kind: 'vote-refusal' });
    expect(as.signature).not.toEqual(vote.signature);
    expect(
      cluster.verifier.bundle({ votes: [{ ...vote, signature: as.signature }, ...votes.slice(1)] })
        .type,
    ).toBe('invalid');
  });

  it('is deterministic: a repeated message is the same bytes (M3)', () => {
    const again = cluster.signer(itemAt(cluster.nodes, 0)).sign(signed.statement);
    expect(again).toEqual(signed);
  });

  it('is valid with the real Ed25519 and with the fake one of the tests', () => {
    expect(cluster.verifier.bundle(bundleOf(cluster, 1)).type).toBe('verified');
    expect(cluster.verifier.suspicion(suspicionOf(cluster, 2), 2 as Term).type).toBe('verified');
  });
});

it('the fake Ed25519 of the tests detects every change', async () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 80 });
  const key = fc.uint8Array({ minLength: 32, maxLength: 32 });
  await fc.assert(
    fc.property(key, key, bytes, fc.nat(1_000), (secretKey, otherKey, message, at) => {
      const publicKey = fakeEd25519.publicKey(secretKey);
      const signature = fakeEd25519.sign(message, secretKey);
      expect(fakeEd25519.verify(signature, message, publicKey)).toBe(true);
      const changed = Uint8Array.from(message);
      const i = at % message.length;
      changed[i] = itemAt([...message], i) ^ 1;
      expect(fakeEd25519.verify(signature, changed, publicKey)).toBe(false);
      fc.pre(toHex(otherKey) !== toHex(secretKey));
      expect(fakeEd25519.verify(signature, message, fakeEd25519.publicKey(otherKey))).toBe(false);
    }),
  );
});
