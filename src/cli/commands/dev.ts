/** `tangaroa dev`: runs a whole cluster on this machine, with a process for each node. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { groupDigits, shellQuote } from '../../base/text.ts';
import { DEFAULT_CLUSTER_DIRECTORY } from '../invocation.ts';
import { quorumSize } from '../../consensus/model/quorum.ts';
import { describeStateDifferences } from '../../health/divergence.ts';
import { faultModelOf } from '../../wire/protocol.ts';
import { CliError, interruptedError } from '../cli-error.ts';
import {
  loadClusterFiles,
  LOGS_DIRECTORY,
  displayPath,
  type ClusterFiles,
} from '../cluster/files.ts';
import { findClientForExamplePut } from '../cluster/create.ts';
import { DEFAULT_NODE_PORT } from '../cluster/plan.ts';
import { withClient, type CliSession } from '../cluster/session.ts';
import { fetchClusterStatus, areNodesInSync, type ClusterStatus } from '../cluster/status.ts';
import {
  findOrCreateDevCluster,
  isAddressInUse,
  type DevCluster,
  type DevFlags,
} from '../dev/cluster.ts';
import { NodeSupervisor, type SupervisedNode } from '../dev/supervisor.ts';
import {
  JSON_FLAG,
  LOG_LEVEL_FLAG,
  NODE_COUNT_FLAG,
  durationFlag,
  protocolFlag,
  serviceFlag,
} from '../flags.ts';
import type { CliContext, CliCommand } from '../command.ts';
import { openInput, type InputSource } from '../input/source.ts';
import { integerParser } from '../input/values.ts';
import { joinLines, printResult } from '../output/text.ts';
import { faultToleranceWarnings, statusJson, statusNotes, statusTable } from '../output/status.ts';
import { formatTable, rightAlignedColumn } from '../output/table.ts';
import { messageWithHint } from '../report-error.ts';
import { waitForAbort } from '../stop.ts';
import { extendCliRuntime } from '../runtime.ts';
import { importWithProgress } from './import.ts';

const POLL_MS = 100;
const TIMEOUT_MS = 60_000;
/**
 * The client that `dev` itself uses. The user's commands use another one, so that they and `dev --import` do not wait
 * for each other.
 */
const DEV_CLIENT = 'admin';

const EXAMPLES = `
The nodes listen on 127.0.0.1 only. A second run continues with the same data. Ctrl-C stops all
nodes. If a node dies, the others continue, and the command to start it again is printed. With
--import, the exit code is 10 if any state digest differs.

Examples:
  $ tangaroa dev
  $ tangaroa dev --nodes 7 --port 7201 --dir data/seven
  $ tangaroa dev --protocol raft --nodes 3 --port 7301 --dir data/raft
  $ tangaroa dev --service etcd --dir data/etcd
  $ tangaroa dev --import records.jsonl --once
`;

interface DevContext extends CliContext<DevFlags>, DevCluster {
  /** The cluster's directory as the user would type it. */
  readonly shown: string;
  readonly supervisor: NodeSupervisor;
}

/**
 * Polls the nodes until `condition` holds. If a node dies or the time runs out, the error message begins with `what`.
 */
async function waitFor(
  { flags, stop, supervisor }: DevContext,
  session: CliSession,
  what: string,
  condition: (cluster: ClusterStatus) => boolean,
): Promise<ClusterStatus> {
  const deadlineMs = performance.now() + flags.timeout;
  for (;;) {
    const cluster = await fetchClusterStatus(session);
    if (stop.aborted) throw interruptedError(stop);
    if (condition(cluster)) return cluster;
    const exit = supervisor.hasLostNode ? 'node-died' : 'unavailable';
    if (exit === 'node-died' || performance.now() > deadlineMs) {
      const states = cluster.nodes.map(({ id, report: reported }) =>
        reported === null
          ? `${id} does not answer`
          : `${id} has applied ${reported.applied.index} of ${cluster.committed} entries`,
      );
      const hint = 'see the logs of the nodes';
      throw new CliError(exit, `${what}: ${states.join(', ')}`, { code: 'not-even', hint });
    }
    await sleep(POLL_MS);
  }
}

