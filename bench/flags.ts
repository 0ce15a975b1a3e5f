/** Functions that the command lines of the benchmark and of the attack lab share. */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { ParseArgsConfig } from 'node:util';

/** Reports wrong arguments. */
export class UsageError extends Error {}

/** Stands for a file's name. */
export const STANDARD_OUTPUT = '-';

/** `--json` alone means standard output. */
function completed(args: readonly string[]): string[] {
  return args.flatMap((arg, at) => {
    const next = args[at + 1];
    const isAlone = arg === '--json' && (next === undefined || next.startsWith('--'));
    return isAlone ? [`--json=${STANDARD_OUTPUT}`] : [arg];
  });
}

/**
 * @param args without the program's own name
 * @throws UsageError for flags that there are not
 */
export function parseFlags<Flags extends NonNullable<ParseArgsConfig['options']>>(
  args: readonly string[],
  options: Flags,
): ReturnType<typeof parseArgs<{ options: Flags; allowPositionals: true }>> {
  try {
    return parseArgs({ args: completed(args), options, allowPositionals: true });
  } catch (error) {
    // Keeps only the first sentence, because Node's advice has three lines.
    const [first = ''] = messageOf(error).split('. ');
    throw new UsageError(first);
  }
}

/** @returns null: not given */
export function wholeNumber(
  flag: string,
  text: string | undefined,
  max: number,
  min = 1,
): number | null {
  if (text === undefined) return null;
  const number = Number(text);
  if (!/^\d+$/u.test(text) || number < min || number > max)
    throw new UsageError(`${flag} takes whole numbers from ${min} to ${max}, not '${text}'`);
  return number;
}

/** @returns null: not given */
export function positive(flag: string, text: string | undefined, max: number): number | null {
  if (text === undefined) return null;
  const number = Number(text);
  if (!/^\d+(\.\d+)?$/u.test(text) || !(number > 0) || number > max)
    throw new UsageError(`${flag} takes a number above 0, at most ${max}, not '${text}'`);
  return number;
}

/** Reports a RangeError of `use` as a wrong argument, such as a name that does not exist. */
export async function asUsage<T>(use: () => T | Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    throw error instanceof RangeError ? new UsageError(error.message) : error;
  }
}

/**
 * Reads a file that `--json` wrote, which has one line.
 *
 * @throws RangeError if the file has another format
 */
export function readWritten(file: string, format: string): unknown {
  let read: { readonly format?: unknown } | null;
  try {
    read = JSON.parse(readFileSync(file, 'utf8')) as typeof read;
  } catch (error) {
    throw new RangeError(`${file}: ${messageOf(error)}`);
  }
  if (read?.format !== format)
    throw new RangeError(`${file} is not what --json wrote ('${format}')`);
  return read;
}

/** Says why a command ended, and returns whether its arguments were wrong. */
export function tellFailure(command: string, error: unknown): boolean {
  const isUsage = error instanceof UsageError;
  const hint = isUsage ? ` (npm run ${command} -- --help)` : '';
  process.stderr.write(`${command}: ${messageOf(error)}${hint}\n`);
  return isUsage;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
