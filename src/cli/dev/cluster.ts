/** The cluster of `dev`. The first run creates it, and later runs find it again. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { shellQuote } from '../../base/text.ts';
import type { ProtocolName } from '../../wire/protocol.ts';
import type { ServiceName } from '../../wire/service.ts';
import { DEFAULT_CLUSTER_DIRECTORY } from '../invocation.ts';
import { NEW_CLUSTER_PARAMETERS, type Member } from '../../consensus/model/configuration.ts';
import { parseAddress } from '../../network/address.ts';
import { ROOT_CERTIFICATE_FILE } from '../../network/certificates/files.ts';
import { findFreePorts, isPortFree } from '../../network/free-ports.ts';
import { REMOVAL_REASON_FILE } from '../../storage/data-directory.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import { CliError } from '../cli-error.ts';
import {
  GENESIS_FILE,
  loadClusterFiles,
  displayPath,
  type ClusterFiles,
} from '../cluster/files.ts';
import { createClusterFiles } from '../cluster/create.ts';
import {
  DEFAULT_NODE_PORT,
  defaultClients,
  planNodesAtPorts,
  consecutivePorts,
} from '../cluster/plan.ts';
import type { CliContext } from '../command.ts';
import { ETCD_PORT, DEFAULT_NODE_COUNT, type JsonFlags, type LogLevelFlags } from '../flags.ts';

const HOST = '127.0.0.1';

export interface DevFlags extends LogLevelFlags, JsonFlags {
  readonly nodes?: number;
  /** The port of the first node; 0 chooses free ports. */
  readonly port?: number;
  readonly dir: string;
  readonly protocol?: ProtocolName;
  readonly service?: ServiceName;
  readonly tls?: boolean;
  readonly import?: string;
  readonly once?: boolean;
  readonly timeout: number;
}

export interface DevCluster {
  readonly cluster: ClusterFiles;
  readonly nodes: readonly Member[];
  readonly isNew: boolean;
  /**
   * The admin ports and etcd ports, in the order of the nodes. `etcd` is empty if the cluster does not serve the etcd
   * API.
   */
  readonly ports: Readonly<Record<'admin' | 'etcd', readonly number[]>>;
}

/**
 * The nodes that run on this machine: those with which the cluster was created, and those that joined later with a
 * directory beside the others. Removed nodes are left out.
 */
function nodesHere({ directory, genesis, configuration }: ClusterFiles): readonly Member[] {
  const isThere = (...names: readonly string[]): boolean =>
    existsSync(path.join(directory, ...names));
  return configuration.members.filter(({ id }) => {
    const isFirst = genesis.configuration.voters.includes(id);
    return (isFirst || isThere(id, NODE_KEY_FILE)) && !isThere(id, REMOVAL_REASON_FILE);
  });
}

/** Throws if a flag contradicts the existing cluster, which `dev` cannot change. */
function refuseConflictingFlags(
  { genesis, directory }: ClusterFiles,
  nodes: readonly Member[],
  flags: DevFlags,
  shown: string,
): void {
  const { protocol, service = 'key-value' } = genesis.document;
  const { address = '' } = nodes[0] ?? {};
  const refuse = (flag: string, is: string): never => {
    const hint = 'omit the flag, or choose another --dir';
    throw new CliError('usage', `${flag}, but the cluster in ${shown} ${is}`, { hint });
  };
  if (flags.protocol !== undefined && flags.protocol !== protocol)
    refuse(`--protocol ${flags.protocol}`, `runs ${protocol}`);
  if (flags.service !== undefined && flags.service !== service)
    refuse(`--service ${flags.service}`, `serves ${service}`);
  if (flags.nodes !== undefined && flags.nodes !== nodes.length)
    refuse(`--nodes ${flags.nodes}`, `has ${nodes.length}`);
  if (flags.tls === true && !existsSync(path.join(directory, ROOT_CERTIFICATE_FILE)))
    refuse('--tls', 'has no certificates');
  if (flags.port !== undefined && flags.port !== 0 && !address.endsWith(`:${flags.port}`))
    refuse(`--port ${flags.port}`, `begins at ${address}`);
}

