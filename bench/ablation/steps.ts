/**
 * The steps from plain Raft to the whole protocol, one mechanism at a time, assembled from the project's own parts.
 * Each step defines how to assemble a node (`ReplicaFactory`), and which replies clients accept (`MakeTrust`). All have
 * four nodes, where a majority and a quorum are both three.
 */
import { randomBytes } from 'node:crypto';
import { Random } from '../../src/base/random.ts';
import { trustOf, type MakeTrust } from '../../src/client/trust.ts';
import type { RaftMessage } from '../../src/consensus/raft/message.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { makeSigner } from '../../src/crypto/sign.ts';
import { MessageVerifier } from '../../src/crypto/verify.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import type { NodeMetrics } from '../../src/replica/node-metrics.ts';
import type { PeerMessageCodec } from '../../src/replica/protocol.ts';
import { Replica } from '../../src/replica/replica.ts';
import { DirectRequestTracker } from '../../src/replica/clients/direct-requests.ts';
import { createReplicaFactory } from '../../src/server/node-components.ts';
import {
  createRaftProtocol,
  tangaroaReplicaFactory,
  type ReplicaFactory,
} from '../../src/server/protocols.ts';
import type { NodeStorage } from '../../src/storage/node-storage.ts';
import { encodeBody } from '../../src/wire/body.ts';
import { withPeerSignatures, withRequestVerification } from './signed-wire.ts';

type RaftWire = PeerMessageCodec<RaftMessage>;

interface AblationStep {
  /** Identifies the step to the node's program and to the load generator. */
  id: string;
  /** The label in tables, which says what this step adds to the previous one. */
  name: string;
  /** The protocol of the genesis file that `init` writes. It determines how entries are named. */
  genesis: 'raft' | 'tangaroa';
  /** Raft's core has no checkpoint entries, so its nodes must take no snapshots. */
  takesSnapshots?: true;
  compose: (data: NodeStorage, ed25519: Ed25519) => ReplicaFactory;
  makeTrust: MakeTrust;
}

const digest = nativeDigest;

function verifierOf({ genesis }: NodeStorage, ed25519: Ed25519 | null): MessageVerifier {
  const { entry, clusterId } = genesis;
  return new MessageVerifier({ epochStart: entry, clusterId, digest }, { ed25519 });
}

const unsignedVerifier = (data: NodeStorage) => verifierOf(data, null);

function unsignedSigner({ self, keys, genesis: { clusterId } }: NodeStorage) {
  const { secretKey } = keys.present;
  return makeSigner({ self, secretKey, clusterId, digest }, { ed25519: null, encodeBody });
}

/** Counts signatures in the node's report, as Tangaroa's own signer does. */
function countingSignatures(ed25519: Ed25519, metrics: NodeMetrics): Ed25519 {
  return {
    ...ed25519,
    sign: (message, secretKey) => {
      metrics.counters.signatures++;
      return ed25519.sign(message, secretKey);
    },
  };
}

/** Raft's core over hash-chained entries, with the mechanism that the step adds. */
function chainedRaft({
  wrap = (wire) => wire,
  verifier = unsignedVerifier,
  responses = 'leader',
}: {
  wrap?: (wire: RaftWire, data: NodeStorage, ed25519: Ed25519) => RaftWire;
  /** Creates the verifier for the requests of clients. */
  verifier?: (data: NodeStorage, ed25519: Ed25519) => MessageVerifier;
  responses?: 'leader' | 'all';
}): AblationStep['compose'] {
  return (data, ed25519) => (recovered, deps) => {
    const random = new Random(randomBytes(4).readUInt32LE());
    const raft = createRaftProtocol(data, recovered, deps, { random, responses });
    return new Replica(raft.options, {
      ...deps,
      ...raft,
      wire: wrap(raft.wire, data, countingSignatures(ed25519, deps.metrics)),
      verifier: verifier(data, ed25519),
    });
  };
}

const signed: (wire: RaftWire, data: NodeStorage, ed25519: Ed25519) => RaftWire = (
  wire,
  data,
  ed25519,
) => withPeerSignatures(wire, data, { ed25519, digest });

const signedAndChecked: (wire: RaftWire, data: NodeStorage, ed25519: Ed25519) => RaftWire = (
  wire,
  data,
  ed25519,
) => withRequestVerification(signed(wire, data, ed25519), verifierOf(data, ed25519));

/** Tangaroa's whole core, but only the node that received a request replies to it, and without a signature. */
const tangaroaOneReply: AblationStep['compose'] = (data, ed25519) =>
  tangaroaReplicaFactory(data, ed25519, (honest) => ({
    ...honest,
    signer: unsignedSigner(data),
    replyPolicy: new DirectRequestTracker(),
  }));

/** The client signs its requests, and accepts the first reply. */
const signsOnly: MakeTrust = (options, deps) => ({
  ...trustOf('raft')(options, deps),
  sign: trustOf('tangaroa')(options, deps).sign,
});

export const ABLATION_STEPS: readonly AblationStep[] = [
  {
    id: 'raft',
    name: 'plain Raft',
    genesis: 'raft',
    compose: createReplicaFactory,
    makeTrust: trustOf('raft'),
  },
  {
    id: 'chain',
    name: '+ hash chain',
    genesis: 'tangaroa',
    compose: chainedRaft({}),
    makeTrust: trustOf('raft'),
  },
  {
    id: 'peers',
    name: '+ signatures on peer messages',
    genesis: 'tangaroa',
    compose: chainedRaft({ wrap: signed }),
    makeTrust: trustOf('raft'),
  },
  {
    id: 'clients',
    name: '+ client signatures',
    genesis: 'tangaroa',
    compose: chainedRaft({ wrap: signedAndChecked, verifier: verifierOf }),
    makeTrust: signsOnly,
  },
  {
    id: 'broadcast',
    name: '+ broadcast Responses',
    genesis: 'tangaroa',
    compose: chainedRaft({ wrap: signedAndChecked, verifier: verifierOf, responses: 'all' }),
    makeTrust: signsOnly,
  },
  {
    id: 'phases',
    takesSnapshots: true,
    name: '+ second phase, proven elections, snapshots',
    genesis: 'tangaroa',
    compose: tangaroaOneReply,
    makeTrust: signsOnly,
  },
  {
    id: 'tangaroa',
    takesSnapshots: true,
    name: '+ reply verification: Tangaroa',
    genesis: 'tangaroa',
    compose: createReplicaFactory,
    makeTrust: trustOf('tangaroa'),
  },
];

export function findAblationStep(id: string): AblationStep {
  const step = ABLATION_STEPS.find((each) => each.id === id);
  if (step === undefined)
    throw new Error(
      `'${id}' is not a step of the ablation: ${ABLATION_STEPS.map((each) => each.id).join(', ')}`,
    );
  return step;
}
