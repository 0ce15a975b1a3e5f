/** Steps that the tests of joining nodes (A10) share. */
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { freeAddressFlags } from '../../backup/backup-fixture.ts';

/**
 * Makes `directory` for a new node, and lists it by `member` with the arguments `change`. `tangaroa` runs a command
 * against the cluster in `cluster`, and returns its output.
 */
export async function listNewNode(
  tangaroa: (...args: string[]) => Promise<string>,
  { cluster, directory, name }: Record<'cluster' | 'directory' | 'name', string>,
  ...change: string[]
): Promise<void> {
  const request = `${directory}.json`;
  const address = await freeAddressFlags(1);
  writeFileSync(request, await tangaroa('join', directory, '--name', name, ...address));
  await tangaroa('member', ...change, request, '--wait=0');
  for (const file of ['genesis.json', 'epochs.json'])
    copyFileSync(path.join(cluster, file), path.join(directory, file));
}
