import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { JsonError, parseJson } from '../../src/base/json.ts';

function reasonOf(text: string): string {
  try {
    parseJson(text);
    return 'taken';
  } catch (error) {
    if (error instanceof JsonError) return error.message;
    throw error;
  }
}

describe('handwritten JSON', () => {
  test('has the same value as with JSON.parse, with any white space around it', async () => {
    await fc.assert(
      fc.property(
        fc.jsonValue(),
        fc.constantFrom('', ' ', '\r\n\t', '\ufeff', '\u00a0'),
        (value, space) => {
          const text = JSON.stringify(value, null, 1);
          expect(parseJson(space + text + space)).toEqual(JSON.parse(text));
        },
      ),
    );
  });

  test.each([
    ['{"if":[],"if":[]}', 'the field "if" appears twice'],
    ['{"a":{"b":1,"c":[{"b":1}],"b":2}}', 'the field "b" appears twice'],
    ['{"a":1,"\\u0061" : 2}', 'the field "a" appears twice'],
    ['{"__proto__":1,"__proto__":2}', 'the field "__proto__" appears twice'],
    ['{"a\\\\":"\\"","a\\\\":2}', 'the field "a\\" appears twice'],
    ['\n{"a":1,\r\n "b":2,\r "a":3}', 'the field "a" appears twice (line 4)'],
  ])('%j names a field twice', (text, reason) => {
    expect(reasonOf(text)).toBe(`ambiguous: ${reason}`);
  });

  test.each([
    '{"a":{"a":{"a":1}},"b":{"a":1}}',
    '[{"a":1},{"a":1}]',
    '{"a":"\\"a\\":","b":"a","c":["a","a"]}',
    '{"a\\\\":1,"a":2}',
  ])('%j names no field twice', (text) => {
    expect(parseJson(text)).toEqual(JSON.parse(text));
  });

  test('invalid JSON is described, with its line', () => {
    expect(reasonOf(' \n')).toBe('not JSON: it is empty');
    expect(reasonOf('{"a":[1,2')).toBe('not JSON: it ends unexpectedly');
    expect(reasonOf('\n\n{"a":1\n "b":2}')).toMatch(/^not JSON: .*\(line 4/u);
    expect(reasonOf('{"a":\u001b[2J}')).not.toMatch(/\p{Cc}/u);
  });

  test.each([
    ['hexadecimal', 'ab26df5e'.repeat(8)],
    ['base64', `${'/ibfXkqXm7+'.repeat(4).slice(1)}=`],
  ])('no error quotes the start of a secret in %s', (_, secret) => {
    expect(() => parseJson(`${secret}\n`)).toThrow(JsonError);
    expect(() => parseJson(`${secret}\n`)).toThrow(
      expect.toSatisfy((error) => !inspect(error).includes(secret.slice(0, 6))),
    );
  });

  test('the parsing time depends only on the length', () => {
    const texts = ['\\\\', '\\"', '{', ' '].map(
      (piece) => `{"a":"${piece.repeat(500_000)}","a":1}`,
    );
    for (const text of [...texts, `{"a":"x"${' '.repeat(500_000)},"a":1}`])
      expect(reasonOf(text)).toContain('twice');
  });
});
