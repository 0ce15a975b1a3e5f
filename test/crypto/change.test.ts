/** G3, G4, G5, G7: tests what may end an epoch, and what proves the next one. Each case changes one thing. */
import { describe, expect, test } from 'vitest';
import {
  leaveJointConfiguration,
  type ConfigurationChange,
} from '../../src/consensus/model/change.ts';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { EntryContent, Entry } from '../../src/consensus/model/entry.ts';
import type { EvidenceBody } from '../../src/consensus/model/equivocation.ts';
import { applyVoterReplacement } from '../../src/consensus/model/voter-replacement.ts';
import type { Epoch, NodeId, PublicKey } from '../../src/consensus/model/ids.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { portableEd25519 } from '../../src/crypto/ed25519.ts';
import { configurationDigest } from '../../src/wire/change.ts';
import {
  signedChange,
  epochProofOf,
  nextConfiguration,
  signedReady,
  signedContent,
  immediateEpochProof,
} from '../support/changes.ts';
import {
  appendStatement,
  batchOf,
  certificateOf,
  entryOn,
  fakeEd25519,
  itemAt,
  makeTestCluster,
  nodeName,
  requestOf,
  termEntryOn,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';
import { makeEvidence } from '../support/valid-evidence.ts';

const cluster = makeTestCluster(4, {
  administrators: 3,
  adapt: (configuration) => ({ ...configuration, administrators: 2 }),
});
const [n00, n01, n02, n03] = cluster.nodes as [NodeId, NodeId, NodeId, NodeId];

type Verdict = { readonly type: string; readonly reason?: string };
const matching = (reason: RegExp): string => expect.stringMatching(reason) as string;

describe('G3: a change', () => {
  const next = nextConfiguration(cluster, { first: n02 });
  const withKey = (nextKey: PublicKey): Configuration => ({
    ...next,
    members: next.members.map((each) => (each.id === n01 ? { ...each, nextKey } : each)),
    target: next.voters,
  });
  const { signatures } = signedChange(cluster, nextConfiguration(cluster, { first: n03 }));
  // The identity point. Anybody could sign for this public key.
  const identity = new Uint8Array(32).fill(1, 0, 1);
  const goodKey = portableEd25519.publicKey(testSecretKey(77));
  const fewer = { ...next, voters: [n00, n01, n02], standbys: [n03] };

  test.each<readonly [string, ConfigurationChange, RegExp]>([
    [
      'is valid with the signatures of all administrators',
      signedChange(cluster, next),
      /^verified$/u,
    ],
    [
      'is valid with as many signatures as the configuration demands',
      signedChange(cluster, next, ['carol', 'emil']),
      /^verified$/u,
    ],
    [
      'is invalid with fewer signatures',
      signedChange(cluster, next, ['carol']),
      /2 administrators must sign, but only 1/u,
    ],
    // With this change, one administrator could take over the cluster.
    [
      'needs the number of signatures in the present configuration, not in the next one',
      signedChange(cluster, { ...next, administrators: 1 }, ['carol']),
      /2 administrators/u,
    ],
    [
      'is invalid with the signature of another client',
      signedChange(cluster, next, ['alice', 'carol', 'dora']),
      /alice is not an admin/u,
    ],
    [
      'is invalid with signatures for another configuration',
      { ...signedChange(cluster, next), signatures },
      /bad change signature/u,
    ],
    [
      'must be for the next epoch, not a later one',
      signedChange(cluster, { ...next, epoch: 2 as Epoch }),
      /^other-epoch$/u,
    ],
    [
      'must be for the next epoch, not the present one',
      signedChange(cluster, { ...next, epoch: 0 as Epoch }),
      /^other-epoch$/u,
    ],
    [
      'must follow from the present configuration',
      signedChange(cluster, fewer),
      /name new voters as its target/u,
    ],
    ['G4: may bring valid keys', signedChange(cluster, withKey(goodKey)), /^verified$/u],
    [
      'G4: may bring no keys of small order',
      signedChange(cluster, withKey(identity)),
      /key of node n01/u,
    ],
  ])('%s', (_, change, reason) => {
    const verdict = cluster.makeVerifier().change(change);
    expect('reason' in verdict ? verdict.reason : verdict.type).toMatch(reason);
  });
});

type Successor = Extract<EntryContent, { kind: 'configuration' }>;

function judged(by: typeof cluster, parent: Entry, content: Successor, timestamp = 1_001): Verdict {
  const entry = entryOn(parent, content, { timestamp });
  const signed = appendStatement(by, n00, [entry]);
  return by
    .makeVerifier()
    .peerMessage({ kind: 'append-entries', signed, entries: [entry], commit: null });
}

describe('G3: the entry that ends an epoch', () => {
  const parent = termEntryOn(cluster, cluster.genesis, 1);

  test('has a valid change, or its leader is to blame', () => {
    expect(judged(cluster, parent, signedContent(signedChange(cluster))).type).toBe('verified');
    const alone = signedChange(cluster, nextConfiguration(cluster), ['carol']);
    expect(judged(cluster, parent, signedContent(alone))).toMatchObject({
      type: 'accused',
      culprit: n00,
      reason: matching(/2 administrators/u),
    });
  });

  test('G3, execution 4: an abandoned change is invalid in the next epoch, under any number', () => {
    const { clients, administrators } = cluster.configuration;
    const late = makeTestCluster(4, {
      epoch: 1,
      adapt: (configuration) => ({ ...configuration, clients, administrators }),
    });
    const base = termEntryOn(late, late.genesis, late.firstTerm);
    const kept = signedChange(cluster);
    expect(judged(late, base, signedContent(kept))).toMatchObject({
      type: 'accused',
      reason: matching(/epoch 1 cannot follow epoch 1/u),
    });
    const configuration = { ...kept.configuration, epoch: 2 as Epoch };
    const digest = configurationDigest(configuration, portableDigest);
    expect(judged(late, base, signedContent({ ...kept, configuration, digest }))).toMatchObject({
      type: 'accused',
      reason: matching(/bad change signature/u),
    });
  });

  test('begins the next epoch only', () => {
    const later = signedChange(cluster, { ...nextConfiguration(cluster), epoch: 2 as Epoch });
    expect(judged(cluster, parent, signedContent(later))).toMatchObject({
      type: 'accused',
      reason: matching(/epoch 2 cannot follow epoch 0/u),
    });
  });
});

describe('G7: the transition to the next voters', () => {
  const n04 = nodeName(4);
  const nextSecret = testSecretKey(501);
  // n00 leaves, n01 gets a new key, n04 joins.
  const joint = makeTestCluster(5, {
    adapt: (all) => ({
      ...all,
      voters: all.voters.slice(0, 4),
      target: [n01, n02, n03, n04],
      members: all.members.map((each) =>
        each.id === n01 ? { ...each, nextKey: fakeEd25519.publicKey(nextSecret) } : each,
      ),
    }),
  });
  const parent = termEntryOn(joint, joint.genesis, 1);
  const step = leaveJointConfiguration(joint.configuration, n00);
  const all = [
    signedReady(joint, n01, {}, nextSecret),
    signedReady(joint, n02),
    signedReady(joint, n04),
  ];
  const judge = (ready = all, configuration = step): Verdict =>
    judged(joint, parent, {
      kind: 'configuration',
      configuration,
      reason: { type: 'ready', ready },
    });
  const accused = (reason: RegExp): object =>
    expect.objectContaining({ type: 'accused', reason: matching(reason) }) as object;

  test('is accepted when they are ready, each with the key that it will vote with', () => {
    expect(judge().type).toBe('verified');
    expect(judge([signedReady(joint, n01), ...all.slice(1)])).toEqual(
      accused(/bad ready signature/u),
    );
    expect(judge(all.slice(0, 2))).toEqual(accused(/n04 is not ready/u));
  });

  test('leads exactly to the announced target', () => {
    expect(judge(all, { ...step, clients: [] })).toEqual(accused(/pending change of voters/u));
    expect(judge(all, { ...step, first: null })).toEqual(accused(/pending change of voters/u));
    const plain = leaveJointConfiguration(cluster.configuration, n00);
    const ready = cluster.nodes.map((id) => signedReady(cluster, id));
    const content = { kind: 'configuration', configuration: plain } as const;
    const base = termEntryOn(cluster, cluster.genesis, 1);
    expect(judged(cluster, base, { ...content, reason: { type: 'ready', ready } })).toEqual(
      accused(/no change of voters is pending/u),
    );
  });

  test('statements from another time do not count for it', () => {
    const content = { kind: 'configuration', configuration: step } as const;
    const reason = { type: 'ready', ready: all } as const;
    expect(judged(joint, parent, { ...content, reason }, 11_001)).toEqual(accused(/not ready/u));
  });
});

describe('G10: the replacement of a convicted voter', () => {
  const strict = makeTestCluster(5, {
    learners: 1,
    adapt: (all) => ({ ...all, replacesConvicted: true }),
  });
  const parent = termEntryOn(strict, strict.genesis, 1);
  const ready = signedReady(strict, nodeName(4));
  const evidence = makeEvidence(n03, strict.signer(n03), { epoch: 0, term: 5 });
  const judge = (given: EvidenceBody, by = strict): Verdict => {
    const reason = { type: 'convicted', evidence: given, ready } as const;
    const configuration = applyVoterReplacement(by.configuration, reason, n00);
    return judged(by, parent, { kind: 'configuration', configuration, reason });
  };

  test('needs evidence that every node can check', () => {
    expect(judge(evidence).type).toBe('verified');
    const one = { ...evidence, second: evidence.first };
    expect(judge(one)).toMatchObject({ type: 'accused', reason: matching(/do not contradict/u) });
    const forged = makeEvidence(n03, strict.signer(n00));
    expect(judge(forged)).toMatchObject({
      type: 'accused',
      reason: matching(/not signed by the accused/u),
    });
  });

  test('V1, execution 18: evidence against a former key costs nobody its vote', () => {
    const rotated = makeTestCluster(5, {
      learners: 1,
      adapt: (all) => ({
        ...all,
        replacesConvicted: true,
        members: all.members.map((each) =>
          each.id === n03
            ? { ...each, publicKey: fakeEd25519.publicKey(testSecretKey(501)) }
            : each,
        ),
      }),
    });
    const reason = matching(/bad append-entries signature/u);
    expect(judge(evidence, rotated)).toMatchObject({ type: 'accused', reason });
  });

  test('counts evidence of an earlier epoch in which the voter had the same key', () => {
    const { clients } = strict.configuration;
    const late = makeTestCluster(5, {
      learners: 1,
      epoch: 3,
      adapt: (all) => ({ ...all, clients, replacesConvicted: true }),
    });
    const base = termEntryOn(late, late.genesis, late.firstTerm);
    const reason = { type: 'convicted', evidence, ready: signedReady(late, nodeName(4)) } as const;
    const configuration = applyVoterReplacement(late.configuration, reason, n00);
    const content = { kind: 'configuration', configuration, reason } as const;
    expect(judged(late, base, content).type).toBe('verified');
  });
});

describe('G5: the proof of an epoch', () => {
  const opening = termEntryOn(cluster, cluster.genesis, 1);
  const end = entryOn(opening, signedContent(signedChange(cluster)));
  const { header, hash } = end;
  const base = {
    rank: { epoch: header.epoch, term: header.term, index: header.index },
    position: { index: header.index, hash },
    certificate: null,
  };
  const above = [2, 3, 4].reduce<readonly Entry[]>(
    (chain, term) => [...chain, termEntryOn(cluster, itemAt([end, ...chain], -1), term, base)],
    [],
  );
  const proof = epochProofOf(cluster, end, above);
  const plain = epochProofOf(cluster, end);
  // G2: only `term` entries may lie between.
  const over = (between: Entry): EpochProof =>
    epochProofOf(cluster, end, [between, termEntryOn(cluster, between, 2)]);
  const second = entryOn(end, signedContent(signedChange(cluster)));
  const few = certificateOf(cluster, 'commit', [end], [0, 0]);
  const strangers = makeTestCluster(4, {
    ed25519: { ...fakeEd25519, sign: () => new Uint8Array(64) },
  });
  const late = makeTestCluster(4, { epoch: 1, administrators: 1 });
  const skipping = signedChange(cluster, { ...nextConfiguration(cluster), epoch: 2 as Epoch });

  test.each<readonly [string, EpochProof, RegExp]>([
    ['is valid with a certificate for its entry', plain, /^verified$/u],
    [
      'is valid with a certificate for the first entry of a later term',
      epochProofOf(cluster, end, above.slice(0, 1)),
      /^verified$/u,
    ],
    ['is valid with several later terms', proof, /^verified$/u],
    [
      'has no gap at its beginning',
      { ...proof, headers: proof.headers.slice(1) },
      /is for a different entry/u,
    ],
    [
      'has no gap at its end',
      { ...proof, headers: proof.headers.slice(0, -1) },
      /is for a different entry/u,
    ],
    [
      'is invalid with a certificate for another entry',
      { ...plain, certificate: epochProofOf(cluster, opening).certificate },
      /is for a different entry/u,
    ],
    ['G2: has no second end of the epoch', over(second), /without opening a term/u],
    [
      'G2: has no batch above the end',
      over(entryOn(end, batchOf(requestOf(cluster)))),
      /without opening a term/u,
    ],
    ['needs a quorum of voters', { ...plain, certificate: few }, /no quorum/u],
    [
      'needs valid signatures',
      epochProofOf({ ...cluster, signer: strangers.signer }, end),
      /bad append-entries-response signature/u,
    ],
    ['is not checked if it belongs to another epoch', immediateEpochProof(late), /^other-epoch$/u],
    ['needs an entry that begins an epoch', epochProofOf(cluster, opening), /does not begin/u],
    ['must not skip an epoch', immediateEpochProof(cluster, skipping, opening), /does not begin/u],
  ])('%s', (_, said, reason) => {
    const verdict = cluster.makeVerifier().epoch(said);
    expect('reason' in verdict ? verdict.reason : verdict.type).toMatch(reason);
  });
});
