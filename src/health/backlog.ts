/** Explains that requests wait behind committed entries that are not executed yet, and whose commands take the time. */
import type { Invocation } from '../base/hint.ts';
import { formatList, groupDigits, shellQuote } from '../base/text.ts';
import { confirmedLeaderAndTerm, highestConfirmedValue, type ClusterView } from './cluster-view.ts';
import type { StatusReport } from '../wire/report.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';

/** Under ordinary load, nodes execute their waiting entries much sooner than this. */
const WAIT_MS_MIN = 1_000;
/** A client with a larger share is named even if most work is void, because it may send void requests to hide. */
const BYSTANDER_PERCENT_MAX = 10;
/** A change waits behind the backlog several times. */
const LONG_TIMEOUT = '--timeout 1h';

interface ClientShare {
  readonly name: string;
  readonly percent: number;
}

/** Returns null unless f+1 nodes have a backlog. `run` is null if the cluster's configuration cannot be changed. */
export function diagnoseBacklog(
  view: ClusterView,
  earlier: ClusterView,
  run: Invocation | null,
): ClusterDiagnosis | null {
  const waitMs = Math.round(
    highestConfirmedValue(view, (report, node) =>
      estimateWaitMs(report, earlier.reports.get(node)),
    ),
  );
  if (waitMs < WAIT_MS_MIN) return null;
  const entries = highestConfirmedValue(view, backlogOf);
  const skippedPercent = highestConfirmedValue(
    view,
    ({ execution }) => execution?.skippedPercent ?? 0,
  );
  const isSkipped = skippedPercent >= 50;
  const clients = busiestClients(view).filter(
    ({ percent }) => !isSkipped || percent > BYSTANDER_PERCENT_MAX,
  );
  const lead = clients.length > 0 ? '. Also, ' : ': ';
  const skipped = isSkipped ? lead + describeSkipped(view, skippedPercent, run) : '';
  const cause = describeClients(clients, run) + skipped;
  const backlog = `${groupDigits(entries)} committed ${entries === 1 ? 'entry' : 'entries'}`;
  const text = `requests wait about ${groupDigits(Math.round(waitMs / 1_000))} s for the execution of ${backlog}${cause}`;
  return { code: 'backlog', text, detail: { entries, waitMs, clients, skippedPercent } };
}

function backlogOf({ core, applied }: StatusReport): number {
  return Math.max(0, core.committed.index - applied.index);
}

/** How long a node needs for its backlog, at its pace between two reports. */
function estimateWaitMs(report: StatusReport, before: StatusReport | undefined): number {
  if (before?.thread === undefined || report.thread === undefined || backlogOf(before) === 0)
    return 0;
  const busyMs = report.thread.busyMs - before.thread.busyMs;
  const idleMs = report.thread.idleMs - before.thread.idleMs;
  const executed = report.applied.index - before.applied.index;
  // A node that executes nothing, and is mostly idle, waits for its disk.
  if (executed <= 0 && busyMs < idleMs) return 0;
  return (backlogOf(report) * (busyMs + idleMs)) / Math.max(1, executed);
}

/** The client with the largest share that f+1 nodes confirm, and those with more than half as much. */
function busiestClients(view: ClusterView): readonly ClientShare[] {
  const shares = view.configuration.clients.map(({ id, name }) => {
    const percentAt = ({ execution }: StatusReport): number =>
      execution?.clients.find(({ client }) => client === id)?.percent ?? 0;
    return { name, percent: highestConfirmedValue(view, percentAt) };
  });
  shares.sort((a, b) => b.percent - a.percent);
  return shares.filter(({ percent }) => 2 * percent > (shares[0]?.percent ?? 0));
}

function describeClients(clients: readonly ClientShare[], run: Invocation | null): string {
  const [first] = clients;
  if (first === undefined) return '';
  const shares = formatList(
    clients.map(({ name, percent }) => `client ${name} causes ${percent} %`),
  );
  const removal = run?.asAdmin(`client remove ${shellQuote(first.name)} ${LONG_TIMEOUT}`);
  return `: ${shares} of the work. Stop the programs of ${first.name}${removal === undefined ? '' : `, or remove it: ${removal}`}`;
}

function describeSkipped(view: ClusterView, percent: number, run: Invocation | null): string {
  const { leader } = confirmedLeaderAndTerm(view);
  const cause = `repeated or void requests cause ${percent} % of the work`;
  if (leader === null || run === null) return cause;
  return `${cause}. A client, a follower or leader ${leader} may be replaying them. To rule out the leader, try another: ${run.asAdmin(`leader transfer ${LONG_TIMEOUT}`)}`;
}
