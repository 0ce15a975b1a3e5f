/** `tangaroa doctor`: finds problems that would keep a node from working, before it starts. */
import path from 'node:path';
import { parseAddress } from '../../network/address.ts';
import { CliError } from '../cli-error.ts';
import { shownPath } from '../cluster/files.ts';
import { parsePlace } from '../cluster/plan.ts';
import { nodeTls } from '../cluster/tls.ts';
import { checkCertificate, checkFiles, checkVote, isRunning, readNode } from '../doctor/files.ts';
import type { CheckedNode } from '../doctor/files.ts';
import { warning } from '../doctor/finding.ts';
import type { Finding } from '../doctor/finding.ts';
import { checkDisk, checkOpenFiles, unwritable } from '../doctor/machine.ts';
import { checkPeers } from '../doctor/peers.ts';
import { checkPorts } from '../doctor/ports.ts';
import { checkSealing } from '../doctor/sealing.ts';
import { JSON_FLAG, START_FLAGS } from '../flags.ts';
import type { Cli, CliCommand } from '../command.ts';
import { nodeError } from '../known-error.ts';
import { lines, print } from '../output/text.ts';
import type { Style } from '../output/style.ts';
import { withProgram } from '../printed-commands.ts';

const EXAMPLES = `
Accepts the same flags as start. Changes nothing, and takes some seconds if peers are running.
Exit code 0 if there is no fault, otherwise 8.

Examples:
  $ tangaroa doctor data/dev/node2
  $ tangaroa doctor /var/lib/tangaroa --listen 0.0.0.0:7101
`;

const COLORS = { ok: 'green', warning: 'yellow', fault: 'red' } as const;
const VERDICT_WIDTH = 'warning'.length;

async function examine(node: CheckedNode, cli: Cli): Promise<Finding[]> {
  const { directory, self, known } = node;
  const { heartbeatIntervalMs } = known.configuration.parameters;
  const options = nodeTls(cli);
  let disk: Finding;
  try {
    disk = await checkDisk(directory, heartbeatIntervalMs);
  } catch (error) {
    return [unwritable(directory, error), checkOpenFiles()];
  }
  const runs = await isRunning(directory);
  const [files, ...logTime] = await checkFiles(node);
  const { finding: certificate, tls, refusal, client } = await checkCertificate(node, options);
  const found = [
    files,
    ...logTime,
    ...checkVote(node),
    ...checkSealing(node),
    disk,
    checkOpenFiles(),
    certificate,
    ...(await checkPorts(node, cli.flags, options, runs)),
  ];
  if (client !== null && client.verdict !== 'ok') found.push(client);
  if (cli.flags.etcd !== undefined && refusal !== null)
    found.push(warning('etcd client', refusal, 'make one there'));
  if (files.verdict === 'fault')
    return [
      ...found,
      warning('peers', 'not asked', 'a node with this fault stops before it dials them'),
    ];
  if (certificate.verdict === 'fault')
    return [...found, warning('peers', 'not asked', 'they would refuse this certificate')];
  const { listen } = cli.flags;
  const listed = listen === undefined ? parseAddress(known.addressOf(self) ?? '') : null;
  const peers = await checkPeers(node, listed ?? parsePlace(listen ?? ''), tls, runs);
  return [...found, ...peers.filter(({ check }) => check !== logTime[0]?.check)];
}

function lineOf({ check, verdict, text, advice }: Finding, width: number, style: Style): string {
  const what = advice === null ? text : `${text}; ${advice}`;
  return `${style(COLORS[verdict], verdict.padEnd(VERDICT_WIDTH))}  ${check.padEnd(width)}  ${what}`;
}

async function doctor(cli: Cli, directory: string): Promise<void> {
  const shown = shownPath(directory, cli.cwd);
  try {
    const node = await readNode(path.resolve(cli.cwd, directory));
    const findings = await examine(node, cli);
    const width = Math.max(...findings.map(({ check }) => check.length));
    const text = lines(findings.map((finding) => lineOf(finding, width, cli.out.style)));
    const fields = { directory: shown, node: node.self, checks: findings };
    await print(cli, fields, withProgram(text, cli.program));
    if (findings.some(({ verdict }) => verdict === 'fault')) throw new CliError('environment');
  } catch (error) {
    throw nodeError(error, `examine ${shown}`);
  }
}

export function addCommands(program: CliCommand): void {
  program
    .command('doctor')
    .summary('find what would keep a node from working')
    .description(
      'Checks the files, disk, open files, certificate, address, peers, genesis and clock of a node before it starts.',
    )
    .argument('<dir>', 'the data directory of the node')
    .flags(...START_FLAGS, JSON_FLAG)
    .addHelpText('after', EXAMPLES)
    .run(doctor);
}
