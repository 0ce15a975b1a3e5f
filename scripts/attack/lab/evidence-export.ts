/** Saves the evidence that the nodes of a round have collected. */
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import type { RealCluster } from '../../lib/cluster/real-cluster.ts';

/**
 * Exports the evidence as an operator does, so that a user can show and verify it. Writes no file if there is no
 * evidence. `name` is the absolute path of the files, without their extensions.
 */
export async function exportClusterEvidence(cluster: RealCluster, name: string): Promise<void> {
  const file = `${name}.jsonl`;
  const args = ['evidence', 'export', '--output', file, '--key', 'reader'];
  const { code } = await cluster.run(args);
  if (code !== 0 || !existsSync(file)) return;
  const [genesis, epochs] = ['genesis.json', 'epochs.json'].map((each) =>
    path.join(cluster.directory, each),
  ) as [string, string];
  if (!existsSync(epochs)) return copyFileSync(genesis, `${name}.genesis.json`);
  // Commands look for the later epochs beside the genesis document, under this name.
  mkdirSync(name, { recursive: true });
  for (const each of [genesis, epochs]) copyFileSync(each, path.join(name, path.basename(each)));
}