async function printStarted(running: DevContext, leader: string): Promise<void> {
  const { err, cluster, nodes, isNew, shown, supervisor } = running;
  const { protocol } = cluster.genesis.document;
  const [first, last] = [nodes[0]?.address, nodes.at(-1)?.address];
  const who =
    nodes.length === 1
      ? `1 node runs at ${first}`
      : `${nodes.length} nodes run at ${first} … ${last}`;
  const data = `${isNew ? 'new' : 'the'} data in ${shown}`;
  const text = `${who} on ${data}; ${leader} leads. Logs: ${path.join(shown, LOGS_DIRECTORY)}`;
  const pids = [...supervisor.pids].map(([id, pid]) => `${id} ${pid}`).join(', ');
  const warnings = faultToleranceWarnings(protocol, nodes.length);
  await err.write(joinLines([text, `Process ids: ${pids}`, ...warnings]));
}

/**
 * The commands that `dev` suggests. A client that is limited to a prefix passes a `key` under that prefix, and gets
 * only `put` and `get`.
 */
export function exampleCommands(key = 'greeting'): readonly string[] {
  const common = [`put ${shellQuote(key)} 'kia ora'`, `get ${shellQuote(key)}`];
  return key === 'greeting' ? [...common, 'increment visits', 'scan --limit 10'] : common;
}

async function printSuggestions({
  err,
  program,
  flags,
  shown,
  ports,
  cluster,
}: DevContext): Promise<void> {
  const clusterFlag =
    flags.dir === DEFAULT_CLUSTER_DIRECTORY ? '' : ` --cluster ${shellQuote(shown)}`;
  const { clients } = cluster.genesis.document;
  // Commands use the client `writer` by default, so they need no `--key` if it exists.
  const isUsual = clients.some(({ name, role }) => name === 'writer' && role === 'writer');
  const writer = isUsual ? null : findClientForExamplePut(cluster.directory, clients);
  const at = writer === null ? clusterFlag : `${clusterFlag} --key ${writer.name}`;
  const own = (command: string): string => `${program} ${command}${at}`;
  const ofEtcd = (command: string): string =>
    `etcdctl --endpoints=${ports.etcd.map((port) => `127.0.0.1:${port}`).join()} ${command}`;
  const commands =
    ports.etcd.length === 0
      ? exampleCommands(writer?.key).map(own)
      : ["put greeting 'kia ora'", 'get greeting', 'watch greeting'].map(ofEtcd);
  const [first, ...others] = ports.admin;
  // Lists the other dashboards, too, in case the user kills the first node.
  const more = others.length === 0 ? '' : ` (other nodes: ${others.join(', ')})`;
  await err.write(
    joinLines([
      `Dashboard: http://127.0.0.1:${first}/${more}`,
      'Try, in another terminal:',
      ...[...commands, own('status')].map((command) => `  ${err.style('bold', command)}`),
      'Ctrl-C stops all nodes.',
    ]),
  );
}

async function importAndCompare(
  running: DevContext,
  session: CliSession,
  source: InputSource,
): Promise<void> {
  const summary = await importWithProgress(running, session.client, source);
  const view = await waitFor(
    running,
    session,
    'the nodes did not reach the same log index',
    areNodesInSync,
  );
  const { records, elapsedMs, recordsPerSecond } = summary;
  const { style } = running.out;
  const columns = [
    rightAlignedColumn('records'),
    rightAlignedColumn('seconds'),
    rightAlignedColumn('records/s'),
  ];
  const row = [groupDigits(records), (elapsedMs / 1_000).toFixed(1), groupDigits(recordsPerSecond)];
  const text = `${formatTable(columns, [row], style)}\n${statusTable(view, style)}`;
  await printResult(running, { ...summary, ...statusJson(view) }, text);
  if (describeStateDifferences(view).length === 0) return;
  await running.err.write(joinLines(statusNotes(view, running)));
  throw new CliError('diverged');
}

async function run(running: DevContext, source: InputSource | null): Promise<void> {
  const { cluster, supervisor } = running;
  await supervisor.start();
  const isListed = cluster.genesis.document.clients.some(({ name }) => name === DEV_CLIENT);
  const key = isListed ? { key: DEV_CLIENT } : {};
  const flags = { ...running.flags, ...key, cluster: cluster.genesisFile };
  const use = source === null ? 'local' : 'ordered';
  await withClient(
    extendCliRuntime(running, { flags }),
    use,
    async (session) => {
      const isLed = ({ hasQuorum, leader }: ClusterStatus): boolean => hasQuorum && leader !== null;
      const { leader } = await waitFor(running, session, 'the nodes did not elect a leader', isLed);
      await printStarted(running, leader ?? '');
      if (source !== null) await importAndCompare(running, session, source);
    },
    { isImport: true },
  );
  if (flags.once === true) return;
  await printSuggestions(running);
  await supervisor.ended();
}

