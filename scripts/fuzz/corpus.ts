/**
 * Inputs that once revealed an error. Each file `corpus/<target>/<name>.hex` begins with a line that describes the
 * error, and continues with lines of hexadecimal.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { fromHex, toHex } from '../../src/base/bytes.ts';
import { REPO_ROOT } from '../lib/repository.ts';

export interface CorpusEntry {
  readonly target: string;
  readonly name: string;
  readonly showed: string;
  readonly input: Uint8Array;
}

export function readCorpus(): readonly CorpusEntry[] {
  const directory = join(REPO_ROOT, 'test/fuzz/corpus');
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.hex'))
    .sort()
    .map((file) => ({
      target: dirname(file),
      name: basename(file),
      ...readCorpusFile(join(directory, file)),
    }));
}

/** @throws Error that names the file if it is not a corpus file */
export function readCorpusFile(file: string): Pick<CorpusEntry, 'showed' | 'input'> {
  const [showed = '', ...lines] = readFileSync(file, 'utf8').split('\n');
  const input = fromHex(lines.join(''));
  if (input === null || !showed.startsWith('# ')) throw new Error(`${file} is not a corpus file`);
  return { showed: showed.slice(2), input };
}

/** Saves an input to a file, and prints and returns the command that replays it. */
export function reportFinding(
  target: string,
  name: string,
  showed: string,
  input: Uint8Array,
): string {
  const directory = join(REPO_ROOT, 'dist', 'findings', target);
  mkdirSync(directory, { recursive: true });
  const file = join(directory, `${name}.hex`);
  const lines = toHex(input).match(/.{1,96}/gu) ?? [];
  writeFileSync(file, [`# ${showed.replaceAll('\n', ' ')}`, ...lines, ''].join('\n'));
  const command = `npm run fuzz -- --replay ${file}`;
  process.stdout.write(`\n${target}: ${showed}\n  replay: ${command}\n`);
  return command;
}
