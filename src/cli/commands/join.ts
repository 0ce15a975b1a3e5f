/** `tangaroa join`. */
import { InvalidArgumentError, Option } from 'commander';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { equalBytes, shortHex } from '../../base/bytes.ts';
import { mayWrite } from '../../base/role.ts';
import { isNodeId } from '../../consensus/model/ids.ts';
import { parseUserAddress } from '../../network/user-address.ts';
import { clientCertificateFile, nodeTlsFiles } from '../../network/certificates/files.ts';
import { createCertificateSigningRequest } from '../../network/certificates/requests.ts';
import { ensureEtcdClientCert } from '../../network/certificates/self-signed.ts';
import { fetchPublicFiles } from '../../network/public-files.ts';
import { describeDialError } from '../../network/web-socket.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import type { KeyFile } from '../../wire/key-file.ts';
import { CliError, interruptedError } from '../cli-error.ts';
import { clientKeyFile, SEALING_DIRECTORY } from '../../storage/key-files.ts';
import { displayPath } from '../cluster/files.ts';
import {
  describeCluster,
  isUsedDataDirectory,
  saveGenesisAndEpochs,
  openParticipantDirectory,
  keysNotInConfiguration,
  type ParticipantKeyDirectory,
} from '../cluster/participant-directory.ts';
import {
  readOrCreateKey,
  formatKeyCreationTime,
  signJoinRequest,
} from '../cluster/join-request.ts';
import { listConfigurations, type ConfigurationList } from '../cluster/members.ts';
import { normalizeNodeAddress, parseAddressArgument } from '../cluster/plan.ts';
import { DEFAULT_CLUSTER_DIRECTORY } from '../invocation.ts';
import type { CliContext, CliCommand } from '../command.ts';
import { parseClientName } from '../input/clients.ts';
import { singleValue } from '../input/values.ts';
import { sealingKeysLeftBehind } from '../output/configuration.ts';
import { toJson } from '../output/encode.ts';
import { joinLines } from '../output/text.ts';
import type { CliRuntime } from '../runtime.ts';

interface JoinFlags {
  readonly address?: string;
  readonly name?: string;
  readonly client?: string;
  readonly from?: string;
}

const EXAMPLES = `
Makes keys and prints a request, which contains no secret. Running this again prints a request with
the same keys. Parties found a cluster from their requests with init. In a running cluster, an
administrator lists a request with member add, member replace, client add or client replace. For a
listed key that lacks only its certificate, cert issue takes the request.

Then --from fetches genesis.json and epochs.json from any node. change show prints its argument.
You trust the party that gives you the fingerprint in it, so confirm it with a second party.

Examples:
  $ tangaroa join /var/lib/tangaroa --name node5 --address 10.0.0.5:7101 > node5.json
  $ tangaroa join --client shop > shop.json
  $ tangaroa join /var/lib/tangaroa --from 10.0.0.1:7101/FINGERPRINT
`;

const FETCH_MS = 60_000;

async function joinNode(cli: CliContext<JoinFlags>, directory: string): Promise<void> {
  const { flags, cwd } = cli;
  const target = path.resolve(cwd, directory);
  const shown = displayPath(target, cwd);
  if (flags.address === undefined)
    throw new CliError('usage', 'a node needs --address host:port, at which other nodes reach it', {
      hint: 'a client needs --client NAME',
    });
  const address = normalizeNodeAddress(flags.address);
  if (isUsedDataDirectory(target))
    throw new CliError('environment', `a node has already run in ${shown}`, {
      code: 'directory-exists',
      hint: 'use a new directory: a key that has signed messages must stay with its log',
    });
  const name = flags.name ?? path.basename(target).toLowerCase();
  const message = `'${name}' is not a valid name for a node: 1 to 32 of a-z, 0-9 and -`;
  if (!isNodeId(name)) throw new CliError('usage', message, { hint: 'give one with --name' });
  const file = path.join(target, NODE_KEY_FILE);
  const key = await readOrCreateKey(file, 'node', name);
  if (flags.name !== undefined && key.name !== name)
    throw new CliError('environment', `${shown} has the key of the node ${key.name}, not ${name}`, {
      code: 'directory-exists',
      hint: `use a new directory; or, if no cluster lists that key, delete ${displayPath(file, cwd)}`,
    });
  const { issuer } = nodeTlsFiles(target);
  const certificateRequest = await createCertificateSigningRequest(issuer, key.name, [
    parseUserAddress(address).host,
  ]);
  await printRequest(cli, key, address, (await formatKeyCreationTime(file)) + certificateRequest);
}

async function joinClient(runtime: CliRuntime, directory: string, name: string): Promise<void> {
  const target = path.resolve(runtime.cwd, directory);
  const key = await readOrCreateKey(clientKeyFile(target, name), 'client', name);
  const certificateRequest = await createCertificateSigningRequest(
    clientCertificateFile(target, name),
    name,
    [],
  );
  await ensureEtcdClientCert(target, name, key.secretKey);
  await printRequest(runtime, key, '', certificateRequest);
}

