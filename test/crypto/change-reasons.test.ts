/** G3, G9: tests the reasons that an entry may give for a change without administrators. Each case changes one thing. */
import { expect, test } from 'vitest';
import { itemAt, makeTestCluster } from '../../scripts/lib/fixtures/crypto.ts';
import type { EpochChangeReason } from '../../src/consensus/model/change.ts';
import { ZERO_HASH, type Epoch } from '../../src/consensus/model/ids.ts';
import { applyVoterReplacement } from '../../src/consensus/model/voter-replacement.ts';
import { checkConfigurationEntry } from '../../src/crypto/change.ts';
import { checkEvidence } from '../../src/crypto/evidence.ts';
import { SignatureChecker } from '../../src/crypto/signatures.ts';
import { makeEvidence } from '../support/valid-evidence.ts';

const cluster = makeTestCluster(5, {
  epoch: 1,
  learners: 1,
  administrators: 1,
  adapt: (configuration) => ({ ...configuration, deadAfterMs: 60_000 }),
});
const { epoch, nodes, genesis: epochStart, context } = cluster;
const { header } = cluster.genesis;
const { index: committed, timestamp: timeMs } = header;
const standby = itemAt(nodes, 4);
const ready = cluster
  .signer(standby)
  .sign({ kind: 'ready', epoch, committed, linked: true, timeMs });
const silent = nodes
  .slice(0, 3)
  .map((id) => cluster.signer(id).sign({ kind: 'silent', epoch, node: itemAt(nodes, 3), timeMs }));
const dead = { type: 'dead', ready, silent } as const;
const next = applyVoterReplacement(cluster.configuration, dead, itemAt(nodes, 0));
const signature = new Uint8Array(64);

function check(reason: EpochChangeReason, configuration = next): unknown {
  const content = { kind: 'configuration', configuration, reason } as const;
  return checkConfigurationEntry(header, content, cluster.verifier.signatures);
}

const refusal = (text: string): object => ({ reason: expect.stringContaining(text) as string });

test('G9: a standby replaces a voter that a quorum reports as silent, and nothing else changes', () => {
  expect(check(dead)).toBeNull();
  expect(check(dead, { ...next, clients: [] })).toMatchObject(refusal('does not match'));
  expect(check(dead, { ...next, first: null })).toMatchObject(refusal('does not match'));
});

test.for<readonly [string, EpochChangeReason]>([
  ['no quorum', { ...dead, silent: silent.slice(1) }],
  [
    'bad silent signature',
    { ...dead, silent: silent.with(2, { ...itemAt(silent, 2), signature }) },
  ],
  ['bad ready signature', { ...dead, ready: { ...ready, signature } }],
  ['a genesis entry', { type: 'genesis' }],
  ['a restore entry', { type: 'restored', from: cluster.clusterId }],
])('G3, G9: a change is refused for %s', ([text, reason]) => {
  expect(check(reason)).toMatchObject(refusal(text));
});

test('G3: plain Raft, which checks no signature, accepts no change', () => {
  const signatures = new SignatureChecker({ epochStart, ...context }, { ed25519: null });
  const { id } = itemAt(cluster.clients, -1);
  expect(signatures.administrator(id, ZERO_HASH, signature)).toMatchObject(refusal('plain Raft'));
});

test('V1: statements of an earlier epoch convict only a voter of that epoch', () => {
  const past = { ...cluster.configuration, epoch: 0 as Epoch };
  const signatures = new SignatureChecker(
    { epochStart, ...context, pastConfiguration: () => past },
    cluster,
  );
  const verdicts = [itemAt(nodes, 3), standby].map((id) =>
    checkEvidence(makeEvidence(id, cluster.signer(id)), signatures),
  );
  expect(verdicts).toMatchObject([null, refusal('was not a voter in epoch 0')]);
});
