/** Paths in the repository. A tool runs as a compiled copy below `dist/`, so it cannot use relative ones. */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** The top folder. Node resolves a package's own name from any folder inside it. */
export const REPO_ROOT: string = dirname(
  createRequire(import.meta.url).resolve('tangaroa/package.json'),
);

/** The `tangaroa` command as users run it. A tool's own imports from `src/` load a separate copy. */
export const CLI_MAIN_PATH: string = join(REPO_ROOT, 'dist/cli/main.js');
