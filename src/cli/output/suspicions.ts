/** Collects unproven claims that nodes make about each other. A claim may be mistaken or deliberately false. */
import { maxOf, minOf } from '../../base/collections.ts';
import { formatAge, groupDigits } from '../../base/text.ts';
import { hasLiveLink, isConfirmedByEnoughNodes } from '../../health/cluster-view.ts';
import type { ClusterStatus, NodeStatusRow } from '../cluster/status.ts';
import type { JsonObject } from './encode.ts';

export interface UnprovenSuspicion {
  readonly about: string;
  /** The nodes that report the suspicion; empty if it is this command's own observation. */
  readonly by: readonly string[];
  readonly text: string;
  readonly detail: JsonObject;
}

/** S1: describes each reason for which a voter asks for a new term. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ['silent', 'the leader was silent'],
  ['stalled', 'a request was not executed in time, or the leader was slow'],
  ['rogue', 'the leader broke the protocol in a message that it signed'],
  ['resigned', 'the leader gave up its term'],
  ['joined', 'f+1 other voters ask for it'],
]);

export function collectSuspicions({ nodes }: ClusterStatus): readonly UnprovenSuspicion[] {
  return [
    ...termRequestsIn(nodes),
    ...nodes.flatMap((line) => silenceSuspicions(line, nodes)),
    ...nodes.flatMap(lagging),
    ...nodes.flatMap(unreachable),
  ];
}

/** S1: the highest term that each voter asks for, and the nodes that report this. */
function termRequestsIn(lines: readonly NodeStatusRow[]): readonly UnprovenSuspicion[] {
  const reported = lines.flatMap(({ id, report }) =>
    (report?.core.suspicions ?? []).map((suspicion) => ({ ...suspicion, reporter: id })),
  );
  const voters = [...new Set(reported.map(({ voter }) => voter))].sort();
  return voters.map((about) => {
    const own = reported.filter(({ voter }) => voter === about);
    const wanted = maxOf(own.map((each) => each.wanted));
    const newest = own.filter((each) => each.wanted === wanted);
    const reason = newest[0]?.reason ?? '';
    return {
      about,
      by: newest.map(({ reporter }) => reporter),
      text: `asks for term ${groupDigits(wanted)}: ${REASONS.get(reason) ?? reason}`,
      detail: { type: 'wants-term', wanted, reason },
    };
  });
}

/** Like `termRequestsIn`, but only the requests that the voter itself or f+1 nodes report. */
export function confirmedLeaderSuspicions(cluster: ClusterStatus): readonly UnprovenSuspicion[] {
  const confirmed = cluster.nodes.map((line): NodeStatusRow => {
    const { id, report } = line;
    if (report === null) return line;
    const suspicions = report.core.suspicions.filter(
      ({ voter, wanted }) =>
        voter === id ||
        isConfirmedByEnoughNodes(cluster, voter, ({ core }) =>
          core.suspicions.some((other) => other.voter === voter && other.wanted >= wanted),
        ),
    );
    return { ...line, report: { ...report, core: { ...report.core, suspicions } } };
  });
  return termRequestsIn(confirmed);
}

function silenceSuspicions(
  { id }: NodeStatusRow,
  lines: readonly NodeStatusRow[],
): readonly UnprovenSuspicion[] {
  const reporters = lines.flatMap(({ id: by, report }) => {
    const link = report?.links.find(({ peer }) => peer === id);
    const isSilent = report !== null && link !== undefined && !hasLiveLink(report, id);
    return isSilent ? [{ by, lastHeardAgoMs: link.lastHeardAgoMs ?? Infinity }] : [];
  });
  if (reporters.length === 0) return [];
  const agoMs = minOf(reporters.map(({ lastHeardAgoMs }) => lastHeardAgoMs));
  const isNever = agoMs === Infinity;
  const when = isNever ? 'no message since they started' : `last message ${formatAge(agoMs)} ago`;
  const detail = { type: 'silent', lastHeardAgoMs: isNever ? null : agoMs };
  return [{ about: id, by: reporters.map(({ by }) => by), text: `is silent: ${when}`, detail }];
}

export function describeLag(entries: number): string {
  return `lags ${groupDigits(entries)} log ${entries === 1 ? 'entry' : 'entries'} behind`;
}

/** Reports a node that has not applied all entries that f+1 nodes report as committed. */
function lagging({ id, lag }: NodeStatusRow): readonly UnprovenSuspicion[] {
  if (lag === 0) return [];
  const detail = { type: 'lags', entries: lag };
  return [{ about: id, by: [id], text: describeLag(lag), detail }];
}

function unreachable({ id, reason }: NodeStatusRow): readonly UnprovenSuspicion[] {
  if (reason === null) return [];
  const text = `cannot be reached: ${reason}`;
  return [{ about: id, by: [], text, detail: { type: 'unreachable', reason } }];
}
