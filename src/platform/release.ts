import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/**
 * The version of this program, from `package.json`. It is 'unknown' in a program that bundles the library without that
 * file.
 */
export const RELEASE: string = readRelease();

/** The versions of Tangaroa and Node.js, for the first line of a log. */
export const RELEASE_BANNER: string = `Tangaroa ${RELEASE}, on Node ${process.versions.node}`;

function readRelease(): string {
  try {
    // The path is built by hand, because bundlers would treat a relative `new URL` as a file to bundle.
    const file = join(dirname(fileURLToPath(import.meta.url)), '../../package.json');
    const { name, version } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
    return name === 'tangaroa' && version !== undefined ? version : 'unknown';
  } catch {
    return 'unknown';
  }
}
