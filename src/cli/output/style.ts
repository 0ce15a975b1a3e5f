/** Terminal colours. They are used only on a terminal, and not with NO_COLOR (no-color.org) or TERM=dumb. */
import { stripVTControlCharacters, styleText } from 'node:util';

export type TextStyler = (format: 'green' | 'red' | 'yellow' | 'bold', text: string) => string;

export const plainStyle: TextStyler = (_format, text) => text;

const coloured: TextStyler = (format, text) => styleText(format, text, { validateStream: false });

export function chooseTextStyler(
  isTerminal: boolean,
  env: Readonly<Record<string, string | undefined>>,
): TextStyler {
  const isRefused = (env['NO_COLOR'] ?? '') !== '' || env['TERM'] === 'dumb';
  return isTerminal && !isRefused ? coloured : plainStyle;
}

export function visibleLength(text: string): number {
  return [...stripVTControlCharacters(text)].length;
}
