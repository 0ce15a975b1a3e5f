/**
 * Builds a replica for each epoch. Its core, keys, signer and verifier come from the epoch's configuration and the
 * stored data, and never change. The links, store, state machine and clock outlive the replicas, and are the same for
 * Tangaroa and plain Raft.
 */
import { randomBytes } from 'node:crypto';
import { Random } from '../base/random.ts';
import type { RecoveredState } from '../consensus/model/record.ts';
import { configurationOfEntry, type EntryHasher } from '../consensus/model/entry.ts';
import type { PeerMessage } from '../consensus/model/message.ts';
import { createRaft } from '../consensus/raft/core.ts';
import type { RaftMessage } from '../consensus/raft/message.ts';
import { createTangaroa } from '../consensus/tangaroa/core.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import { Keyring } from '../crypto/keyring.ts';
import { makeSigner } from '../crypto/sign.ts';
import { MessageVerifier } from '../crypto/verify.ts';
import { mapClientsToOwnerNodes } from '../replica/clients/reply-mode-registry.ts';
import { DirectRequestTracker } from '../replica/clients/direct-requests.ts';
import { peersWithFeature } from '../replica/features.ts';
import type { AnyReplica } from '../replica/host.ts';
import { Replica } from '../replica/replica.ts';
import type { ReplicaDeps } from '../replica/replica-deps.ts';
import type { AnyPeerMessage, ConsensusProtocol } from '../replica/protocol.ts';
import { raftMessageCodec } from '../replica/raft.ts';
import { tangaroaMessageCodec } from '../replica/tangaroa.ts';
import { encodeBody } from '../wire/body.ts';
import { entryHasherOf } from '../wire/protocol.ts';
import { encodeEntryContent } from '../wire/payload.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import { nativeDigest } from '../platform/native-crypto.ts';
import { signingKeys, type OwnKeyPairs } from './membership.ts';

/** The dependencies of a replica that belong to the node, and do not depend on the protocol. */
export type SharedReplicaDeps = Omit<
  ReplicaDeps<AnyPeerMessage>,
  keyof ConsensusProtocol<AnyPeerMessage>
>;

export interface ReplicaFactory {
  readonly naming: EntryHasher;
  /**
   * Builds the next replica from `recovered`, the data that was stored when the previous replica ended.
   * `recovered.genesis` contains the epoch's configuration.
   */
  readonly makeReplica: (recovered: RecoveredState, shared: SharedReplicaDeps) => AnyReplica;
}

/** Replaces components of an honest node, for benchmarks and for attacks on test clusters. */
type ProtocolOverride<M extends AnyPeerMessage> = (
  honest: ConsensusProtocol<M>,
) => ConsensusProtocol<M>;

type ReplicaOwner = Pick<NodeStorage, 'self' | 'genesis'> & { readonly keys: OwnKeyPairs };

/** Uses the protocol that the genesis document names. */
export function createReplicaFactory(data: ReplicaOwner, ed25519: Ed25519): ReplicaFactory {
  return data.genesis.document.protocol === 'raft'
    ? raftReplicaFactory(data)
    : tangaroaReplicaFactory(data, ed25519);
}

export function tangaroaReplicaFactory(
  { self, keys, genesis: { clusterId } }: ReplicaOwner,
  ed25519: Ed25519,
  alter: ProtocolOverride<PeerMessage> = (honest) => honest,
  // Whether the node stops if peers show it a message that it has signed but does not remember (B6). False for nodes
  // that an attack test controls.
  detectsRollback = true,
): ReplicaFactory {
  const digest = nativeDigest;
  return {
    naming: entryHasherOf('tangaroa', digest),
    makeReplica: (recovered, deps) => {
      const configuration = configurationOfEntry(recovered.genesis);
      const { votes, holdsNextVotingKey, ...secrets } = signingKeys(self, configuration, keys);
      const options = { self, configuration, votes, holdsNextVotingKey, detectsRollback };
      const nodes = mapClientsToOwnerNodes(configuration);
      const keyring = new Keyring({ configuration, epochStart: recovered.genesis });
      const verifier = new MessageVerifier(
        {
          keyring,
          clusterId,
          digest,
          linkKeys: deps.linkKeys,
          pastConfiguration: (epoch) =>
            epoch < configuration.epoch ? deps.epochs.configurationOf(epoch) : null,
        },
        { ed25519 },
      );
      const onSigned = (): void => {
        if (deps.metrics !== undefined) deps.metrics.counters.signatures++;
      };
      const signer = makeSigner(
        { self, ...secrets, clusterId, digest },
        { ed25519, encodeBody, onSigned },
      );
      const since = new Map(
        configuration.members.map(({ id }) => [id, deps.epochs.keySince(id)] as const),
      );
      const core = createTangaroa(
        options,
        {
          digest,
          encodeContent: encodeEntryContent,
          sign: signer.sign,
          signBody: signer.signBody,
          proofOf: (epoch) => deps.epochs.proofOf(epoch),
          knownEpochEnd: () => deps.knownEpochs?.endOf(configuration.epoch) ?? null,
          awaitedBy: (entries) => deps.replyModes?.awaitedBy(entries, nodes) ?? 'all',
          keySince: (node) => since.get(node) ?? configuration.epoch,
        },
        recovered,
        deps.clock.now(),
      );
      const wire = tangaroaMessageCodec({ context: deps.context, verifier, signer });
      const protocol = alter({ core, wire, verifier, signer });
      return new Replica<PeerMessage>(options, { ...deps, ...protocol });
    },
  };
}

export function raftReplicaFactory(
  { self, keys, genesis: { clusterId } }: ReplicaOwner,
  alter: ProtocolOverride<RaftMessage> = (honest) => honest,
  random: Random = new Random(randomBytes(4).readUInt32LE()),
): ReplicaFactory {
  const digest = nativeDigest;
  const naming = entryHasherOf('raft', digest);
  return {
    naming,
    makeReplica: (recovered, deps) => {
      const configuration = configurationOfEntry(recovered.genesis);
      const options = { self, configuration };
      const keyring = new Keyring({ configuration, epochStart: recovered.genesis });
      const protocol = alter({
        core: createRaft(
          options,
          {
            naming,
            encodeContent: encodeEntryContent,
            random,
            peersWithReadIndex: () => peersWithFeature('read-index', deps),
          },
          recovered,
          deps.clock.now(),
        ),
        wire: raftMessageCodec(deps),
        verifier: new MessageVerifier({ keyring, clusterId, digest }, { ed25519: null }),
        signer: makeSigner(
          { self, secretKey: keys.present.secretKey, clusterId, digest },
          { ed25519: null, encodeBody },
        ),
        replyPolicy: new DirectRequestTracker(),
      });
      return new Replica<RaftMessage>(options, { ...deps, ...protocol });
    },
  };
}
