/** G8: tests how a node that waits for its peers learns that it was removed. */
import { expect, test } from 'vitest';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerMessageBody } from '../../src/consensus/model/message.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { whyNodeRemoved } from '../../src/server/membership.ts';
import { RemovalDetector, type RemovalDetectorDeps } from '../../src/server/removal-detector.ts';
import { decodePeerMessage, encodePeerMessage } from '../../src/wire/peer.ts';
import {
  signedChange,
  epochProofOf,
  nextConfiguration,
  signedContent,
} from '../support/changes.ts';
import {
  batchOf,
  certificateOf,
  entryOn,
  itemAt,
  makeTestCluster,
  requestOf,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';
import { SteppedClock } from '../../scripts/lib/fixtures/handshakes.ts';
import { SimNodeKeys } from '../../scripts/sim/simulator/node/keys.ts';

const cluster = makeTestCluster(4, { administrators: 1 });
const { configuration, context, ed25519 } = cluster;
const self = itemAt(cluster.nodes, 3);
const peer = itemAt(cluster.nodes, 0);
const without: Partial<Configuration> = {
  voters: configuration.voters.slice(0, 3),
  members: configuration.members.slice(0, 3),
};

/** The proof of the epoch after the newest one. */
function proofAfter(
  { current, configuration: { epoch } }: EpochHistory,
  change: Partial<Configuration>,
) {
  const next = { ...nextConfiguration(cluster, change), epoch: (epoch + 1) as Epoch };
  const fields = { epoch, term: current.header.term + 1 };
  const entry = entryOn(current, signedContent(signedChange(cluster, next)), fields);
  return epochProofOf({ ...cluster, epoch }, entry);
}

/** Runs the detector with a peer that gives these answers to its queries. `null` is no answer. */
function watch(
  knownEpochs: EpochHistory,
  answer: (epoch: Epoch) => PeerMessageBody | null,
  settled: Epoch | null = null,
  isBehind = false,
) {
  const clock = new SteppedClock();
  const asked: Epoch[] = [];
  const answers: Uint8Array[] = [];
  const links = {
    peers: () => new Map([[peer, { connected: true, lastHeardMs: null }]]),
    sendToPeer: (_: NodeId, frame: Uint8Array) => {
      const question = decodePeerMessage(frame, context);
      if (!question.ok || question.value.kind !== 'ready') throw new Error('not a Ready');
      const { epoch } = question.value.signed.statement;
      asked.push(epoch);
      const body = answer(epoch);
      if (body !== null) answers.push(encodePeerMessage(cluster.signer(peer).signBody(body)));
      return true;
    },
    enter: (proof: Parameters<EpochHistory['add']>[0]) => knownEpochs.add(proof),
  } as unknown as RemovalDetectorDeps['links'];
  const keys = new SimNodeKeys(3, testSecretKey(3));
  const removal = new RemovalDetector({
    links,
    knownEpochs,
    snapshots: { settled },
    isBehind: () => isBehind,
    clock,
    context,
    ed25519,
    signer: cluster.signer(self),
    whyRemoved: (isSettled) =>
      whyNodeRemoved({ self, keys, epochs: knownEpochs, settled: isSettled }),
  });
  let reason: string | null = null;
  removal.start((told) => {
    reason = told;
    removal.stop();
  });
  for (let i = 0; i < 3; i++) {
    clock.pass(1_000);
    for (const frame of answers.splice(0)) removal.peerFrame(peer, frame);
  }
  removal.stop();
  return { asked, reason };
}

const REMOVED = `${self} was removed in epoch 1 by carol`;

function epochsWithout(): EpochHistory {
  const epochs = new EpochHistory(cluster.genesis);
  epochs.add(proofAfter(epochs, without));
  return epochs;
}

/** M5: the answer of a voter of epoch 1 once an entry is committed there. */
function proofOf(epochs: EpochHistory, epoch: number): PeerMessageBody {
  const { current } = epochs;
  const fields = { epoch: 1, term: current.header.term + 1 };
  const entry = entryOn(current, batchOf(requestOf(cluster)), fields);
  const commit = certificateOf({ ...cluster, epoch: epoch as Epoch }, 'commit', [entry]);
  return { kind: 'proof', body: { term: { type: 'genesis' }, commit } };
}

test('a node learns of its removal from a commit certificate of the epoch that does not list it', () => {
  const epochs = epochsWithout();
  expect(watch(epochs, () => proofOf(epochs, 1))).toEqual({ asked: [1], reason: REMOVED });
});

test('a node learns of its removal from the proof of the following epoch', () => {
  const epochs = epochsWithout();
  const body = proofAfter(epochs, without);
  const { asked, reason } = watch(epochs, () => ({ kind: 'succession', body }));
  expect({ asked, reason }).toEqual({ asked: [1], reason: REMOVED });
});

test('a node learns of its removal from equal Checkpoints of a quorum, or a proof from its links, without any query', () => {
  expect(watch(epochsWithout(), () => null, 1 as Epoch)).toEqual({ asked: [], reason: REMOVED });
  const epochs = epochsWithout();
  epochs.add(proofAfter(epochs, without));
  expect(watch(epochs, () => null)).toEqual({ asked: [], reason: REMOVED });
});

test('a node keeps waiting while no entry is committed there, whatever a faulty node sends, and while it is listed', () => {
  const epochs = epochsWithout();
  const genesis = { type: 'genesis' } as const;
  const empty: PeerMessageBody = { kind: 'proof', body: { term: genesis, commit: null } };
  const waits = { asked: [1, 1, 1], reason: null };
  expect(watch(epochs, () => empty)).toEqual(waits);
  expect(watch(epochs, () => proofOf(epochs, 0))).toEqual(waits);
  expect(watch(new EpochHistory(cluster.genesis), () => null)).toEqual({ asked: [], reason: null });
});

test('a node that is behind learns of a removal in an epoch that it does not know yet', () => {
  const epochs = new EpochHistory(cluster.genesis);
  const body = proofAfter(epochs, without);
  const answer = (epoch: Epoch): PeerMessageBody =>
    epoch === 0 ? { kind: 'succession', body } : proofOf(epochs, 1);
  expect(watch(epochs, answer, null, true)).toEqual({ asked: [0, 1], reason: REMOVED });
});
