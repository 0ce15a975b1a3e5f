/** Splits a byte stream into the JSON values that it contains. */

/** The characters after which an object may begin inside of another one. */
const BEFORE_OBJECT = ':,[';

/**
 * Yields the text of each object as soon as it is complete. At the end, it yields the remaining text unchanged. Text
 * that cannot become an object is yielded at once, because some programs leave the stream open and wait for the error.
 */
export async function* splitValues(
  chunks: AsyncIterable<Buffer>,
  bytesMax: number,
  tooLarge: () => Error,
): AsyncGenerator<string, void, undefined> {
  let text = '';
  let at = 0;
  let depth = 0;
  let isQuoted = false;
  let previous = '';
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  for await (const chunk of chunks) {
    text += decoder.decode(chunk, { stream: true });
    let isInvalid = false;
    for (; at < text.length; at++) {
      const character = text.charAt(at);
      if (isQuoted) {
        if (character === '\\') at++;
        else if (character === '"') isQuoted = false;
        else if (character < ' ') isInvalid = true;
        continue;
      }
      if (character <= ' ') continue;
      if (character === '"') isQuoted = true;
      if (character === '{') {
        if (depth++ > 0 && !BEFORE_OBJECT.includes(previous)) isInvalid = true;
      } else if (depth === 0) isInvalid = true;
      else if (character === '}' && --depth === 0) {
        yield text.slice(0, at + 1);
        text = text.slice(at + 1);
        at = -1;
      }
      previous = character;
    }
    if (isInvalid) return yield text;
    if (text.length > bytesMax) throw tooLarge();
  }
  if (text.trim() !== '') yield text;
}
