/** The files that the benchmark starts or reads, as URLs. */
import { pathToFileURL } from 'node:url';
import { CLI_MAIN_PATH, REPO_ROOT } from '../scripts/lib/repository.ts';

export const REPOSITORY_URL = pathToFileURL(`${REPO_ROOT}/`);
export const TANGAROA_PROGRAM = pathToFileURL(CLI_MAIN_PATH);

/** The URL of a compiled module of the benchmark, such as `cluster/relay`. */
export function compiledModuleUrl(name: string): URL {
  return new URL(`dist/bench/bench/${name}.js`, REPOSITORY_URL);
}
