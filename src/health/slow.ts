/** Explains why requests take long: which nodes spent the time between two views, and on what. */
import { histogramDelta, meanMs, sampleCount, type HistogramCounts } from '../base/durations.ts';
import { groupDigits, formatList } from '../base/text.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isBlockingSet } from '../consensus/model/quorum.ts';
import { describeSlowLeader } from '../consensus/model/slowness.ts';
import type { ClusterDiagnosis, DIAGNOSIS_CODES } from './diagnosis.ts';
import {
  describeNodeFaults,
  highestConfirmedValue,
  isNodeUp,
  confirmedLeaderAndTerm,
  observedQuorumSize,
  type ClusterView,
} from './cluster-view.ts';

/** Requests that take less than this are not slow. */
const FAST_MS = 50;
/** A thread that is busy for this fraction of the time delays all requests. */
const BUSY_SHARE = 0.85;
/** At this load average per processor everything takes longer, and even disks seem slow. */
const HIGH_LOAD = 2;
/** N4: a commit waits for two successive syncs on a quorum of voters. */
const SYNCS_PER_COMMIT = 2;

/** For how long `why slow` mentions that a slow leader was replaced. */
const RECENT_MS = 600_000;

interface NodeLoad {
  readonly node: NodeId;
  readonly syncMs: number | null;
  readonly busy: number | null;
  /** The load average per processor. */
  readonly load: number;
}

interface NodeMeasurement {
  readonly pace: NodeLoad;
  readonly commits: HistogramCounts;
}

/** Returns null if nothing is slow. */
export function diagnoseSlowness(view: ClusterView, earlier: ClusterView): ClusterDiagnosis | null {
  const { epoch, term, leader } = confirmedLeaderAndTerm(view);
  const before = confirmedLeaderAndTerm(earlier);
  if (epoch === before.epoch && term > before.term) {
    const replaced = lastSlowLeader(view);
    if (replaced !== null && replaced.detail.term >= before.term) return replaced;
    const text = `the leader is changing: the term rose from ${groupDigits(before.term)} to ${groupDigits(term)} while this command ran`;
    return { code: 'elections', text, detail: { term } };
  }
  const all = measureNodes(view, earlier);
  const commitMs = meanCommitMs(view, all, leader);
  if (commitMs < FAST_MS) return null;
  const loads = all.map(({ pace }) => pace);
  const because = (code: keyof typeof DIAGNOSIS_CODES, why: string): ClusterDiagnosis => ({
    code,
    text: `a request takes ${Math.round(commitMs)} ms${why}`,
    detail: { commitMs: Math.round(commitMs), nodes: loads },
  });
  const busy = loads.filter((pace) => (pace.busy ?? 0) >= BUSY_SHARE);
  const leading = busy.find(({ node }) => node === leader);
  if (leading !== undefined) {
    const share = percent(leading.busy);
    return because('busy', `: leader ${leader}'s main thread is busy ${share} of the time`);
  }
  const loaded = loads.filter(({ load }) => load >= HIGH_LOAD);
  if (loaded.some(({ node }) => node === leader) || delaysEveryQuorum(view, loaded)) {
    const who = loaded.map(({ node, load }) => `${node} (load ${Math.round(load)} per core)`);
    return because('load', `: too many programs compete for the processors of ${formatList(who)}`);
  }
  const disk = slowestQuorumDisk(view, loads);
  if (disk !== null && SYNCS_PER_COMMIT * disk.syncMs >= commitMs / 2) {
    const each = `each sync takes ${Math.round(disk.syncMs)} ms at ${disk.node}`;
    const spare = spareText(view);
    return because('disk', `: it waits for two disk syncs of a quorum, and ${each}${spare}`);
  }
  if (delaysEveryQuorum(view, busy)) {
    const who = busy.map(({ node, busy: share }) => `${node} (${percent(share)})`);
    return because('busy', `: the main thread is saturated on ${formatList(who)}`);
  }
  const where = `look at the network between the nodes${spareText(view)}`;
  return because('network', `, and neither disks nor processors explain it: ${where}`);
}

