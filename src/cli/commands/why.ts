/** `tangaroa why`: explains a problem in a sentence, from the reports of all nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument } from 'commander';
import { DEFAULT_INVOCATION, type Invocation } from '../../base/hint.ts';
import { groupDigits, pluralize } from '../../base/text.ts';
import { progressOfJoiningNodes } from '../../client/admin/joining.ts';
import { diagnoseBacklog } from '../../health/backlog.ts';
import type { ClusterDiagnosis } from '../../health/diagnosis.ts';
import {
  confirmedCommitIndex,
  describeBrokenLinks,
  describeExhaustedTolerance,
  describeNodeFaults,
  confirmedLeaderAndTerm,
  highestConfirmedValue,
  type ClusterView,
} from '../../health/cluster-view.ts';
import { describeStateDifferences } from '../../health/divergence.ts';
import { diagnoseLogClockSkew, diagnoseSlowLeaderClock } from '../../health/log-time.ts';
import { describeEtcdOutage } from '../../health/overview.ts';
import { diagnoseRefusals } from '../../health/refused.ts';
import { requestsExecutedBetween, lastSlowLeader, diagnoseSlowness } from '../../health/slow.ts';
import { spaceUsageByPrefix, describeSpaceUsed } from '../../health/space.ts';
import { diagnoseStall } from '../../health/stalled.ts';
import { describeClockSkew } from '../../replica/clocks.ts';
import { CliError } from '../cli-error.ts';
import { cliHandlerWithClient, type CliSession } from '../cluster/session.ts';
import { fetchClusterStatus, type ClusterStatus } from '../cluster/status.ts';
import { STATUS_QUERY_FLAGS, durationFlag, type ClientFlags } from '../flags.ts';
import type { CliCommand } from '../command.ts';
import { describeJoiningNode } from '../output/change-progress.ts';
import { joinLines, printResult } from '../output/text.ts';

const OBSERVE_MS = 1_000;

/** The causes of a stall that do not stop writes. */
const WRITES_SUCCEED: readonly string[] = ['log-ahead', 'slow-clock', 'change-waits'];

const SYMPTOMS = ['stalled', 'refused', 'slow'] as const;
type Symptom = (typeof SYMPTOMS)[number];

const EXAMPLES = `
Asks all nodes twice, and compares their answers. Without a question, it answers all three, or
only two if the cluster is stalled. If several nodes answer, the claim of a single one about
others does not count. Exit code 6 if no node answers.

Examples:
  $ tangaroa why stalled        nothing is written, or no command ends
  $ tangaroa why slow           ask this while the requests run
  $ tangaroa why refused --key writer
  $ tangaroa why --json | jq -r 'select(.cause) | .text'
`;

interface WhyFlags extends ClientFlags {
  readonly look: number;
}

async function fetchView(session: CliSession): Promise<ClusterStatus> {
  const view = await fetchClusterStatus(session, session.call.timeoutMs);
  session.call.signal.throwIfAborted();
  return view;
}

