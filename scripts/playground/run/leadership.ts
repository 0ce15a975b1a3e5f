/** Whether a cluster has a leader with a quorum, and how it came to that. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { formatLinkName, type ClusterDiagramState, type NodeView } from './scene.ts';

export interface Leadership {
  /** The last leader that had a quorum. */
  readonly leader: NodeView | null;
  /** Since when no leader has had a quorum; null if one has. */
  readonly vacantSinceMs: number | null;
  /** Whether all voters and links have worked since `leader` was elected. */
  readonly isCalm: boolean;
  /** The predecessor of `leader`, if only its lies explain why it was replaced. */
  readonly deposedLiar: NodeId | null;
}

export const NO_LEADERSHIP: Leadership = {
  leader: null,
  vacantSinceMs: 0,
  isCalm: false,
  deposedLiar: null,
};

/** The running voters to which a node has a link, with itself. */
export function votersAround({ nodes, cut }: ClusterDiagramState, id: NodeId): readonly NodeView[] {
  return nodes.filter(
    (node) => node.votes && node.isUp && !cut.includes(formatLinkName([id, node.id])),
  );
}

export function leadershipAfter(
  before: Leadership,
  scene: ClusterDiagramState,
  atMs: number,
): Leadership {
  const { nodes, cut, slow, quorum } = scene;
  const works = cut.length + slow.length === 0 && nodes.every(({ votes, isUp }) => isUp || !votes);
  const isCalm = before.isCalm && works;
  // A voter that has just elected the leader does not know it yet.
  const leader = nodes.find(
    ({ id, role, term }) =>
      role === 'leader' &&
      votersAround(scene, id).filter((voter) => voter.term === term && (voter.leader ?? id) === id)
        .length >= quorum,
  );
  if (leader === undefined)
    return { ...before, isCalm, vacantSinceMs: before.vacantSinceMs ?? atMs };
  const old = before.leader;
  if (old?.id === leader.id && old.term === leader.term)
    return { ...before, leader, isCalm, vacantSinceMs: null };
  const isDeposed =
    isCalm && old?.isLying === true && old.id !== leader.id && old.term < leader.term;
  return { leader, vacantSinceMs: null, isCalm: works, deposedLiar: isDeposed ? old.id : null };
}
