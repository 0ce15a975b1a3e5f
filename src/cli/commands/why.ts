/** `tangaroa why`: explains a problem in a sentence, from the reports of all nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument } from 'commander';
import type { Cause } from '../../monitoring/health/cause.ts';
import {
  committedIn,
  cutLinksIn,
  faultsIn,
  leadershipIn,
  reachedBy,
  stateDifferences,
} from '../../monitoring/health/cluster-view.ts';
import type { ClusterView } from '../../monitoring/health/cluster-view.ts';
import { whyLogAhead } from '../../monitoring/health/log-time.ts';
import { unservedText } from '../../monitoring/health/overview.ts';
import { whyRefused } from '../../monitoring/health/refused.ts';
import { executedBetween, lastSlowLeader, whySlow } from '../../monitoring/health/slow.ts';
import { spaceIn, usedText } from '../../monitoring/health/space.ts';
import { whyStalled } from '../../monitoring/health/stalled.ts';
import { CliError } from '../cli-error.ts';
import { inSession } from '../cluster/session.ts';
import type { Session } from '../cluster/session.ts';
import { askStatus } from '../cluster/status.ts';
import { STATUS_FLAGS, durationFlag } from '../flags.ts';
import type { CliCommand } from '../command.ts';
import { counted, grouped, lines, print } from '../output/text.ts';
import { toPaste } from '../printed-commands.ts';

const LOOK_MS = 1_000;

const QUESTIONS = ['stalled', 'refused', 'slow'] as const;
type Question = (typeof QUESTIONS)[number];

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

async function look(session: Session): Promise<ClusterView> {
  const view = await askStatus(session, session.call.timeoutMs);
  session.call.signal.throwIfAborted();
  return view;
}

/** Explains the cause of a problem, or says that no cause was found. */
function answerTo(
  question: Question,
  { name, cluster, flags: { look: lookMs } }: Session,
  view: ClusterView,
  earlier: ClusterView,
): readonly [Cause | null, string] {
  switch (question) {
    case 'stalled': {
      const { term, leader } = leadershipIn(view);
      const ids = view.configuration.members.map(({ id }) => id);
      const differences = stateDifferences(view);
      const unserved = [...view.reports].flatMap(([id, report]) => {
        const text = unservedText(report);
        return text === null ? [] : [`${id} ${text}`];
      });
      const notes = [...faultsIn(view, ids), ...cutLinksIn(view), ...unserved, ...differences];
      const led = leader === null ? 'no leader is known yet in' : `${leader} leads`;
      const well = `nothing is stalled: the log is committed up to index ${grouped(committedIn(view))}, and ${led} term ${grouped(term)}`;
      const cause = whyStalled(view, earlier);
      const ahead = whyLogAhead(view);
      const noted = ahead && { ...ahead, text: [ahead.text, ...notes].join('; ') };
      return [cause ?? noted, [well, ...notes].join('; ')];
    }
    case 'slow': {
      const executed = executedBetween(view, earlier);
      const well =
        executed === 0
          ? `no request was executed in ${lookMs} ms${waitingText(view)}: ask again while the slow requests run`
          : `nothing is slow: ${counted(executed, 'request')} in ${lookMs} ms, each executed soon after it was ordered`;
      const cause = whySlow(view, earlier);
      const replaced = cause?.code === 'slow-leader' ? null : lastSlowLeader(view);
      const note = replaced === null ? '' : `; ${replaced.text}`;
      return [cause && { ...cause, text: cause.text + note }, well + note];
    }
    case 'refused': {
      const client = view.configuration.clients.find((each) => each.name === name);
      const space = spaceIn(view).map(usedText);
      const { reports, configuration } = view;
      const answering = `${reports.size} of ${counted(configuration.members.length, 'node')}`;
      const none = `${answering} answered, and none has refused a request in the last 10 minutes`;
      const well = [none, `${name} is ${client?.role ?? 'not listed'}`, ...space].join('; ');
      const keepsHistory = cluster.genesis.document.service === 'etcd';
      return [client === undefined ? null : whyRefused(view, client, keepsHistory), well];
    }
  }
}

/**
 * Describes how many requests are pending. It omits a count of zero, because clients may still be trying to reach the
 * nodes.
 */
function waitingText(view: ClusterView): string {
  const waiting = reachedBy(view, ({ core }) => core.pending);
  return waiting === 0 ? '' : `, and ${counted(waiting, 'request')} wait`;
}

async function why(session: Session, question: Question | undefined): Promise<void> {
  const earlier = await look(session);
  await sleep(session.flags.look, undefined, { signal: session.stop });
  const view = await look(session);
  let isStalled = false;
  for (const asked of question === undefined ? QUESTIONS : [question]) {
    if (asked === 'slow' && isStalled) continue;
    // If no node answers, nothing else is known.
    const isAnswered = view.reports.size > 0;
    const [cause, well] = answerTo(isAnswered ? asked : 'stalled', session, view, earlier);
    isStalled ||= asked === 'stalled' && cause !== null && cause.code !== 'log-ahead';
    const text = cause?.text ?? well;
    const answer = { question: asked, cause: cause?.code ?? null, text, ...cause?.detail };
    await print(session, answer, toPaste(lines([text]), session));
    if (!isAnswered) throw new CliError('unavailable');
  }
}

export function addCommands(program: CliCommand): void {
  program
    .command('why')
    .summary('explain in a sentence what is wrong')
    .description('Explains why nothing is written, why requests are slow, or why they are refused.')
    .addArgument(new Argument('[question]', 'what is wrong').choices(QUESTIONS))
    .flags(durationFlag('--look', 'how long to observe the nodes', LOOK_MS), ...STATUS_FLAGS)
    .addHelpText('after', EXAMPLES)
    .run(inSession('local', why));
}