/** Rebuilds the user's `dev` command for a hint, with this directory and `--port 0`. */
function formatDevCommand(dir: string, { program, flags }: CliContext<DevFlags>): string {
  const { nodes, protocol, service, tls, once } = flags;
  const given = Object.entries({ nodes, protocol, service, tls, import: flags.import, once })
    .filter(([, value]) => value !== undefined)
    .map(([flag, value]) =>
      value === true ? ` --${flag}` : ` --${flag} ${shellQuote(`${value}`)}`,
    );
  const dirFlag = dir === DEFAULT_CLUSTER_DIRECTORY ? '' : ` --dir ${shellQuote(dir)}`;
  return `${program} dev${given.join('')}${dirFlag} --port 0`;
}

/**
 * Finds or creates the cluster, and checks that its ports are free.
 *
 * @throws CliError `environment` if a port is taken or the directory cannot be written
 */
export async function findOrCreateDevCluster(cli: CliContext<DevFlags>): Promise<DevCluster> {
  const { flags, cwd } = cli;
  const directory = path.resolve(cwd, flags.dir);
  const isNew = !existsSync(path.join(directory, GENESIS_FILE));
  if (isNew) {
    const {
      nodes: count = DEFAULT_NODE_COUNT,
      port = DEFAULT_NODE_PORT,
      protocol = 'tangaroa',
    } = flags;
    const ports = port === 0 ? await findFreePorts(HOST, count) : consecutivePorts(port, count);
    const voters = planNodesAtPorts(HOST, ports);
    await refuseTakenPorts(
      voters,
      `stop it, or use other ports: ${formatDevCommand(flags.dir, cli)}`,
    );
    const [clients, parameters] = [defaultClients(), NEW_CLUSTER_PARAMETERS];
    const trustDomain = flags.tls === true ? 'dev' : undefined;
    const { service } = flags;
    const plan = { protocol, service, name: 'dev', voters, clients, parameters, trustDomain };
    await createClusterFiles(cli, directory, plan);
  }
  const cluster = await loadClusterFiles(directory, cwd);
  const nodes = nodesHere(cluster);
  refuseConflictingFlags(cluster, nodes, flags, displayPath(directory, cwd));
  const another = formatDevCommand('data/other', cli);
  if (!isNew)
    await refuseTakenPorts(
      nodes,
      `stop it (is this cluster running already?), or run another: ${another}`,
    );
  const ports = await chooseDevPorts(nodes, cluster.genesis.document.service === 'etcd');
  return { cluster, nodes, isNew, ports };
}

/** By default, a node's admin port is its peer port plus this offset. */
const ADMIN_OFFSET = 1_000;

/**
 * Chooses the admin and etcd ports. If any default admin port is in use, all nodes get free admin ports instead. The
 * same holds for the etcd ports.
 */
export async function chooseDevPorts(
  nodes: readonly { readonly address: string }[],
  isEtcd: boolean,
): Promise<DevCluster['ports']> {
  const admin = nodes.map(({ address }) => (parseAddress(address)?.port ?? 0) + ADMIN_OFFSET);
  const etcd = isEtcd ? nodes.map((_, at) => ETCD_PORT + at) : [];
  const others = await findFreePorts(HOST, admin.length + etcd.length);
  const choose = async (usual: readonly number[]): Promise<readonly number[]> => {
    for (const port of usual)
      if (port > 65_535 || !(await isPortFree(HOST, port))) return others.splice(0, usual.length);
    return usual;
  };
  return { admin: await choose(admin), etcd: await choose(etcd) };
}

/**
 * Fails early if a node's address is in use, before anything is created or started.
 *
 * @throws CliError `environment`, code `address-in-use`
 */
async function refuseTakenPorts(
  nodes: readonly { readonly address: string }[],
  hint: string,
): Promise<void> {
  for (const node of nodes) {
    if (!(await isAddressInUse(node))) continue;
    const message = `${node.address} is taken by another process`;
    throw new CliError('environment', message, { code: 'address-in-use', hint });
  }
}

export async function isAddressInUse({ address }: { readonly address: string }): Promise<boolean> {
  const parsed = parseAddress(address);
  return parsed !== null && !(await isPortFree(parsed.host, parsed.port));
}
