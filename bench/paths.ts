/** The files that the benchmark starts or reads. It runs as a compiled copy below `dist/`, so no path is relative. */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

/** The repository's top folder. Node resolves a package's own name from any folder inside it. */
export const REPOSITORY_URL = new URL(
  '.',
  pathToFileURL(createRequire(import.meta.url).resolve('tangaroa/package.json')),
);

/** The `tangaroa` command as users run it. The benchmark's own imports from `src/` load a separate copy. */
export const TANGAROA_PROGRAM = new URL('dist/cli/main.js', REPOSITORY_URL);

/** The URL of a compiled module of the benchmark, such as `cluster/relay`. */
export function compiledModuleUrl(name: string): URL {
  return new URL(`dist/bench/bench/${name}.js`, REPOSITORY_URL);
}
