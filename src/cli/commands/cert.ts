/** `tangaroa cert create|request|issue|accept`. */
import { memberOf } from '../../consensus/model/configuration.ts';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { toHex } from '../../base/bytes.ts';
import { readKeyFile } from '../../storage/key-files.ts';
import { parseUserAddress } from '../../network/user-address.ts';
import { domainOf } from '../../network/certificates/authority.ts';
import { installCertificate } from '../../network/certificates/install.ts';
import {
  nodeTlsFiles,
  readRootCa,
  renewNodeCertificates,
} from '../../network/certificates/files.ts';
import {
  signCertRequest,
  validateCertRequest,
  createCertificateSigningRequest,
} from '../../network/certificates/requests.ts';
import { decodeText } from '../../platform/text-file.ts';
import { pemBlocks } from '../../network/tls/pem.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import { CliError, withErrorContext } from '../cli-error.ts';
import {
  issueMissingTlsCerts,
  readJoinCertificateRequest,
  refuseImpersonatingCsr,
  sharedHostWarnings,
} from '../cluster/certificates.ts';
import { loadClusterFiles, displayPath } from '../cluster/files.ts';
import { readJoinRequest } from '../cluster/join-request.ts';
import { listConfigurations } from '../cluster/members.ts';
import { parseHostArgument, trustDomainOf, trustDomainWarnings } from '../cluster/plan.ts';
import {
  CLUSTER_FLAG,
  JSON_FLAG,
  TRUST_DOMAIN_FLAG,
  type JsonFlags,
  type ClusterFlags,
} from '../flags.ts';
import type { CliContext, CliCommand } from '../command.ts';
import { collectFlagValues } from '../input/values.ts';
import { toNodeCommandError } from '../known-error.ts';
import { joinLines, printResult } from '../output/text.ts';

const EXAMPLES = `
A cluster made with init --tls already has its certificates. A node or client that joins later
requests one with tangaroa join, and gets it from member add or client add if these run where
ca.key is. Secret keys never leave the machine on which they were made.

Examples:
  $ tangaroa cert create -c cluster            # for a cluster that runs without TLS
  $ tangaroa cert issue node5.json -c cluster > node5.answer        # what join printed

To replace the certificates of a node that has already run:
  $ tangaroa cert request /var/lib/tangaroa > node5.request         # on its machine
  $ tangaroa cert issue node5.request -c cluster > node5.answer     # where ca.key is
  $ tangaroa cert accept /var/lib/tangaroa node5.answer             # on its machine
`;

interface CreateFlags extends ClusterFlags, JsonFlags {
  readonly trustDomain?: string;
}

async function create(cli: CliContext<CreateFlags>): Promise<void> {
  const { directory, configuration, genesis } = await loadClusterFiles(cli.flags.cluster, cli.cwd);
  const { members } = configuration;
  const clients = configuration.clients.map((each) => ({
    ...each,
    publicKey: toHex(each.publicKey),
  }));
  const domain = cli.flags.trustDomain ?? trustDomainOf(genesis.document.name);
  const root = cli.flags.trustDomain === undefined ? null : await readRootCa(directory);
  if (root !== null && domainOf(root) !== `spiffe://${domain}`)
    throw new CliError(
      'usage',
      `the root certificate of this cluster is for the trust domain ${domainOf(root)}, not ${domain}`,
      {
        hint: 'omit --trust-domain. docs/tls.md says how to change to another authority',
      },
    );
  const made = await issueMissingTlsCerts(directory, domain, members, clients);
  const shown = displayPath(directory, cli.cwd);
  const notes =
    made.length === 0
      ? [`all nodes and clients in ${shown} have certificates`]
      : [
          `made certificates in ${shown}: copy <node>/tls into each node's data directory, and`,
          'clients/<name>.pem and ca.pem to those who have the keys of clients. Keep ca.key offline.',
        ];
  if (made.length > 0) cli.warnings.add(trustDomainWarnings(cli.flags.trustDomain));
  await printResult(cli, { directory: shown, made }, joinLines(made), notes);
}

interface RequestFlags {
  readonly host?: readonly string[];
}

