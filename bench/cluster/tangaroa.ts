/** This project's own nodes, started like a user's: `tangaroa init`, then `tangaroa start` for each. */
import { basename, dirname, join } from 'node:path';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { BenchSubject, ClusterStartContext, RunningCluster } from '../contract.ts';
import { compiledModuleUrl, TANGAROA_PROGRAM } from '../paths.ts';
import { runTangaroaCommand } from './command.ts';
import { startNodeCluster } from './node-cluster.ts';

const ETCD_DRIVER = compiledModuleUrl('load/drivers/etcd');
const DRIVER = compiledModuleUrl('load/drivers/tangaroa');

const nodeNames = (count: number) => Array.from({ length: count }, (_, at) => `node${at + 1}`);
const clientNames = (count: number) => Array.from({ length: count }, (_, at) => `writer${at + 1}`);

/** How a cluster differs from the one that a user would start. */
interface ClusterVariant {
  protocol?: 'tangaroa' | 'raft';
  service?: 'key-value' | 'etcd';
  tls?: boolean;
  /** The program that each node runs. */
  program?: URL;
  argsOf?: (nodeDirectory: string) => readonly string[];
  driver?: URL;
  /** Further fields for the driver's `target`. */
  extraTarget?: Readonly<Record<string, unknown>>;
}

const startArgs = (nodeDirectory: string): readonly string[] => ['start', nodeDirectory];

/** The folder that `tangaroa init` made for the cluster. */
export const clusterDirectoryOf = ({ target }: RunningCluster) =>
  dirname((target as { genesisFile: string }).genesisFile);

/** Starts nodes with an etcd API each, with the driver for etcd. */
export async function startEtcdApi(
  directory: string,
  nodes: number,
  context: ClusterStartContext,
): Promise<RunningCluster> {
  const ports = await findFreePorts('127.0.0.1', nodes);
  const names = nodeNames(nodes);
  const endpoints = names.map((name, at) => ({ name, url: `http://127.0.0.1:${ports[at]}` }));
  const start = tangaroaStarter({
    service: 'etcd',
    driver: ETCD_DRIVER,
    extraTarget: { endpoints },
    argsOf: (node) => [...startArgs(node), `--etcd=${ports[names.indexOf(basename(node))]}`],
  });
  return start(directory, nodes, context);
}

export function tangaroaStarter({
  protocol = 'tangaroa',
  service = 'key-value',
  tls = false,
  program = TANGAROA_PROGRAM,
  argsOf = startArgs,
  driver = DRIVER,
  extraTarget = {},
}: ClusterVariant): BenchSubject['start'] {
  return async (directory, nodes, { children, clientKeys, relayPorts }) => {
    const cluster = join(directory, 'cluster');
    const names = nodeNames(nodes);
    const ports = await findFreePorts('127.0.0.1', nodes);
    const advertised = (await relayPorts?.(ports)) ?? ports;
    const clients = clientNames(clientKeys);
    const init = [
      ...['init', cluster, '--protocol', protocol, '--service', service],
      ...(tls ? ['--tls'] : []),
      ...names.map((name, at) => `--address=${name}=127.0.0.1:${advertised[at]}`),
      ...clients.map((name) => `--client=${name}:writer`),
      '--client=admin:admin',
    ];
    await runTangaroaCommand(directory, init, { children }).done;
    const target = {
      ...extraTarget,
      genesisFile: join(cluster, 'genesis.json'),
      ...(tls ? { caFile: join(cluster, 'ca.pem') } : {}),
      keyFiles: clients.map((name) => join(cluster, 'clients', `${name}.key`)),
    };
    const listenArgs = (at: number) =>
      relayPorts === undefined ? [] : [`--listen=127.0.0.1:${ports[at]}`];
    const programs = names.map((name, at) => ({
      name,
      program,
      args: [...argsOf(join(cluster, name)), ...listenArgs(at)],
    }));
    return startNodeCluster(directory, programs, { driver, target }, children);
  };
}
