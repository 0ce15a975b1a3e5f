/** The bytes that a command takes as its last argument, or from `--file`. */
import { CliError } from '../cli-error.ts';
import type { CliContext } from '../command.ts';
import { valueEncodingOf, type ValueEncodingFlags } from '../flags.ts';
import { openInput, readInputBytes } from './source.ts';
import { parseBytesArgument } from './values.ts';

export interface DataFlags extends ValueEncodingFlags {
  readonly file?: string;
}

interface DataArgument {
  readonly command: string;
  /** What the bytes are, such as `value`. */
  readonly noun: string;
  readonly bytesMax: number;
}

/** @throws CliError */
export async function readDataArgument(
  cli: CliContext<DataFlags>,
  text: string | undefined,
  { command, noun, bytesMax }: DataArgument,
): Promise<Uint8Array> {
  const { file } = cli.flags;
  const notation = valueEncodingOf(cli.flags);
  if ((text === undefined) === (file === undefined))
    throw new CliError('usage', `${command} needs one ${noun}: either an argument or --file`, {
      hint: `see ${cli.program} ${command} --help`,
    });
  // The last argument is literal if anything follows `--`.
  if (text === '-' && (cli.literalCount ?? 0) === 0)
    throw new CliError('usage', `the ${noun} - may mean a dash, or standard input`, {
      hint: 'for standard input, pass --file -; for a dash, put -- before it',
    });
  if (file === undefined) return parseBytesArgument(`the ${noun}`, text ?? '', notation);
  // Hexadecimal takes two characters for a byte.
  const bytes = await readInputBytes(await openInput(file, cli), 2 * bytesMax);
  if (notation === 'text') return bytes;
  return parseBytesArgument(`the ${noun}`, Buffer.from(bytes).toString('latin1').trim(), notation);
}
