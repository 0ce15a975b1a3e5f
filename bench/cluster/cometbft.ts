/**
 * CometBFT with its built-in application `kvstore`, with one process for each node and the settings in `cometbft.toml`.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { ClusterStartContext, RunningCluster } from '../contract.ts';
import { compiledModuleUrl, REPOSITORY_URL } from '../paths.ts';
import { startProcessCluster } from './process-cluster.ts';
import type { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';

const PROGRAM = 'cometbft';
const SETTINGS = fileURLToPath(new URL('bench/cluster/cometbft.toml', REPOSITORY_URL));
const DRIVER = compiledModuleUrl('load/drivers/cometbft');
/** In the list of peers, each id precedes the node's address. */
const NODE_ID = /[0-9a-f]{40}(?=@)/gu;

/** Returns null if CometBFT is not installed. */
export function cometbftVersion(): string | null {
  const { status, stdout } = spawnSync(PROGRAM, ['version'], { encoding: 'utf8', timeout: 10_000 });
  return status === 0 ? stdout.trim() : null;
}

/** Writes the keys, the genesis and the settings of all nodes. */
async function makeHomes(
  directory: string,
  nodes: number,
  children: ProcessSupervisor,
): Promise<readonly { name: string; home: string; id: string }[]> {
  const args = ['testnet', '--v', String(nodes), '--o', directory, '--config', SETTINGS];
  const testnet = children.spawn('testnet', PROGRAM, args, {
    logFile: join(directory, 'testnet.log'),
  });
  const how = await testnet.ended;
  if (testnet.process.exitCode !== 0) throw new Error(`cometbft testnet ${how}`);
  const settings = readFileSync(join(directory, 'node0', 'config', 'config.toml'), 'utf8');
  return (settings.match(NODE_ID) ?? []).map((id, at) => {
    const name = `node${at}`;
    return { name, home: join(directory, name), id };
  });
}

export async function startCometbft(
  directory: string,
  nodes: number,
  { children }: ClusterStartContext,
): Promise<RunningCluster> {
  const homes = await makeHomes(directory, nodes, children);
  const ports = await findFreePorts('127.0.0.1', 2 * nodes);
  const members = homes.map((home, at) => ({
    ...home,
    client: `127.0.0.1:${ports[2 * at]}`,
    peer: `127.0.0.1:${ports[2 * at + 1]}`,
  }));
  const peers = members.map(({ id, peer }) => `${id}@${peer}`).join(',');
  return startProcessCluster({
    driver: DRIVER.href,
    target: { endpoints: members.map(({ name, client }) => ({ name, address: client })) },
    starts: members.map(({ name, home, client, peer }) => ({
      name,
      start: () =>
        children.spawn(
          name,
          PROGRAM,
          [
            ...['node', '--home', home, '--proxy_app', 'kvstore'],
            ...['--rpc.laddr', `tcp://${client}`, '--p2p.laddr', `tcp://${peer}`],
            ...['--p2p.persistent_peers', peers],
          ],
          { logFile: join(directory, `${name}.log`) },
        ),
    })),
  });
}
