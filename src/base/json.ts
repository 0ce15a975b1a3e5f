/**
 * Parses JSON that people write. `JSON.parse` silently drops the first of two fields with the same name; this parser
 * reports them.
 */
import { quoteValue, sanitize } from './text.ts';

/**
 * The message is a sentence fragment such as `not JSON: …`. The caller puts a subject such as `the line is` before it.
 */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

export type JsonFields = Readonly<Record<string, unknown>>;

/** Returns the fields of an object, and an empty record for any other value. */
export function toJsonFields(value: unknown): JsonFields {
  return typeof value === 'object' && value !== null ? (value as JsonFields) : {};
}

/** The start of a secret in hexadecimal or base64, without the header of its file. */
const LIKE_A_SECRET = /^[\w+/-]{40}/u;

/**
 * Parses a JSON text, which may have any white space around it.
 * @throws JsonError if the text is not JSON, or an object has the same field twice. For a text of several lines, the
 * message includes the line number if it is known.
 */
export function parseJson(text: string): unknown {
  // `trim` also removes characters that `JSON.parse` would reject, such as a byte order mark or a no-break space.
  const trimmed = text.trim();
  const isWhole = trimmed === text;
  const lineOf = (offset: number): string =>
    lineAt(text, isWhole ? offset : offset + text.length - text.trimStart().length);
  let value: unknown;
  try {
    value = JSON.parse(trimmed);
  } catch (error) {
    // The engine's error quotes the start of the text, so it must not be the cause either.
    if (LIKE_A_SECRET.test(trimmed))
      throw new JsonError('not JSON: it begins like a key or a hash');
    throw new JsonError(`not JSON: ${describeSyntaxError(trimmed, error as Error, lineOf)}`, {
      cause: error,
    });
  }
  const repeated = findRepeatedField(trimmed);
  if (repeated === null) return value;
  const { name, offset } = repeated;
  throw new JsonError(`ambiguous: the field ${quoteValue(name)} appears twice${lineOf(offset)}`);
}

function lineAt(text: string, offset: number): string {
  if (!/[\r\n]/u.test(text)) return '';
  return ` (line ${text.slice(0, offset).split(/\r\n?|\n/u).length})`;
}

/** Reads the engine's message, because a `SyntaxError` has neither a code nor a position. */
function describeSyntaxError(
  text: string,
  error: Error,
  lineOf: (offset: number) => string,
): string {
  if (text === '') return 'it is empty';
  // Removes the line and column that newer JavaScript engines add. They refer to the trimmed text, and so may be wrong.
  const message = error.message.replace(/ \(line \d+ column \d+\)$/u, '');
  if (text.startsWith('{') && !text.endsWith('}') && !message.includes('after JSON'))
    return 'it ends unexpectedly';
  const position = / at position (\d+)/u.exec(message)?.[1];
  return sanitize(message) + (position === undefined ? '' : lineOf(Number(position)));
}

/** Finds the first field name that occurs twice in one object. `text` must be valid JSON. */
function findRepeatedField(text: string): { name: string; offset: number } | null {
  /** The field names of each open object, the innermost last. */
  const open: Set<string>[] = [];
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    if (character === '{') open.push(new Set());
    else if (character === '}') open.pop();
    else if (character === '"') {
      const end = endOfString(text, at);
      if (isBeforeColon(text, end)) {
        const written = text.slice(at + 1, end - 1);
        const name = written.includes('\\') ? (JSON.parse(`"${written}"`) as string) : written;
        const names = open.at(-1);
        if (names?.has(name) === true) return { name, offset: at };
        names?.add(name);
      }
      at = end - 1;
    }
  }
  return null;
}

/** Returns the offset after the closing quote. */
function endOfString(text: string, start: number): number {
  for (let at = start + 1; ; at++) {
    at = text.indexOf('"', at);
    let backslashes = 0;
    while (text.charAt(at - 1 - backslashes) === '\\') backslashes++;
    if (backslashes % 2 === 0) return at + 1;
  }
}

/** Whether a colon follows the string that ends at `end`. In JSON, such a string is a field name. */
function isBeforeColon(text: string, end: number): boolean {
  let at = end;
  while (' \t\r\n'.includes(text.charAt(at)) && at < text.length) at++;
  return text.charAt(at) === ':';
}
