/** Functions that the command lines of the benchmark and of the attack lab share. */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs, type ParseArgsConfig } from 'node:util';
import { decodeText } from '../../src/platform/text-file.ts';

export class UsageError extends Error {}

/** The file name that selects standard output. */
export const STANDARD_OUTPUT = '-';

/** `--json` alone means standard output. */
function withDefaultJsonTarget(args: readonly string[]): string[] {
  return args.flatMap((arg, at) => {
    const next = args[at + 1];
    const isAlone = arg === '--json' && (next === undefined || next.startsWith('--'));
    return isAlone ? [`--json=${STANDARD_OUTPUT}`] : [arg];
  });
}

/** Parses the arguments that follow the program's name. Throws a `UsageError` for an unknown flag. */
export function parseFlags<Flags extends NonNullable<ParseArgsConfig['options']>>(
  args: readonly string[],
  options: Flags,
): ReturnType<typeof parseArgs<{ options: Flags; allowPositionals: true }>> {
  try {
    return parseArgs({ args: withDefaultJsonTarget(args), options, allowPositionals: true });
  } catch (error) {
    // Keeps only the first sentence, because Node's advice has three lines.
    const [first = ''] = messageOf(error).split('. ');
    throw new UsageError(first);
  }
}

/** Returns null if the flag was not given. */
export function parseIntegerFlag(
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

/** Returns null if the flag was not given. */
export function parsePositiveFlag(
  flag: string,
  text: string | undefined,
  max: number,
): number | null {
  if (text === undefined) return null;
  const number = Number(text);
  if (!/^\d+(\.\d+)?$/u.test(text) || !(number > 0) || number > max)
    throw new UsageError(`${flag} takes a number above 0, at most ${max}, not '${text}'`);
  return number;
}

/** Converts a `RangeError` that `use` throws, for example for an unknown name, into a `UsageError`. */
export async function withUsageErrors<T>(use: () => T | Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    throw error instanceof RangeError ? new UsageError(error.message) : error;
  }
}

/** Reads a file that `--json` wrote. Throws a `RangeError` if the file is unreadable or has another format. */
export function readResultJson(file: string, format: string): unknown {
  let read: { readonly format?: unknown } | null;
  try {
    const decoded = decodeText(readFileSync(file));
    if (!decoded.ok) throw new Error(decoded.reason);
    read = JSON.parse(decoded.text) as typeof read;
  } catch (error) {
    throw new RangeError(`${file}: ${messageOf(error)}`);
  }
  if (read?.format !== format)
    throw new RangeError(`${file} is not what --json wrote ('${format}')`);
  return read;
}

/** Prints why a command failed. Returns true if the cause was a wrong argument. */
export function printFailure(command: string, error: unknown): boolean {
  const isUsage = error instanceof UsageError;
  const hint = isUsage ? ` (npm run ${command} -- --help)` : '';
  process.stderr.write(`${command}: ${messageOf(error)}${hint}\n`);
  return isUsage;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
