/** Collects unproven claims that nodes make about each other. A claim may be mistaken or deliberately false. */
import { hears, isSaid } from '../../monitoring/health/cluster-view.ts';
import type { ClusterStatus, NodeLine } from '../cluster/status.ts';
import type { Json } from './encode.ts';
import { age, grouped } from './text.ts';

export interface Suspicion {
  readonly about: string;
  /** The nodes that report it; empty if this command itself found it. */
  readonly by: readonly string[];
  readonly text: string;
  /** Additional fields for the JSON output. */
  readonly detail: Json;
}

/** S1: describes each reason for which a voter asks for a new term. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ['silent', 'the leader was silent'],
  ['stalled', 'a request was not executed in time, or the leader was slow'],
  ['rogue', 'the leader broke the protocol under its own signature'],
  ['resigned', 'the leader gave up its term'],
  ['joined', 'f+1 other voters ask for it'],
]);

export function suspicionsIn({ nodes }: ClusterStatus): readonly Suspicion[] {
  return [
    ...wishesIn(nodes),
    ...nodes.flatMap((line) => silence(line, nodes)),
    ...nodes.flatMap(lagging),
    ...nodes.flatMap(unreachable),
  ];
}

/** S1: the highest term that each voter asks for, and the nodes that report this. */
function wishesIn(lines: readonly NodeLine[]): readonly Suspicion[] {
  const told = lines.flatMap(({ id, report }) =>
    (report?.core.suspicions ?? []).map((suspicion) => ({ ...suspicion, teller: id })),
  );
  const voters = [...new Set(told.map(({ voter }) => voter))].sort();
  return voters.map((about) => {
    const own = told.filter(({ voter }) => voter === about);
    const wanted = Math.max(...own.map((each) => each.wanted));
    const newest = own.filter((each) => each.wanted === wanted);
    const reason = newest[0]?.reason ?? '';
    return {
      about,
      by: newest.map(({ teller }) => teller),
      text: `asks for term ${grouped(wanted)}: ${REASONS.get(reason) ?? reason}`,
      detail: { type: 'wants-term', wanted, reason },
    };
  });
}

/** Like `termRequestsIn`, but only the requests that the voter itself or f+1 nodes report. */
export function confirmedWishes(cluster: ClusterStatus): readonly Suspicion[] {
  const confirmed = cluster.nodes.map((line): NodeLine => {
    const { id, report } = line;
    if (report === null) return line;
    const suspicions = report.core.suspicions.filter(
      ({ voter, wanted }) =>
        voter === id ||
        isSaid(cluster, voter, ({ core }) =>
          core.suspicions.some((other) => other.voter === voter && other.wanted >= wanted),
        ),
    );
    return { ...line, report: { ...report, core: { ...report.core, suspicions } } };
  });
  return wishesIn(confirmed);
}

/** Reports a node if other nodes have no link to it, or receive nothing from it. */
function silence({ id }: NodeLine, lines: readonly NodeLine[]): readonly Suspicion[] {
  const deaf = lines.flatMap(({ id: by, report }) => {
    const link = report?.links.find(({ peer }) => peer === id);
    const isDeaf = report !== null && link !== undefined && !hears(report, id);
    return isDeaf ? [{ by, lastHeardAgoMs: link.lastHeardAgoMs ?? Infinity }] : [];
  });
  if (deaf.length === 0) return [];
  const agoMs = Math.min(...deaf.map(({ lastHeardAgoMs }) => lastHeardAgoMs));
  const isNever = agoMs === Infinity;
  const when = isNever ? 'no message since they started' : `last message ${age(agoMs)} ago`;
  const detail = { type: 'silent', lastHeardAgoMs: isNever ? null : agoMs };
  return [{ about: id, by: deaf.map(({ by }) => by), text: `is silent: ${when}`, detail }];
}

export function lagText(entries: number): string {
  return `lags ${grouped(entries)} log ${entries === 1 ? 'entry' : 'entries'} behind`;
}

/** Reports a node that has not applied all entries that f+1 nodes report as committed. */
function lagging({ id, lag }: NodeLine): readonly Suspicion[] {
  if (lag === 0) return [];
  const detail = { type: 'lags', entries: lag };
  return [{ about: id, by: [id], text: lagText(lag), detail }];
}

function unreachable({ id, reason }: NodeLine): readonly Suspicion[] {
  if (reason === null) return [];
  const text = `cannot be reached: ${reason}`;
  return [{ about: id, by: [], text, detail: { type: 'unreachable', reason } }];
}