async function request(cli: CliContext<RequestFlags>, directory: string): Promise<void> {
  const { host } = cli.flags;
  const home = path.resolve(cli.cwd, directory);
  const { name } = await readKeyFile(path.join(home, NODE_KEY_FILE), 'node');
  const hosts = host?.map(parseHostArgument) ?? (await hostsOf(name, directory, cli.cwd));
  await cli.out.write(
    await createCertificateSigningRequest(nodeTlsFiles(home).issuer, name, hosts),
  );
}

async function hostsOf(name: string, directory: string, cwd: string): Promise<readonly string[]> {
  const { configuration } = await loadClusterFiles(directory, cwd);
  const address = memberOf(configuration, name)?.address;
  if (address !== undefined) return [parseUserAddress(address).host];
  throw new CliError('usage', `${name} is not a member yet, so its address is unknown`, {
    hint: 'give the name or the address by which others reach it with --host',
  });
}

async function issue(cli: CliContext<ClusterFlags>, file: string): Promise<void> {
  const { directory, genesis, epochs, configuration } = await loadClusterFiles(
    cli.flags.cluster,
    cli.cwd,
  );
  const bytes = await readFile(path.resolve(cli.cwd, file));
  const decoded = decodeText(bytes);
  const order =
    decoded.ok && decoded.text.trimStart().startsWith('{')
      ? await readJoinCertificateRequest(
          directory,
          await readJoinRequest(file, null, cli, listConfigurations(genesis, epochs)),
          file,
        )
      : await validateCertRequest(directory, pemBlocks(bytes)[0]?.pem ?? '', file);
  const { name, hosts } = order.candidate;
  refuseImpersonatingCsr(order.candidate, configuration, file);
  await cli.out.write(await signCertRequest(order));
  const where = hosts.length === 0 ? '' : ` at ${hosts.join(', ')}`;
  cli.warnings.add(sharedHostWarnings(order.candidate, configuration));
  await cli.err.write(`certified ${name}${where}\n`);
}

async function accept(cli: CliContext, directory: string, file: string): Promise<void> {
  const home = path.resolve(cli.cwd, directory);
  const { name } = await readKeyFile(path.join(home, NODE_KEY_FILE), 'node');
  const { ca, issuer } = nodeTlsFiles(home);
  const answer = await readFile(path.resolve(cli.cwd, file));
  const ignored = await installCertificate(answer, file, { ca, own: issuer });
  for (const authority of ignored)
    cli.warnings.add([
      `${file} also contains the certificate authority ${authority}, which stays untrusted because your root did not sign it`,
    ]);
  await renewNodeCertificates(home, name);
  await cli.err.write(`${name} has its certificates in ${path.join(directory, 'tls')}\n`);
}

export function registerCliCommands(program: CliCommand): void {
  const cert = program
    .command('cert')
    .summary('make certificates for TLS')
    .description('Makes certificates for nodes and clients, so that links use TLS.')
    .addHelpText('after', EXAMPLES);

  cert
    .command('create')
    .description('Makes the missing certificates of a cluster, including the root.')
    .flags(CLUSTER_FLAG, TRUST_DOMAIN_FLAG, JSON_FLAG)
    .run((cli: CliContext<CreateFlags>) => withErrorContext('make certificates', create(cli)));

  cert
    .command('request')
    .description("Prints a node's certificate request.")
    .argument('<dir>', 'the data directory of the node')
    .option(
      '--host <host>',
      'host name or address of the node (default: its listed address); repeat it',
      collectFlagValues,
    )
    .run((cli: CliContext<RequestFlags>, directory: string) =>
      request(cli, directory).catch((error: unknown) => {
        throw toNodeCommandError(error, 'create a certificate request');
      }),
    );

  cert
    .command('issue')
    .description("Issues a certificate for a request, signed with the cluster's ca.key.")
    .argument('<file>', 'the output of tangaroa join or cert request')
    .flags(CLUSTER_FLAG)
    .run((cli: CliContext<ClusterFlags>, file: string) =>
      withErrorContext(`answer ${file}`, issue(cli, file)),
    );

  cert
    .command('accept')
    .description('Installs issued certificates in the data directory. No restart is needed.')
    .argument('<dir>', 'the data directory of the node')
    .argument('<file>', 'the output of cert issue')
    .run((cli: CliContext, directory: string, file: string) =>
      accept(cli, directory, file).catch((error: unknown) => {
        throw toNodeCommandError(error, `accept ${file}`);
      }),
    );
}