/**
 * Describes whether a quorum of voters is still running. It probes their ports, because the user may have restarted
 * some by hand.
 */
async function describeQuorum({ genesis, configuration }: ClusterFiles): Promise<string> {
  const { voters, members } = configuration;
  const quorum = quorumSize(voters.length, faultModelOf(genesis.document.protocol));
  const voting = members.filter(({ id }) => voters.includes(id));
  const listening = await Promise.all(voting.map(isAddressInUse));
  const left = listening.filter(Boolean).length;
  return left >= quorum
    ? 'the other nodes keep running'
    : `${left} of ${voters.length} nodes are still running, and writes need ${quorum}`;
}

async function dev(cli: CliContext<DevFlags>): Promise<void> {
  const { flags, cwd, err, program, stop } = cli;
  if (flags.once === true && flags.import === undefined)
    throw new CliError('usage', '--once needs --import FILE: it ends when the import is done');
  const source = flags.import === undefined ? null : await openInput(flags.import, cli);
  const made = await findOrCreateDevCluster(cli);
  const { cluster, nodes, ports } = made;
  const shown = displayPath(cluster.directory, cwd);
  const started = nodes.map(({ id }, at): SupervisedNode => {
    const etcd = ports.etcd[at];
    const more = etcd === undefined ? [] : ['--etcd', `${etcd}`];
    return {
      id,
      directory: path.join(shown, id),
      flags: ['--admin', `${ports.admin[at]}`, ...more],
    };
  });
  const onDeath = async (
    { directory, flags: own }: SupervisedNode,
    error: CliError,
  ): Promise<void> => {
    // The configuration may have changed since the start.
    const left = await describeQuorum(
      await loadClusterFiles(cluster.directory, cwd).catch(() => cluster),
    );
    const command = [program, 'start', shellQuote(directory), ...own].join(' ');
    // Suggests no restart for a node with damaged files, because it would fail again, and its error message already
    // says what to do.
    const next = error.exit === 'damaged' ? '' : `; start it again in another terminal: ${command}`;
    await err.write(`${messageWithHint(error)}; ${left}${next}\n`);
  };
  const logDirectory = path.join(shown, LOGS_DIRECTORY);
  const { logLevel } = flags;
  const supervisor = new NodeSupervisor({ nodes: started, logDirectory, logLevel, onDeath }, cli);
  cli.onExit(() => supervisor.killAll());
  try {
    const stopped = waitForAbort(stop).then(() => Promise.reject(interruptedError(stop)));
    const running = extendCliRuntime(cli, { ...made, shown, supervisor });
    await Promise.race([run(running, source), stopped]);
    if (supervisor.hasLostNode) throw new CliError('node-died');
  } catch (error) {
    // Ctrl-C is the normal end of `dev`. Only an interrupted import is an error.
    if (!stop.aborted || flags.once === true) throw error;
  } finally {
    // The write is not awaited, so that a slow reader does not delay the shutdown.
    if (supervisor.running > 0) void err.write('stopping the nodes\n');
    await supervisor.stop();
  }
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('dev')
    .summary('run a whole cluster on this machine')
    .description('Runs a cluster on this machine, with a process for each node, until Ctrl-C.')
    .flags(NODE_COUNT_FLAG)
    .option(
      '-p, --port <port>',
      `port of the first node, 0 for free ones (default: ${DEFAULT_NODE_PORT})`,
      integerParser(0, 65_535),
    )
    .option('-d, --dir <dir>', 'the data directory of the cluster', DEFAULT_CLUSTER_DIRECTORY)
    .flags(protocolFlag(), serviceFlag())
    .option('--tls', 'make certificates for a new cluster, which then only accepts TLS')
    .option('--import <file>', 'import these records, as import does, and compare the states')
    .option('--once', 'exit when the import is done')
    .flags(
      LOG_LEVEL_FLAG,
      durationFlag('--timeout', 'how long to wait for the nodes', TIMEOUT_MS),
      JSON_FLAG,
    )
    .addHelpText('after', EXAMPLES)
    .run((cli: CliContext<DevFlags>) => cli.serve(() => dev(cli)));
}
