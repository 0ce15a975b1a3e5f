/** This project's own nodes, started like a user's: `tangaroa init`, then `tangaroa start` for each. */
import { accessSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { BenchSubject, ClusterStartContext, RunningCluster } from '../contract.ts';
import type { TangaroaTarget } from '../load/drivers/tangaroa.ts';
import { compiledModuleUrl, TANGAROA_PROGRAM } from '../paths.ts';
import { startNodeCluster } from './node-cluster.ts';

const ETCD_DRIVER = compiledModuleUrl('load/drivers/etcd');
export const TANGAROA_DRIVER = compiledModuleUrl('load/drivers/tangaroa');

const nodeNames = (count: number) => Array.from({ length: count }, (_, at) => `node${at + 1}`);
const clientNames = (count: number) => Array.from({ length: count }, (_, at) => `writer${at + 1}`);

/** How a cluster differs from the one that a user would start. */
interface ClusterVariant {
  protocol?: 'tangaroa' | 'raft';
  service?: 'key-value' | 'etcd';
  /** `tls` makes certificates, and `encrypted` needs none. By default, links are plain. */
  links?: 'tls' | 'encrypted' | undefined;
  /** The `tangaroa` command that creates the cluster. */
  command?: URL;
  /** The program that each node runs. */
  program?: URL;
  argsOf?: (nodeDirectory: string) => readonly string[];
  driver?: URL;
  /** Further fields for the driver's `target`. */
  extraTarget?: Readonly<Record<string, unknown>>;
}

const startArgs = (nodeDirectory: string): readonly string[] => ['start', nodeDirectory];

/** The folder that `tangaroa init` made for the cluster. */
export const clusterDirectoryOf = ({ target }: RunningCluster): string =>
  (target as TangaroaTarget).directory;

/** Starts nodes with an etcd API each, with the driver for etcd. */
export async function startEtcdApi(
  directory: string,
  nodes: number,
  context: ClusterStartContext,
  command: URL = TANGAROA_PROGRAM,
): Promise<RunningCluster> {
  const ports = await findFreePorts('127.0.0.1', nodes);
  const names = nodeNames(nodes);
  const endpoints = names.map((name, at) => ({ name, url: `http://127.0.0.1:${ports[at]}` }));
  const start = tangaroaStarter({
    command,
    service: 'etcd',
    driver: ETCD_DRIVER,
    extraTarget: { endpoints },
    argsOf: (node) => [...startArgs(node), `--etcd=${ports[names.indexOf(basename(node))]}`],
  });
  return start(directory, nodes, context);
}

/** The nodes and the client library of another clone, or its etcd API. Throws a `RangeError` if it is not built. */
export function otherBuildStarter(
  clone: string,
  { links, service }: Pick<ClusterVariant, 'links' | 'service'> = {},
): BenchSubject['start'] {
  try {
    // The package's own manifest says where its library is.
    const library = createRequire(resolve(clone, 'package.json')).resolve('tangaroa');
    const command = pathToFileURL(resolve(clone, 'dist/cli/main.js'));
    accessSync(command);
    if (service === 'etcd') return (...args) => startEtcdApi(...args, command);
    return tangaroaStarter({
      command,
      links,
      extraTarget: { library: pathToFileURL(library).href },
    });
  } catch (error) {
    throw new RangeError(
      `--before: ${clone} is not a built clone of Tangaroa: run npm ci and npm run build there`,
      { cause: error },
    );
  }
}

export function tangaroaStarter(variant: ClusterVariant): BenchSubject['start'] {
  const { protocol = 'tangaroa', service = 'key-value', links, extraTarget = {} } = variant;
  const { command = TANGAROA_PROGRAM, program = command } = variant;
  const { argsOf = startArgs, driver = TANGAROA_DRIVER } = variant;
  return async (directory, nodes, { children, clientKeys, relayPorts }) => {
    const cluster = join(directory, 'cluster');
    const names = nodeNames(nodes);
    const ports = await findFreePorts('127.0.0.1', nodes);
    const advertised = (await relayPorts?.(ports)) ?? ports;
    const clients = clientNames(clientKeys);
    const init = [
      ...['init', cluster, '--protocol', protocol, '--service', service],
      ...(links === undefined ? [] : [`--${links}`]),
      ...names.map((name, at) => `--address=${name}=127.0.0.1:${advertised[at]}`),
      ...clients.map((name) => `--client=${name}:writer`),
      '--client=admin:admin',
    ];
    await runTangaroaCommand(directory, init, { children }, command).done;
    const target: TangaroaTarget = { ...extraTarget, directory: cluster, keyNames: clients };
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

/** Starts `tangaroa` with the arguments. Its log goes to `directory`. */
export function runTangaroaCommand(
  directory: string,
  args: readonly string[],
  { children }: Pick<ClusterStartContext, 'children'>,
  program: URL = TANGAROA_PROGRAM,
) {
  const [name = ''] = args;
  const fromMs = performance.now();
  const child = children.spawn(name, process.execPath, [fileURLToPath(program), ...args], {
    logFile: join(directory, `${name}.log`),
  });
  const done = child.ended.then((how) => {
    if (child.process.exitCode !== 0) throw new Error(`tangaroa ${name} ${how}`);
    return { seconds: (performance.now() - fromMs) / 1000, output: how };
  });
  // Callers that await the promise get the error. This handler only prevents an "unhandled rejection".
  done.catch(() => undefined);
  return { child, done };
}
