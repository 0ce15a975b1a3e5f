/** The report of a fake node about itself. */
import { toHex, utf8 } from '../../src/base/bytes.ts';
import { evidenceId, evidenceIdFieldsOf } from '../../src/consensus/model/evidence.ts';
import type { EvidenceBody } from '../../src/consensus/model/equivocation.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { decodeEvidenceQuery, encodeEvidenceAnswer } from '../../src/wire/evidence.ts';
import type { FakeCluster } from './fake-cluster.ts';
import type { FakeNode } from './fake-node.ts';

function idOfEvidence(body: EvidenceBody, { genesis }: FakeCluster): string {
  return evidenceId(genesis.clusterId, evidenceIdFieldsOf(body), nativeDigest);
}

/** V4: the answer to a query for evidence that the node holds. */
export function evidenceFor(query: Uint8Array, node: FakeNode, cluster: FakeCluster): Uint8Array {
  const id = decodeEvidenceQuery(query);
  if (!id.ok) throw new Error(id.reason);
  const held = node.evidence.find((body) => idOfEvidence(body, cluster) === id.value);
  return encodeEvidenceAnswer(held ?? null);
}

export function statusOf(node: FakeNode, cluster: FakeCluster): Uint8Array {
  const { leader, term } = node.leaderLie ?? {
    leader: cluster.leader.up ? cluster.leader.id : null,
    term: cluster.term,
  };
  const ids = [...node.evidence.map((body) => idOfEvidence(body, cluster)), ...node.evidenceLie];
  const evidence = ids.map((id) => ({ id, culprit: 'n4' }));
  const features = {};
  const said = { id: node.id, role: node.role, epoch: node.epoch, term, leader };
  const applied = { index: cluster.machine.index };
  const links = cluster.genesis.configuration.voters.map((peer) => ({
    peer,
    connected:
      (node.isLinked ?? cluster.isLinked) &&
      cluster.nodes.find(({ id }) => id === peer)?.up === true,
  }));
  const next = toHex(cluster.ed25519.publicKey(node.nextKey));
  const report = { core: { ...said, evidence }, applied, links, keys: { next }, ...features };
  return utf8(JSON.stringify({ ...report, ...node.reported }));
}
