/** etcd as its package installs it, with synced writes, default settings, and one process for each node. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { ClusterStartContext, RunningCluster } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { startProcessCluster } from './process-cluster.ts';

const PROGRAM = 'etcd';
const DRIVER = compiledModuleUrl('load/drivers/etcd');
/** etcd keeps every revision, so large values would fill its default quota of 2 GiB during the warm-up. */
const QUOTA_BYTES = 64 * 2 ** 30;

/** Returns null if etcd is not installed. */
export function etcdVersion(): string | null {
  const { status, stdout } = spawnSync(PROGRAM, ['--version'], {
    encoding: 'utf8',
    timeout: 10_000,
  });
  if (status !== 0) return null;
  return /etcd Version: (\S+)/u.exec(stdout)?.[1] ?? 'unknown';
}

export async function startEtcd(
  directory: string,
  nodes: number,
  { children, relayPorts }: ClusterStartContext,
): Promise<RunningCluster> {
  const own = await findFreePorts('127.0.0.1', 2 * nodes);
  const advertised = (await relayPorts?.(own)) ?? own;
  const urlOf = (ports: readonly number[], at: number) => `http://127.0.0.1:${ports[at]}`;
  const members = Array.from({ length: nodes }, (_, at) => ({
    name: `etcd${at + 1}`,
    client: urlOf(advertised, 2 * at),
    peer: urlOf(advertised, 2 * at + 1),
    listen: { client: urlOf(own, 2 * at), peer: urlOf(own, 2 * at + 1) },
  }));
  const initial = members.map(({ name, peer }) => `${name}=${peer}`).join(',');
  return startProcessCluster({
    driver: DRIVER.href,
    target: { endpoints: members.map(({ name, client }) => ({ name, url: client })) },
    starts: members.map(({ name, client, peer, listen }) => ({
      name,
      start: () =>
        children.spawn(
          name,
          PROGRAM,
          [
            ...['--name', name, '--data-dir', join(directory, name)],
            ...['--listen-client-urls', listen.client, '--advertise-client-urls', client],
            ...['--listen-peer-urls', listen.peer, '--initial-advertise-peer-urls', peer],
            ...['--initial-cluster', initial, '--initial-cluster-state', 'new'],
            ...['--quota-backend-bytes', `${QUOTA_BYTES}`],
            ...['--logger', 'zap', '--log-level', 'warn'],
          ],
          { logFile: join(directory, `${name}.log`) },
        ),
    })),
  });
}
