/** Makes the files of an example's cluster on its first run. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const COMMAND = fileURLToPath(
  new URL('dist/cli/main.js', import.meta.resolve('tangaroa/package.json')),
);

/**
 * Runs `npx tangaroa init FOLDER …`, unless the folder holds a cluster.
 *
 * @param {string} folder
 * @param {readonly string[]} flags
 */
export function makeCluster(folder, flags) {
  if (existsSync(`${folder}/genesis.json`)) return;
  execFileSync(process.execPath, [COMMAND, 'init', folder, ...flags], { stdio: 'pipe' });
}