/** Returns the cause of the symptom, or null, together with the text to print if no cause was found. */
function diagnose(
  symptom: Symptom,
  session: CliSession<WhyFlags>,
  view: ClusterStatus,
  earlier: ClusterView,
): readonly [ClusterDiagnosis | null, string] {
  const { name, cluster, flags } = session;
  const run = flags.json === true ? DEFAULT_INVOCATION : session;
  const isChangeable = cluster.genesis.document.protocol === 'tangaroa';
  const backlog = diagnoseBacklog(view, earlier, isChangeable ? run : null);
  switch (symptom) {
    case 'stalled': {
      const { term, leader } = confirmedLeaderAndTerm(view);
      const ids = view.configuration.members.map(({ id }) => id);
      const differences = describeStateDifferences(view, run.program);
      const unserved = [...view.reports].flatMap(([id, report]) => {
        const text = describeEtcdOutage(report);
        return text === null ? [] : [`${id} ${text}`];
      });
      const clocks = view.clocks.map(describeClockSkew);
      const notes = [
        ...describeNodeFaults(view, ids, run),
        ...describeExhaustedTolerance(view),
        ...describeBrokenLinks(view),
        ...unserved,
        ...differences,
        ...clocks,
      ];
      const led = leader === null ? 'no leader is known yet in' : `${leader} leads`;
      const healthy = `nothing is stalled: the log is committed up to index ${groupDigits(confirmedCommitIndex(view))}, and ${led} term ${groupDigits(term)}`;
      const stall = diagnoseStall(view, earlier, run.program);
      // A backlog explains missing signatures, because nodes stop ordering and accepting entries during a long one.
      const cause = stall === null || stall.code === 'not-signed' ? (backlog ?? stall) : stall;
      const lesser =
        diagnoseLogClockSkew(view) ??
        // `view.clocks` allows for the time that the query took.
        (clocks.length > 0 ? diagnoseSlowLeaderClock(view, earlier) : null) ??
        diagnoseWaitingChange(view, run);
      // N2: a voter with a wrong clock withholds its signature.
      const found = cause === null ? withNotes(lesser, notes) : withNotes(cause, clocks);
      return [found, [healthy, ...notes].join('; ')];
    }
    case 'slow': {
      const executed = requestsExecutedBetween(view, earlier);
      const healthy =
        executed === 0
          ? `no request was executed in ${flags.look} ms${describePending(view)}: if requests are slow, run this command while they are in flight`
          : `nothing is slow: ${pluralize(executed, 'request')} in ${flags.look} ms, each executed soon after it was ordered`;
      const cause = backlog ?? diagnoseSlowness(view, earlier);
      const replaced = cause?.code === 'slow-leader' ? null : lastSlowLeader(view);
      const note = replaced === null ? '' : `; ${replaced.text}`;
      return [cause && { ...cause, text: cause.text + note }, healthy + note];
    }
    case 'refused': {
      const client = view.configuration.clients.find((each) => each.name === name);
      const space = spaceUsageByPrefix(view).map(describeSpaceUsed);
      const { reports, configuration } = view;
      const answering = `${reports.size} of ${pluralize(configuration.members.length, 'node')}`;
      const none = `${answering} answered, and none has refused a request in the last 10 minutes`;
      const role = client === undefined ? 'is not listed' : `has the role ${client.role}`;
      const isEtcd = cluster.genesis.document.service === 'etcd';
      const gateways = isEtcd ? ['a gateway denies writes itself, and logs etcd-write-denied'] : [];
      const healthy = [none, `the client ${name} ${role}`, ...space, ...gateways].join('; ');
      return [(client && diagnoseRefusals(view, client, isEtcd, run)) ?? null, healthy];
    }
  }
}

function withNotes(
  cause: ClusterDiagnosis | null,
  notes: readonly string[],
): ClusterDiagnosis | null {
  return cause && { ...cause, text: [cause.text, ...notes].join('; ') };
}

/** G7: names the nodes for which a change of voters waits; null if there are none. */
function diagnoseWaitingChange(view: ClusterView, run: Invocation): ClusterDiagnosis | null {
  const nodes = progressOfJoiningNodes(view, run).filter(({ lacks }) => lacks !== null);
  if (nodes.length === 0) return null;
  const text = `writes succeed, but the change of voters waits for ${nodes.map(describeJoiningNode).join('; ')}`;
  return { code: 'change-waits', text, detail: { nodes } };
}

/**
 * Describes the pending requests. A count of zero is omitted, because clients may still be trying to reach the nodes.
 */
function describePending(view: ClusterView): string {
  const waiting = highestConfirmedValue(view, ({ core }) => core.pending);
  return waiting === 0 ? '' : `, and ${pluralize(waiting, 'request')} wait`;
}

async function why(session: CliSession<WhyFlags>, symptom: Symptom | undefined): Promise<void> {
  const earlier = await fetchView(session);
  await sleep(session.flags.look, undefined, { signal: session.stop });
  const view = await fetchView(session);
  let isStalled = false;
  for (const current of symptom === undefined ? SYMPTOMS : [symptom]) {
    if (current === 'slow' && isStalled) continue;
    // If no node answers, every question gets the diagnosis of a stall, which reports just that.
    const isAnswered = view.reports.size > 0;
    const [cause, healthy] = diagnose(isAnswered ? current : 'stalled', session, view, earlier);
    isStalled ||= current === 'stalled' && cause !== null && !WRITES_SUCCEED.includes(cause.code);
    const text = cause?.text ?? healthy;
    const answer = { question: current, cause: cause?.code ?? null, text, ...cause?.detail };
    await printResult(session, answer, joinLines([text]));
    if (!isAnswered) throw new CliError('unavailable');
  }
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('why')
    .summary('diagnose stalled, slow or refused requests')
    .description('Explains why nothing is written, why requests are slow, or why they are refused.')
    .addArgument(new Argument('[question]', 'the symptom to explain').choices(SYMPTOMS))
    .flags(
      durationFlag('--look', 'how long to observe the nodes', OBSERVE_MS),
      ...STATUS_QUERY_FLAGS,
    )
    .addHelpText('after', EXAMPLES)
    .run(cliHandlerWithClient('local', why, { judgesNodes: true }));
}
