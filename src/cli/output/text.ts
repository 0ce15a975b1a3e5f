/** Formats lines, numbers and times, and prints the result of a command. */
import { maxOf } from '../../base/collections.ts';
import type { CliContext } from '../command.ts';
import type { JsonFlags } from '../flags.ts';
import { toJson, type JsonObject } from './encode.ts';

/** Ends every line with a newline, including the last. */
export function joinLines(texts: readonly string[]): string {
  return texts.map((text) => `${text}\n`).join('');
}

/** Wraps a text to `width` characters, with a label before the first line. */
export function wrapText(text: string, width: number, label = ''): string {
  const pieces = text.match(new RegExp(`.{1,${width - label.length}}(?: |$)`, 'gu')) ?? [];
  const indent = ' '.repeat(label.length);
  return joinLines(pieces.map((piece, at) => (at === 0 ? label : indent) + piece.trimEnd()));
}

export function formatFields(fields: JsonObject): string {
  const width = maxOf(Object.keys(fields).map((name) => name.length)) + 2;
  const entries = Object.entries(fields);
  return joinLines(entries.map(([name, value]) => `${`${name}:`.padEnd(width)} ${String(value)}`));
}

/**
 * Prints a command's answer on standard output: with `--json` as one object on a line, otherwise as a text. `notes` are
 * for people, and go to standard error. `--json` omits them, so a warning belongs in `cli.warnings`.
 */
export async function printResult(
  cli: CliContext<JsonFlags>,
  fields: JsonObject,
  text: string,
  notes: readonly string[] = [],
): Promise<void> {
  if (cli.flags.json === true) {
    const warnings = cli.warnings.take();
    return cli.out.write(`${toJson(warnings.length === 0 ? fields : { ...fields, warnings })}\n`);
  }
  await cli.out.write(text);
  await cli.warnings.show();
  if (notes.length > 0) await cli.err.write(joinLines(notes));
}

export function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

export function perSecondRate(count: number, ms: number): number {
  return ms <= 0 ? 0 : Math.round((count * 1000) / ms);
}

/** The word before something that was verified. */
export function verifiedLabel({ style }: CliContext['out']): string {
  return style('green', 'verified');
}
