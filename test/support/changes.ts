/** Makes valid changes of a test cluster's configuration, signed by its administrators or by ready nodes. */
import type { ConfigurationChange } from '../../src/consensus/model/change.ts';
import type { CommitCertificate, EpochProof } from '../../src/consensus/model/certificate.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { EntryContent, Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch, LogIndex, NodeId } from '../../src/consensus/model/ids.ts';
import type { ReadyToVoteStatement, Signed } from '../../src/consensus/model/statement.ts';
import { makeClientSigner } from '../../src/crypto/sign.ts';
import { configurationDigest } from '../../src/wire/change.ts';
import {
  certificateOf,
  entryOn,
  itemAt,
  type TestCluster,
} from '../../scripts/lib/fixtures/crypto.ts';

type Successor = Extract<EntryContent, { kind: 'configuration' }>;

/** The configuration of the next epoch: the present one with these changes. */
export function nextConfiguration(
  { configuration }: TestCluster,
  fields: Partial<Configuration> = {},
): Configuration {
  return { ...configuration, epoch: (configuration.epoch + 1) as Epoch, ...fields };
}

/** G3: a change signed by the clients with these names, by default all administrators. */
export function signedChange(
  cluster: TestCluster,
  configuration: Configuration = nextConfiguration(cluster),
  names: readonly string[] = administratorsOf(cluster),
): ConfigurationChange {
  const digest = configurationDigest(configuration, cluster.context.digest);
  const signatures = cluster.clients
    .filter(({ name }) => names.includes(name))
    .map(({ id, secretKey }) => {
      const { clusterId } = cluster;
      const sign = makeClientSigner({ self: id, secretKey, clusterId }, cluster);
      return { client: id, signature: sign({ kind: 'change', configurationDigest: digest }) };
    })
    .sort((a, b) => (a.client < b.client ? -1 : 1));
  return { configuration, digest, signatures };
}

function administratorsOf({ configuration: { clients } }: TestCluster): readonly string[] {
  return clients.filter(({ role }) => role === 'admin').map(({ name }) => name);
}

/** The content of an entry that ends the epoch by a change. */
export function signedContent({ configuration, ...signed }: ConfigurationChange): Successor {
  return { kind: 'configuration', configuration, reason: { type: 'signed', ...signed } };
}

/** G7: a Ready statement, signed with the node's present key or another one. */
export function signedReady(
  cluster: TestCluster,
  id: NodeId,
  fields: Partial<ReadyToVoteStatement> = {},
  secretKey?: Uint8Array,
): Signed<ReadyToVoteStatement> {
  return cluster.signer(id, secretKey).sign({
    kind: 'ready',
    epoch: cluster.epoch,
    committed: 1 as LogIndex,
    linked: true,
    timeMs: 1_000,
    ...fields,
  });
}

/**
 * G5: the proof of the epoch that `entry` begins. A quorum committed the last entry of `above`, or the entry itself.
 */
export function epochProofOf(
  cluster: TestCluster,
  entry: Entry,
  above: readonly Entry[] = [],
): EpochProof {
  const certificate: CommitCertificate = certificateOf(cluster, 'commit', [
    itemAt([entry, ...above], -1),
  ]);
  return { entry, headers: above.slice(0, -1).map(({ header }) => header), certificate };
}

/** An epoch that ends immediately: the proof of the entry above the genesis. */
export function immediateEpochProof(
  cluster: TestCluster,
  change: ConfigurationChange = signedChange(cluster),
  parent: Entry = cluster.genesis,
): EpochProof {
  const fields = { term: cluster.firstTerm, epoch: cluster.epoch };
  return epochProofOf(cluster, entryOn(parent, signedContent(change), fields));
}
