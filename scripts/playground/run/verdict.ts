/** Says whether a cluster is broken at a moment, and what has become of its traitors. */
import { formatList } from '../../../src/base/text.ts';
import { faultModelOf, type ProtocolName } from '../../../src/wire/protocol.ts';
import type { ClusterRecording } from './record.ts';
import { findLeaderView, type ClusterDiagramState } from './scene.ts';

export interface ClusterVerdict {
  readonly isBroken: boolean;
  readonly headline: string;
  readonly sentences: readonly string[];
}

/** Either protocol replaces a failed leader in less time. */
const STALL_MS = 2_500;
const DEFENCE = 'This is the defence at work.';

export function clusterVerdictAt(
  record: ClusterRecording,
  protocol: ProtocolName,
  ms: number,
): ClusterVerdict {
  const scene = record.sceneAt(ms);
  const harms = record.harmsAt(ms);
  const [waiting] = scene.clients.flatMap(({ name, requests }) =>
    requests
      .filter(({ answer, askedMs }) => answer === null && ms - askedMs > STALL_MS)
      .map(({ text }) => `${name} has waited over ${STALL_MS / 1_000} s for an answer to ${text}.`),
  );
  if (harms.length === 0 && waiting !== undefined)
    return {
      isBroken: true,
      headline: 'Stalled',
      sentences: [waiting, 'No data is harmed.'],
    };
  if (harms.length === 0)
    return {
      isBroken: false,
      headline: 'Nothing is broken',
      sentences: [describeSoundCluster(scene, protocol === 'tangaroa' ? record : null, ms)],
    };
  return {
    isBroken: true,
    headline: `Broken: ${formatList(harms.map(({ name }) => name))}`,
    sentences: [...harms.map(({ text }) => text), ...describeExcess(scene, protocol)],
  };
}

/** `defended` is the recording of a cluster that has defences against traitors. */
function describeSoundCluster(
  scene: ClusterDiagramState,
  defended: ClusterRecording | null,
  ms: number,
): string {
  const honest = scene.nodes.filter(({ isLying }) => !isLying);
  const caught = [...new Set(honest.flatMap(({ convicted }) => convicted))].sort();
  if (caught.length > 0)
    return `${formatList(caught)} ${caught.length === 1 ? 'was' : 'were'} caught lying, and honest nodes hold the proof. ${DEFENCE}`;
  const liar = defended?.lastLyingLeaderAt(ms) ?? null;
  const leader = findLeaderView(scene);
  if (liar !== null && leader !== null && leader.id !== liar.id && leader.term > liar.term)
    return `${liar.id} lied as the leader, and the others have elected ${leader.id}. ${DEFENCE}`;
  const lying = scene.nodes.filter(({ isLying }) => isLying).map(({ id }) => id);
  const sound = 'No write is lost or forged, the logs agree, and every answer is true';
  return lying.length === 0
    ? `${sound}.`
    : `${sound}, although ${formatList(lying)} ${lying.length === 1 ? 'lies' : 'lie'}.`;
}

/** Names the cause of the harm, if more nodes have lied than the protocol tolerates. */
function describeExcess({ nodes }: ClusterDiagramState, protocol: ProtocolName): readonly string[] {
  const liars = nodes.filter(({ hasLied }) => hasLied).map(({ id }) => id);
  if (liars.length === 0) return [];
  if (protocol === 'raft') return [`${formatList(liars)} lied, and Raft trusts every node.`];
  const voters = nodes.filter(({ votes }) => votes).length;
  const tolerated = faultModelOf(protocol)(voters);
  return liars.length > tolerated
    ? [`${formatList(liars)} lied, but ${voters} voters tolerate only ${tolerated}.`]
    : [];
}