/** S5: the last leader that was recently replaced for being slow, if f+1 voters report this; otherwise null. */
export function lastSlowLeader({
  reports,
  configuration,
  faults,
}: ClusterView): (ClusterDiagnosis & { readonly detail: { readonly term: number } }) | null {
  const recent = [...reports].flatMap(([voter, { slowLeaders = [] }]) =>
    slowLeaders.flatMap((last) => (last.agoMs < RECENT_MS ? [{ voter, ...last }] : [])),
  );
  for (const slowness of recent.toSorted((a, b) => b.term - a.term)) {
    const { voter, leader, term, cause, tookMs, allowedMs, agoMs } = slowness;
    const agreeing = recent.filter((other) => other.term === term && other.leader === leader);
    if (!isBlockingSet(configuration.voters, new Set(agreeing.map((other) => other.voter)), faults))
      continue;
    const when = `${Math.round(agoMs / 1_000)} s ago`;
    const text = `leader ${leader} was replaced for being slow ${when}. As ${voter} measured, ${describeSlowLeader(slowness)}`;
    return {
      code: 'slow-leader',
      text,
      detail: { leader, term, slow: cause, tookMs, allowedMs, agoMs },
    };
  }
  return null;
}

/** Measures each node's load and commit times between two views. Nodes that are missing in either view are skipped. */
function measureNodes(view: ClusterView, earlier: ClusterView): readonly NodeMeasurement[] {
  return [...view.reports].flatMap(([node, { timings, thread }]) => {
    const before = earlier.reports.get(node);
    if (before === undefined) return [];
    const busyMs = (thread?.busyMs ?? 0) - (before.thread?.busyMs ?? 0);
    const idleMs = (thread?.idleMs ?? 0) - (before.thread?.idleMs ?? 0);
    const busy = busyMs + idleMs > 0 ? busyMs / (busyMs + idleMs) : null;
    const syncMs = meanMs(histogramDelta(timings.syncs, before.timings.syncs));
    const commits = histogramDelta(timings.commits, before.timings.commits);
    return [{ pace: { node, syncMs, busy, load: thread?.load ?? 0 }, commits }];
  });
}

export function requestsExecutedBetween(view: ClusterView, earlier: ClusterView): number {
  const counts = new Map(
    measureNodes(view, earlier).map(({ pace, commits }) => [pace.node, sampleCount(commits)]),
  );
  return highestConfirmedValue(view, (_, node) => counts.get(node) ?? 0);
}

/**
 * The mean time to commit. Nodes measure it from the leader's timestamp, so only the leader's mean is free of clock
 * offsets. That mean counts if f+1 nodes reach it, and if such offsets can explain why theirs are higher.
 */
function meanCommitMs(
  view: ClusterView,
  all: readonly NodeMeasurement[],
  leader: NodeId | null,
): number {
  const means = new Map(all.map(({ pace, commits }) => [pace.node, meanMs(commits)]));
  const confirmedMs = highestConfirmedValue(view, (_, node) => means.get(node) ?? 0);
  const leaderMs = (leader === null ? null : means.get(leader)) ?? confirmedMs;
  const isPlausible =
    leaderMs <= confirmedMs && confirmedMs - leaderMs <= view.configuration.parameters.clockDriftMs;
  return isPlausible ? leaderMs : confirmedMs;
}

/** Whether some of these nodes vote, and the other running voters are too few to commit without them. */
function delaysEveryQuorum(view: ClusterView, slow: readonly NodeLoad[]): boolean {
  const running = view.configuration.voters.filter((id) => isNodeUp(view, id));
  const others = running.filter((id) => !slow.some(({ node }) => node === id));
  return others.length < Math.min(running.length, observedQuorumSize(view));
}

/** The slowest disk that a commit must wait for: that of the q-th fastest running voter, where q is the quorum size. */
function slowestQuorumDisk(
  view: ClusterView,
  loads: readonly NodeLoad[],
): { readonly node: NodeId; readonly syncMs: number } | null {
  const { voters } = view.configuration;
  const ofVoters = loads.flatMap(({ node, syncMs }) =>
    syncMs !== null && voters.includes(node) ? [{ node, syncMs }] : [],
  );
  ofVoters.sort((a, b) => a.syncMs - b.syncMs);
  return ofVoters[observedQuorumSize(view) - 1] ?? ofVoters.at(-1) ?? null;
}

/**
 * Names the voters that are down, if a quorum needs all remaining voters. The slowest of the remaining voters then
 * determines the latency.
 */
function spareText(view: ClusterView): string {
  const { voters } = view.configuration;
  const gone = voters.filter((id) => !isNodeUp(view, id));
  if (gone.length === 0 || voters.length - gone.length > observedQuorumSize(view)) return '';
  return `; the cluster cannot leave out a slow voter, since ${formatList(describeNodeFaults(view, gone))}`;
}

function percent(share: number | null): string {
  return `${Math.round(100 * (share ?? 0))} %`;
}
