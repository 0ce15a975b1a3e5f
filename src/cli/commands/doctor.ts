/** `tangaroa doctor`: finds problems that would keep a node from working, before it starts. */
import path from 'node:path';
import { maxOf, pushAll } from '../../base/collections.ts';
import { formatHint } from '../../base/hint.ts';
import { parseAddress } from '../../network/address.ts';
import { findCertificateChainLimit } from '../../network/tls/node-tls.ts';
import { dryRunStartup } from '../../server/startup/dry-run.ts';
import { CliError } from '../cli-error.ts';
import { displayPath } from '../cluster/files.ts';
import { findNestedDataDirectories } from '../cluster/nested-directories.ts';
import { parseAddressArgument } from '../cluster/plan.ts';
import { nodeTlsFromFlags } from '../cluster/tls.ts';
import {
  checkCertificate,
  checkNodeFiles,
  checkNodeSuspended,
  checkPermissions,
  isNodeRunning,
  readNodeForDiagnosis,
  type NodeUnderDiagnosis,
} from '../doctor/files.ts';
import { checkEtcdCertificate } from '../doctor/etcd-certificate.ts';
import { checkEtcdClient, newerOf, readEtcdClientKey } from '../doctor/etcd-client.ts';
import { warningFinding, type DoctorFinding } from '../doctor/finding.ts';
import {
  checkDisk,
  checkOpenFiles,
  checkSignatureLibrary,
  unwritableDiskFinding,
} from '../doctor/system.ts';
import { checkPeers } from '../doctor/peers.ts';
import { checkPorts } from '../doctor/ports.ts';
import { checkSealingKeys } from '../doctor/sealing.ts';
import { checkUnsafeSettings } from '../doctor/unsafe-settings.ts';
import { JSON_FLAG, START_FLAGS, type JsonFlags, type NodeFlags } from '../flags.ts';
import type { CliContext, CliCommand } from '../command.ts';
import { toNodeCommandError } from '../known-error.ts';
import { joinLines, printResult } from '../output/text.ts';

const EXAMPLES = `
Accepts the same flags as start. Changes nothing, and takes some seconds if peers are running.
Exit code 0 if there is no fault, otherwise 8.

Examples:
  $ tangaroa doctor data/dev/node2
  $ tangaroa doctor /var/lib/tangaroa --listen 0.0.0.0:7101
`;

const COLORS = { ok: 'green', warning: 'yellow', fault: 'red' } as const;
const VERDICT_WIDTH = 'warning'.length;

type DoctorFlags = NodeFlags & JsonFlags;

async function examine(
  node: NodeUnderDiagnosis,
  cli: CliContext<DoctorFlags>,
): Promise<DoctorFinding[]> {
  const { directory, self, known } = node;
  const { heartbeatIntervalMs } = known.configuration.parameters;
  const options = nodeTlsFromFlags(cli);
  let disk: DoctorFinding;
  try {
    disk = await checkDisk(directory, heartbeatIntervalMs);
  } catch (error) {
    return [unwritableDiskFinding(directory, error), checkOpenFiles()];
  }
  const runs = await isNodeRunning(directory);
  const prediction = await dryRunStartup(directory, node);
  const [files, ...logTime] = await checkNodeFiles(node, prediction);
  // This comes before the certificates, whose error for an unusable key would name a temporary copy.
  const clientKey = await readEtcdClientKey(node, cli.flags);
  const { finding: certificate, tls, refusal, client } = await checkCertificate(node, options);
  const found = [
    files,
    ...logTime,
    ...(await checkPermissions(node)),
    ...checkNodeSuspended(node),
    ...checkSealingKeys(node, cli.flags),
    disk,
    checkOpenFiles(),
    checkSignatureLibrary(),
    certificate,
    ...(await checkEtcdCertificate(node)),
    ...(await checkPorts(node, cli.flags, options, runs)),
  ];
  const limit = findCertificateChainLimit(tls, known.configuration.encrypted);
  if (limit !== null) found.push(warningFinding('runtime', limit.text, limit.advice));
  if (client !== null && client.verdict !== 'ok') found.push(client);
  if (node.genesis.document.service === 'etcd' && refusal !== null)
    found.push(warningFinding('etcd client', refusal, 'put its certificate and key there'));
  const epochs = known.copy();
  if (files.verdict === 'fault')
    found.push(
      warningFinding('peers', 'not asked', 'the node cannot start until the fault above is fixed'),
    );
  else if (certificate.verdict === 'fault')
    found.push(warningFinding('peers', 'not asked', 'they would refuse this certificate'));
  else {
    const { listen } = cli.flags;
    const listed = listen === undefined ? parseAddress(known.addressOf(self) ?? '') : null;
    const peers = await checkPeers(
      node,
      epochs,
      listed ?? parseAddressArgument(listen ?? ''),
      tls,
      runs,
    );
    pushAll(
      found,
      peers.filter(({ check }) => check !== logTime[0]?.check),
    );
  }
  const logged = prediction.type === 'opens' ? prediction.configuration : known.configuration;
  return [
    ...found,
    ...checkEtcdClient(node, clientKey, prediction, epochs.configuration),
    ...checkUnsafeSettings({
      directory,
      document: node.genesis.document,
      configuration: newerOf(logged, epochs.configuration),
      demandsTls: (tls !== null || certificate.verdict === 'fault') && options.plain !== true,
    }),
  ];
}

function formatFinding(
  { check, verdict, text, advice }: DoctorFinding,
  width: number,
  cli: CliContext<DoctorFlags>,
): string {
  const what = formatHint(text, cli) + (advice === null ? '' : `; ${formatHint(advice, cli)}`);
  return `${cli.out.style(COLORS[verdict], verdict.padEnd(VERDICT_WIDTH))}  ${check.padEnd(width)}  ${what}`;
}

async function doctor(cli: CliContext<DoctorFlags>, directory: string): Promise<void> {
  const shown = displayPath(directory, cli.cwd);
  const nested = findNestedDataDirectories(directory, cli.cwd);
  try {
    const node = await readNodeForDiagnosis(path.resolve(cli.cwd, directory));
    const findings = [
      ...nested.map(({ text, advice }) => warningFinding('directory', text, advice)),
      ...(await examine(node, cli)),
    ];
    const width = maxOf(findings.map(({ check }) => check.length));
    const text = joinLines(findings.map((finding) => formatFinding(finding, width, cli)));
    const checks = findings.map((each) => ({
      ...each,
      text: formatHint(each.text),
      advice: each.advice && formatHint(each.advice),
    }));
    await printResult(cli, { directory: shown, node: node.self, checks }, text);
    if (findings.every(({ verdict }) => verdict !== 'fault')) return;
  } catch (error) {
    const known = toNodeCommandError(error, `examine ${shown}`);
    // The files that the node lacks may be in the inner directory.
    const [first] = nested;
    if (first === undefined || !(known instanceof CliError)) throw known;
    throw known.withDetails({ hint: `${first.text}; ${first.advice}` });
  }
  throw new CliError('environment');
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('doctor')
    .summary('check a node for problems before it starts')
    .description(
      'Checks the files, disk, open files, certificate, address, peers, genesis and clock of a node before it starts, and names unsafe settings of its cluster.',
    )
    .argument('<dir>', 'the data directory of the node')
    .flags(...START_FLAGS, JSON_FLAG)
    .addHelpText('after', EXAMPLES)
    .run(doctor);
}
