/** Adds standby nodes as an operator would. The cluster then replaces convicted voters automatically (G10). */
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { findFreePorts } from '../../../src/network/free-ports.ts';
import type { RealCluster } from '../../lib/cluster/real-cluster.ts';

export interface VoterReplacements {
  /** The convicted nodes that lost their votes, and the standbys that replaced them. */
  readonly replaced: readonly { readonly node: string; readonly by: string }[];
  /** The remaining standbys. */
  readonly waiting: readonly string[];
  readonly voters: number;
}

/** On a busy machine, a command may take long. */
const LONG_TIMEOUT = { env: { TANGAROA_TIMEOUT: '1m' } } as const;

/** Returns the names of the new nodes. */
export async function addStandbys(cluster: RealCluster, count: number): Promise<readonly string[]> {
  const ids = Array.from({ length: count }, (_, at) => `node${cluster.nodes.length + at + 1}`);
  const ports = await findFreePorts('127.0.0.1', count);
  const run = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await cluster.run(args, LONG_TIMEOUT);
    if (code !== 0) throw new Error(`${args.join(' ')}: ${err.trim()}`);
    return out;
  };
  for (const [at, id] of ids.entries()) {
    const directory = cluster.dataDirectory(id);
    const request = path.join(cluster.cwd, `${id}.json`);
    const address = `127.0.0.1:${ports[at]}`;
    writeFileSync(request, await run('join', directory, '--name', id, '--address', address));
    await run('member', 'add', request, '--standby');
    for (const file of ['genesis.json', 'epochs.json'])
      copyFileSync(path.join(cluster.directory, file), path.join(directory, file));
    await cluster.spawn(id).ready;
  }
  return ids;
}

export async function readVoterReplacements(cluster: RealCluster): Promise<VoterReplacements> {
  const { configuration, replacementOf } = await cluster.status();
  return {
    replaced: configuration.suspended.map((id) => ({
      node: id,
      by: replacementOf(id) ?? 'nobody',
    })),
    waiting: configuration.standbys,
    voters: configuration.voters.length,
  };
}
