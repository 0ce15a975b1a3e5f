/** Starts the cluster that a row needs, and reaches it through the row's interface. */
import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type * as Library from '../../src/library/index.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { startEtcd } from '../cluster/etcd.ts';
import { withCompanionProcess } from '../cluster/process-cluster.ts';
import {
  clusterDirectoryOf,
  runTangaroaCommand,
  startEtcdApi,
  tangaroaStarter,
} from '../cluster/tangaroa.ts';
import type { ClusterStartContext, RunningCluster } from '../contract.ts';
import { openGrpcChannel } from '../load/drivers/grpc.ts';
import { retryDuringStartup } from '../load/drivers/startup.ts';
import { EtcdStore } from './etcd-store.ts';
import type { JobContext, Store } from './job.ts';
import { LibraryStore } from './library-store.ts';
import { SEALED_PREFIX, type FeatureInterface } from './rows.ts';

export interface FeatureTarget {
  readonly cluster: RunningCluster;
  /** The servers that work for the interface. */
  readonly pids: (via: FeatureInterface) => readonly number[];
  /** Resolves when the client has read a key. */
  readonly open: (via: FeatureInterface) => Promise<Store>;
  readonly command: JobContext['command'];
}

export type TargetStarter = (
  directory: string,
  nodes: number,
  context: ClusterStartContext,
) => Promise<FeatureTarget>;

const KEY = 'writer1';
const OUTPUT_BYTES_MAX = 2 ** 28;

const pidsOf = (cluster: RunningCluster) => cluster.processes().map(({ pid }) => pid);
const programOf = (clone: string) => pathToFileURL(resolve(clone, 'dist/cli/main.js'));

async function run(program: string, args: readonly string[], signal: AbortSignal, input = '') {
  const running = promisify(execFile)(program, args, { maxBuffer: OUTPUT_BYTES_MAX, signal });
  running.child.stdin?.on('error', () => undefined).end(input);
  return (await running).stdout;
}

function openEtcd(url: string): Promise<EtcdStore> {
  return retryDuringStartup(async () => {
    const store = new EtcdStore(await openGrpcChannel(url));
    await store.get('ready').catch((error: unknown) => {
      store.close();
      throw error;
    });
    return store;
  });
}

/** Like the other reports, this one calls etcd's API at the leader. */
async function leaderUrlOf({ target }: RunningCluster): Promise<string> {
  const { endpoints } = target as { endpoints: readonly { url: string }[] };
  return retryDuringStartup(async () => {
    for (const { url } of endpoints) {
      const store = await openEtcd(url);
      const { header, leader } = await store
        .call('Maintenance.status', {})
        .finally(() => store.close());
      if (String(header.member_id) === String(leader)) return url;
    }
    throw new Error('the cluster has no leader');
  });
}

export const startEtcdTarget: TargetStarter = async (directory, nodes, context) => {
  const cluster = await startEtcd(directory, nodes, context);
  const url = await leaderUrlOf(cluster);
  return {
    cluster,
    pids: () => pidsOf(cluster),
    open: () => openEtcd(url),
    command: (args, input) => run('etcdctl', ['--endpoints', url, ...args], context.stop, input),
  };
};

/** The key-value service of a built clone, for its library and its command line. */
export function keyValueTargetOf(clone: string): TargetStarter {
  return async (directory, nodes, context) => {
    const entry = createRequire(resolve(clone, 'package.json')).resolve('tangaroa');
    const library = (await import(pathToFileURL(entry).href)) as typeof Library;
    const cluster = await tangaroaStarter({ command: programOf(clone) })(directory, nodes, context);
    const home = clusterDirectoryOf(cluster);
    const command: FeatureTarget['command'] = (args, input) => {
      const key = args.includes('--key') ? [] : ['--key', KEY];
      const at = args.includes('--') ? args.indexOf('--') : args.length;
      const words = args.toSpliced(at, 0, '--cluster', home, ...key);
      return run(
        process.execPath,
        [fileURLToPath(programOf(clone)), ...words],
        context.stop,
        input,
      );
    };
    await command(['seal', 'new', SEALED_PREFIX, '--key', 'admin', '--timeout', '1m']);
    const open = async () => {
      const store = new LibraryStore(library, await library.readCluster(home, KEY));
      await store.get('ready');
      return store;
    };
    return { cluster, pids: () => pidsOf(cluster), open, command };
  };
}

/** The etcd service of a built clone, with a gateway. */
export function etcdApiTargetOf(clone: string): TargetStarter {
  return async (directory, nodes, context) => {
    const cluster = await startEtcdApi(directory, nodes, context, programOf(clone));
    const url = await leaderUrlOf(cluster);
    const [port] = await findFreePorts('127.0.0.1', 1);
    const args = [
      'gateway',
      '--cluster',
      join(directory, 'cluster'),
      '--key',
      KEY,
      `--etcd=${port}`,
    ];
    const { child } = runTangaroaCommand(directory, args, context, programOf(clone));
    return {
      cluster: withCompanionProcess(cluster, child),
      pids: (via) => [...pidsOf(cluster), ...(via === 'gateway' ? [child.pid] : [])],
      open: (via) => openEtcd(via === 'gateway' ? `http://127.0.0.1:${port}` : url),
      command: () => Promise.reject(new Error('the etcd service has no commands of its own')),
    };
  };
}
