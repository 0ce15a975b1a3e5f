/** This project's own nodes, started like a user's: `tangaroa init`, then `tangaroa start` for each. */
import { basename, dirname, join } from 'node:path';
import { run } from './command.ts';
import { startNodeCluster } from './node-cluster.ts';
import { freePorts } from '../../src/network/free-ports.ts';
import type { Cluster, StartContext, Subject } from '../contract.ts';
import { compiledModuleUrl, TANGAROA_PROGRAM } from '../paths.ts';

const ETCD_DRIVER = compiledModuleUrl('load/drivers/etcd');
const DRIVER = compiledModuleUrl('load/drivers/tangaroa');

const nodeNames = (count: number) => Array.from({ length: count }, (_, at) => `node${at + 1}`);
const clientNames = (count: number) => Array.from({ length: count }, (_, at) => `writer${at + 1}`);

/** what differs from what a user starts */
interface Flavour {
  /** of the genesis */
  protocol?: 'tangaroa' | 'raft';
  service?: 'key-value' | 'etcd';
  tls?: boolean;
  /** of a node */
  program?: URL;
  /** its arguments */
  argsOf?: (nodeDirectory: string) => readonly string[];
  /** what speaks to it */
  driver?: URL;
  /** handed to the driver beside the files */
  hint?: Readonly<Record<string, unknown>>;
}

const startArgs = (nodeDirectory: string): readonly string[] => ['start', nodeDirectory];

/** The folder that `tangaroa init` made for the cluster. */
export const homeOf = ({ target }: Cluster) =>
  dirname((target as { genesisFile: string }).genesisFile);

/** Starts nodes with an etcd API each, with the driver for etcd. */
export async function startEtcdApi(
  directory: string,
  nodes: number,
  context: StartContext,
): Promise<Cluster> {
  const ports = await freePorts('127.0.0.1', nodes);
  const names = nodeNames(nodes);
  const endpoints = names.map((name, at) => ({ name, url: `http://127.0.0.1:${ports[at]}` }));
  const start = startTangaroa({
    service: 'etcd',
    driver: ETCD_DRIVER,
    hint: { endpoints },
    argsOf: (node) => [...startArgs(node), `--etcd=${ports[names.indexOf(basename(node))]}`],
  });
  return start(directory, nodes, context);
}

/** Returns the function that starts nodes of a flavour. */
export function startTangaroa({
  protocol = 'tangaroa',
  service = 'key-value',
  tls = false,
  program = TANGAROA_PROGRAM,
  argsOf = startArgs,
  driver = DRIVER,
  hint = {},
}: Flavour): Subject['start'] {
  return async (directory, nodes, { children, clientKeys, reach }) => {
    const cluster = join(directory, 'cluster');
    const names = nodeNames(nodes);
    const ports = await freePorts('127.0.0.1', nodes);
    const reached = (await reach?.(ports)) ?? ports;
    const clients = clientNames(clientKeys);
    const init = [
      ...['init', cluster, '--protocol', protocol, '--service', service],
      ...(tls ? ['--tls'] : []),
      ...names.map((name, at) => `--address=${name}=127.0.0.1:${reached[at]}`),
      ...clients.map((name) => `--client=${name}:writer`),
      '--client=admin:admin',
    ];
    await run(directory, init, { children }).done;
    const target = {
      ...hint,
      genesisFile: join(cluster, 'genesis.json'),
      ...(tls ? { caFile: join(cluster, 'ca.pem') } : {}),
      keyFiles: clients.map((name) => join(cluster, 'clients', `${name}.key`)),
    };
    const listenArgs = (at: number) =>
      reach === undefined ? [] : [`--listen=127.0.0.1:${ports[at]}`];
    const programs = names.map((name, at) => ({
      name,
      program,
      args: [...argsOf(join(cluster, name)), ...listenArgs(at)],
    }));
    return startNodeCluster(directory, programs, { driver, target }, children);
  };
}
