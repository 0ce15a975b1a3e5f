/** Says what the picture of a moment shows: whether data is harmed, whether the cluster works, and who is to blame. */
import { formatList } from '../../../src/base/text.ts';
import { faultModelOf, type ProtocolName } from '../../../src/wire/protocol.ts';
import { RAFT_ROLE_OF_ATTACK } from './attack-pairs.ts';
import { votersAround, type Leadership } from './leadership.ts';
import type { ClusterRecording } from './record.ts';
import type { ClusterDiagramState, NodeView } from './scene.ts';

export interface ClusterVerdict {
  readonly isBroken: boolean;
  /** Whether a leader has a quorum. An ordinary election is neither broken nor sound. */
  readonly hasLeader: boolean;
  readonly headline: string;
  readonly sentences: readonly string[];
}

/** Either protocol replaces a failed leader in less time, and in fewer terms. */
const STALL_MS = 2_500;
const STALL_TERMS = 5;
const DEFENCE = 'This is the defence at work.';

export function clusterVerdictAt(
  record: ClusterRecording,
  protocol: ProtocolName,
  ms: number,
): ClusterVerdict {
  const { scene, leadership } = record.momentAt(ms);
  const harms = record.harmsAt(ms);
  const stops = describeStop(scene, leadership, ms);
  const waits = describeWait(scene, ms);
  const hasLeader = leadership.vacantSinceMs === null;
  const troubles = [...harms.map(({ text }) => text), ...stops, ...waits];
  if (troubles.length > 0) {
    const outage = stops.length > 0 ? 'Stopped' : 'Stalled';
    const names = formatList(harms.map(({ name }) => name));
    return {
      isBroken: true,
      hasLeader,
      headline: harms.length > 0 ? `Broken: ${names}` : outage,
      sentences: [...troubles, ...describeLiars(scene, protocol, harms.length > 0)],
    };
  }
  const sentences = [
    ...(hasLeader ? [] : ['Requests wait until a quorum follows one leader.']),
    (protocol === 'tangaroa' ? describeDefence(scene, leadership) : null) ?? describeChecks(scene),
    ...(protocol === 'raft' ? describeIdleAttacks(scene) : []),
  ];
  const headline = hasLeader ? 'Nothing is broken' : 'Waiting for a leader';
  return { isBroken: false, hasLeader, headline, sentences };
}

/** Such as `n1 lies` or `n1 and n2 lie`. */
function withVerb(nodes: readonly NodeView[], singular: string, plural: string): string {
  return `${formatList(nodes.map(({ id }) => id))} ${nodes.length === 1 ? singular : plural}`;
}

/** Why the cluster commits nothing, unless an ordinary election explains that. */
function describeStop(
  scene: ClusterDiagramState,
  { vacantSinceMs }: Leadership,
  ms: number,
): readonly string[] {
  const { nodes, quorum } = scene;
  const voters = nodes.filter(({ votes }) => votes);
  const down = voters.filter(({ isUp }) => !isUp);
  const needs = `A leader needs ${quorum} of ${voters.length} voters`;
  if (voters.length - down.length < quorum)
    return [`${needs}, but ${withVerb(down, 'is', 'are')} down.`];
  if (voters.every(({ id, isUp }) => !isUp || votersAround(scene, id).length < quorum))
    return [`${needs}, but too many links are cut.`];
  // Each leader commits an entry of its own term at once.
  const [newest] = nodes
    .flatMap(({ log }) => log.findLast(({ phase }) => phase === 'committed') ?? [])
    .sort((a, b) => b.index - a.index);
  const term = voters.map((voter) => voter.term).sort((a, b) => b - a)[quorum - 1] ?? 0;
  const terms = term - (newest?.term ?? term);
  if (terms >= STALL_TERMS) return [`No leader has committed anything in the last ${terms} terms.`];
  const isLong = vacantSinceMs !== null && ms - vacantSinceMs > STALL_MS;
  return isLong ? [`No leader has had a quorum for over ${STALL_MS / 1_000} s.`] : [];
}

function describeWait({ clients }: ClusterDiagramState, ms: number): readonly string[] {
  return clients.flatMap(({ name, requests }) => {
    const open = requests.find(({ answer, askedMs }) => answer === null && ms - askedMs > STALL_MS);
    if (open === undefined) return [];
    return [`${name} has waited over ${STALL_MS / 1_000} s for an answer to ${open.text}.`];
  });
}

/** Harm to data lasts, so earlier lies count for it, too. */
function describeLiars(
  { nodes }: ClusterDiagramState,
  protocol: ProtocolName,
  isHarmed: boolean,
): readonly string[] {
  const liars = nodes.filter(({ hasLied, isLying, isUp }) =>
    isHarmed ? hasLied : isLying && isUp,
  );
  if (liars.length === 0) return [];
  const who = isHarmed ? withVerb(liars, 'lied', 'lied') : withVerb(liars, 'lies', 'lie');
  if (protocol === 'raft') return [`${who}, and Raft trusts every node.`];
  const voters = nodes.filter(({ votes }) => votes).length;
  const tolerated = faultModelOf(protocol)(voters);
  if (liars.length <= tolerated) return [`${who}.`];
  return [
    `${who}, but ${voters} voters tolerate ${tolerated === 0 ? 'no liar' : `only ${tolerated}`}.`,
  ];
}

function describeDefence(
  { nodes }: ClusterDiagramState,
  { leader, vacantSinceMs, deposedLiar }: Leadership,
): string | null {
  const honest = nodes.filter(({ isLying }) => !isLying);
  const caught = [...new Set(honest.flatMap(({ convicted }) => convicted))].sort();
  if (caught.length > 0)
    return `${formatList(caught)} ${caught.length === 1 ? 'was' : 'were'} caught lying, and honest nodes hold the proof. ${DEFENCE}`;
  if (deposedLiar === null || vacantSinceMs !== null) return null;
  return `${deposedLiar} lied as the leader, and the others have elected ${leader?.id}. ${DEFENCE}`;
}

function describeChecks({ nodes, clients }: ClusterDiagramState): string {
  const lying = nodes.filter(({ isLying }) => isLying);
  const sound =
    clients.length === 0
      ? 'The committed entries agree, and the simulator’s checkers have found nothing so far'
      : 'No write is lost or forged, the committed entries agree, and every answer is true';
  return lying.length === 0 ? `${sound}.` : `${sound}, although ${withVerb(lying, 'lies', 'lie')}.`;
}

function describeIdleAttacks({ nodes }: ClusterDiagramState): readonly string[] {
  return nodes.flatMap(({ id, role, attacks }) =>
    attacks.flatMap((attack) => {
      const needed = RAFT_ROLE_OF_ATTACK[attack];
      if (needed === undefined || (needed === 'leader') === (role === 'leader')) return [];
      return [`The attack ${attack} needs a ${needed}, which ${id} is not.`];
    }),
  );
}