/** G5: fetches the genesis document and the epoch proofs from a node. `from` has the form `host:port/fingerprint`. */
async function joinFrom(runtime: CliContext, directory: string, from: string): Promise<void> {
  const [, address, expected] = /^(.+)\/([0-9a-f]{64})$/u.exec(from.trim().toLowerCase()) ?? [];
  if (address === undefined || expected === undefined)
    throw new CliError('usage', '--from is not host:port/fingerprint, with 64 hexadecimal digits', {
      hint: `any member can print it with ${runtime.program} change show`,
    });
  const target = parseAddressArgument(address);
  const home = await openParticipantDirectory(
    path.resolve(runtime.cwd, directory),
    displayPath(directory, runtime.cwd),
  );
  const signal = AbortSignal.any([runtime.stop, AbortSignal.timeout(FETCH_MS)]);
  const hint = 'check the argument of --from, or try the address of another node';
  const files = await fetchPublicFiles(target, expected, signal).catch((error: Error) => {
    if (runtime.stop.aborted) throw interruptedError(runtime.stop);
    const reason = signal.aborted ? 'no answer in time' : describeDialError(error);
    throw new CliError('unavailable', `cannot fetch from ${address}: ${reason}`, {
      hint,
      cause: error,
    });
  });
  if (!files.ok) throw new CliError('refused', `${address} ${files.reason}`, { hint });
  const { genesis, epochs } = files.value;
  const former = await saveGenesisAndEpochs(home, genesis, epochs);
  await runtime.out.write(describeCluster(home, genesis, epochs, runtime.out.style).text);
  const history = listConfigurations(genesis, epochs);
  const newest = history.at(-1) ?? genesis.configuration;
  if (former !== null)
    await runtime.err.write(`these files replace those of the cluster ${former}\n`);
  runtime.warnings.add([
    ...keysNotInConfiguration(home, newest).map(
      ({ kind, name }) =>
        `the fetched files do not list the key of the ${kind} ${name} in ${home.shown}. Once it is added, run this again with the new fingerprint`,
    ),
    ...lostSealingKeyWarnings(home, history),
  ]);
}

/** Q4: warns if a client that may write had another key before, and its new directory has no sealing keys. */
function lostSealingKeyWarnings(
  { directory, keys }: ParticipantKeyDirectory,
  history: ConfigurationList,
): readonly string[] {
  if (existsSync(path.join(directory, SEALING_DIRECTORY))) return [];
  const earlier = history.flatMap(({ clients }) => clients);
  return keys
    .filter(({ kind }) => kind === 'client')
    .filter(({ name, publicKey }) =>
      earlier.some(
        (each) =>
          each.name === name && mayWrite(each.role) && !equalBytes(each.publicKey, publicKey),
      ),
    )
    .map(({ name }) => sealingKeysLeftBehind(name));
}

function join(cli: CliContext<JoinFlags>, directory: string): Promise<void> {
  const { client, from } = cli.flags;
  if (from !== undefined) return joinFrom(cli, directory, from);
  return client === undefined ? joinNode(cli, directory) : joinClient(cli, directory, client);
}

async function printRequest(
  { out, err }: CliRuntime,
  { kind, name, secretKey }: KeyFile,
  address: string,
  certificateRequest: string,
): Promise<void> {
  const request = signJoinRequest({ join: kind, name, address, certificateRequest }, secretKey);
  await out.write(`${toJson(request)}\n`);
  await err.write(
    joinLines([
      `the key of ${name} is ${shortHex(request.publicKey)}…`,
      'send the line on standard output as an attached file: to an administrator, or to all parties of a new cluster',
    ]),
  );
}

function parseRequestedName(text: string, before: string | undefined): string {
  if (text.includes(':'))
    throw new InvalidArgumentError('This is only a name: an administrator chooses its role.');
  return parseClientName(singleValue(text, before));
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('join')
    .summary('make the keys of a node or client, to create or join a cluster')
    .description('Makes the keys of a new node or client, and prints its request to be added.')
    .argument(
      '[dir]',
      "the node's data directory; for a client, its cluster directory",
      DEFAULT_CLUSTER_DIRECTORY,
    )
    .option('-a, --address <host:port>', 'where other nodes reach this node', singleValue)
    .option('--name <name>', "the node's name (default: the directory's)")
    .flags(
      new Option('--client <name>', 'create a client with this name instead of a node')
        .argParser(parseRequestedName)
        .conflicts(['address', 'name']),
      new Option(
        '--from <host:port/fingerprint>',
        "fetch the cluster's public files from this node",
      ).conflicts(['address', 'name', 'client']),
    )
    .addHelpText('after', EXAMPLES)
    .run(join);
}
