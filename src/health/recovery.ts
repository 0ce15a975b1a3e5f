/**
 * Decides when a stall has ended. That its symptom has gone is no proof: a link may be in its grace period, a new
 * leader may never commit, and a node may only be catching up with old entries.
 */
import type { NodeId } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { StatusReport } from '../wire/report.ts';
import {
  canHelpQuorum,
  confirmedCommitIndex,
  hasLiveLink,
  type ClusterView,
} from './cluster-view.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';

export interface Stall {
  readonly diagnosis: ClusterDiagnosis;
  /** When the node noticed the stall, by its own clock. */
  readonly sinceMs: number;
}

/** A node that starts has no proof yet. */
export function initialStall({ clockMs }: StatusReport): Stall {
  const text = 'the node has not reached a quorum of voters yet';
  return { diagnosis: { code: 'no-quorum', text }, sinceMs: clockMs };
}

/** Whether a quorum works after `stall`. `view` has only `report`, and `earlier` is an older view. */
export function provesRecovery(
  stall: Stall,
  report: StatusReport,
  view: ClusterView,
  earlier: ClusterView,
): boolean {
  const { core, clockMs } = report;
  const { voters, parameters } = view.configuration;
  const hasCommitted = core.committed.index > confirmedCommitIndex(earlier);
  // A quorum has signed an entry that was proposed during the stall, and lately.
  const recentMs = Math.max(stall.sinceMs, clockMs - parameters.clockDriftMs);
  if (hasCommitted && (core.timeMs ?? 0) > recentMs) return true;
  // An idle cluster commits nothing. There, the signed handshakes and the traffic of a quorum must do.
  const isHeard = (id: NodeId): boolean => id === core.id || hasLiveLink(report, id);
  const working = voters.filter((id) => isHeard(id) && canHelpQuorum(view, id));
  const isLed = core.leader !== null && isHeard(core.leader);
  const isIdle = core.pending === 0 && core.accepted.index <= core.committed.index;
  return isLed && isQuorum(voters, new Set(working), view.faults) && (isIdle || hasCommitted);
}
