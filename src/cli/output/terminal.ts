/**
 * Escapes control characters in all text that a command writes. Values, reports and files come from other parties, and
 * must not control the terminal. Only byte arrays pass unchanged.
 */
import { utf8 } from '../../base/bytes.ts';
import { escapeControls } from '../../base/text.ts';
import type { OutputSink } from '../runtime.ts';

export const CLEAR_LINE: Uint8Array = utf8('\r\u001b[2K');
export const CLEAR_SCREEN: Uint8Array = utf8('\u001b[H\u001b[2J');

/** The colour codes of `style.ts` are allowed, because they neither hide text nor move the cursor. */
// oxlint-disable-next-line no-control-regex
const COLOUR = /(\u001b\[(?:1|22|3[1239])m)/u;

export function withControlEscaping(sink: OutputSink): OutputSink {
  const { isTerminal, style } = sink;
  const safe = (text: string): string =>
    text
      .split(COLOUR)
      .map((part, at) => (isTerminal && at % 2 === 1 ? part : escapeControls(part)))
      .join('');
  return {
    isTerminal,
    style,
    get columns() {
      return sink.columns;
    },
    write: (data) => sink.write(typeof data === 'string' ? safe(data) : data),
  };
}

/** Writes stored data: escaped on a terminal, and unchanged to a file or pipe. */
export function writeEscapedIfTerminal(sink: OutputSink, data: string | Uint8Array): Promise<void> {
  const bytes = Buffer.from(data);
  return sink.write(sink.isTerminal ? bytes.toString() : bytes);
}
