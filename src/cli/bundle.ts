/** Finds the bundle of the command line, which `scripts/bundle-cli.mjs` writes. */
const { statSync } = process.getBuiltinModule('node:fs');

function writtenMs(file: string): number {
  return statSync(new URL(file, import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? -1;
}

/** Relative to this folder. */
export const BUNDLE_FILE = '../bundle/run.cjs';

/** In a clone, `tsc -b` alone leaves the bundle behind. A package lacks the compiler's files. */
export function isBundleCurrent(): boolean {
  const compiledMs = Math.max(writtenMs('../pure.tsbuildinfo'), writtenMs('../server.tsbuildinfo'));
  return writtenMs(BUNDLE_FILE) > compiledMs;
}
