import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { formatExactSize } from '../../src/base/text.ts';
import { openInput, readInputBytes } from '../../src/cli/input/source.ts';
import { readLines, type InputLine } from '../../src/cli/input/lines.ts';
import { formatRecordLine, parseRecordLine } from '../../src/cli/input/record.ts';
import {
  collectFlagValues,
  integerParser,
  parseBytes,
  parseDuration,
  parseInt64,
  parseSize,
  parseTtl,
} from '../../src/cli/input/values.ts';
import { COUNTER_MAX, COUNTER_MIN, EXPIRY_MS_MAX } from '../../src/key-value/value.ts';
import { valueOrReason } from '../support/result.ts';
import { fakeEnvironment, stream } from './fake-world.ts';

async function linesOf(chunks: AsyncIterable<Uint8Array>, bytesMax = 1000) {
  const lines: InputLine[] = [];
  for await (const line of readLines(chunks, { name: 'f', bytesMax })) lines.push(line);
  return lines;
}

test('a signal ends the reading of standard input, and is the reported reason', async () => {
  const controller = new AbortController();
  async function* typing() {
    yield Buffer.from('half a tr');
    controller.abort('SIGINT');
    // A stream that a signal destroys also throws this.
    controller.signal.throwIfAborted();
  }
  const { world } = fakeEnvironment({});
  const source = await openInput('-', { ...world, stdin: typing(), stop: controller.signal });
  await expect(readInputBytes(source, 100)).rejects.toMatchObject({
    code: 'stopped',
    exitCode: 130,
  });
});

describe('lines', () => {
  test('the lines do not depend on how the stream is split into chunks', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.stringMatching(/^[ab]{0,5}$/u), { minLength: 1, maxLength: 8 }),
        fc.array(fc.integer({ min: 1, max: 7 }), { maxLength: 30 }),
        async (texts, cuts) => {
          const whole = `${texts.join('\n')}\n`;
          const pieces: string[] = [];
          let at = 0;
          for (const cut of cuts) {
            pieces.push(whole.slice(at, at + cut));
            at += cut;
          }
          pieces.push(whole.slice(at));
          const lines = await linesOf(stream(...pieces));
          expect(lines.map((line) => line.text)).toEqual(texts);
          expect(lines.map((line) => line.number)).toEqual(texts.map((_, index) => index + 1));
          expect(lines.at(-1)?.endOffset).toBe(whole.length);
        },
      ),
    );
  });

  const saved = ['\ufeff{"ā":1}', '', ' \t ', '\ufeff{ "b": " c " }'].join('\n');
  const wide = Buffer.from(saved, 'utf16le');

  test('UTF-16 without a byte order mark is not UTF-8', async () => {
    const [first] = await linesOf(stream(Buffer.from(saved.slice(1), 'utf16le')));
    expect(first).toMatchObject({ number: 1, text: null });
  });

  test.each([
    ['as it is', saved],
    ['with a newline at its end', `${saved}\n`],
    ['with CRLF', saved.replaceAll('\n', ' \r\n')],
    ['with carriage returns', saved.replaceAll('\n', '\r')],
    ['in UTF-16', wide],
    ['in UTF-16, the high byte first', Buffer.from(wide).swap16()],
  ])('all formats of a file have the same lines: %s', async (_, content) => {
    const bytes = Buffer.from(content);
    const chunks = [stream(bytes), stream(...[...bytes].map((byte) => Uint8Array.of(byte)))];
    for (const input of chunks)
      expect((await linesOf(input)).map(({ number, text }) => [number, text])).toEqual([
        [1, '{"ā":1}'],
        [2, ''],
        [3, ''],
        [4, '{ "b": " c " }'],
      ]);
  });

  test('an empty stream has no lines', async () => {
    expect(await linesOf(stream(''))).toEqual([]);
  });

  test('a line that is not UTF-8 is reported', async () => {
    const lines = await linesOf(stream('a\n', Uint8Array.of(0xe4), '\nb'));
    expect(lines.map(({ text }) => text)).toEqual(['a', null, 'b']);
  });

  test('a compressed file is not mistaken for text in another encoding', async () => {
    await expect(linesOf(stream(gzipSync('a\n')))).rejects.toThrow(
      'f:1: the file is compressed: unpack it first, for example with zcat',
    );
  });

  test('the error names a line beyond the limit before it fills the memory', async () => {
    await expect(linesOf(stream('ok\n', 'x'.repeat(8), 'x'.repeat(8)), 10)).rejects.toThrow(
      'f:2: the line is longer than 10 bytes',
    );
  });
});

const line = (value: unknown) => valueOrReason(parseRecordLine(JSON.stringify(value)));

const valueArbitrary = fc.oneof(fc.uint8Array(), fc.bigInt(COUNTER_MIN, COUNTER_MAX));

describe('records', () => {
  test('import reads everything that export writes, with any bytes', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 1, maxLength: 40 }),
        valueArbitrary,
        fc.option(fc.integer({ min: 1e11, max: EXPIRY_MS_MAX }), { nil: undefined }),
        (key, value, expiresAtMs) => {
          const text = formatRecordLine({ key, value, expiresAtMs });
          expect(text.endsWith('\n') && !text.slice(0, -1).includes('\n')).toBe(true);
          expect(valueOrReason(parseRecordLine(text))).toEqual({ key, value, expiresAtMs });
        },
      ),
    );
  });

  test('a text record comes back byte for byte', () => {
    const text = '{"key":"debian/0ad","value":"{\\"version\\":\\"0.0.26-3\\"}"}';
    const record = valueOrReason(parseRecordLine(text));
    expect(typeof record === 'string' ? record : formatRecordLine(record)).toBe(`${text}\n`);
  });

  test.each([
    [{ key: 'a' }, 'has no "value"'],
    [{ key: 'a', vale: 'a' }, 'has no "value", but an unknown field "vale"'],
    [{ value: 'a' }, 'has no "key"'],
    [{ key: '', value: 'a' }, 'has an empty "key"'],
    [{ key: 1, value: 'a' }, 'field "key" is not a string'],
    [{ key: 'a', keyHex: '00', value: 'a' }, 'gives the key twice'],
    [{ keyHex: '0', value: 'a' }, 'field "keyHex" is not hexadecimal'],
    [{ key: 'a', valueBase64: 'a' }, 'field "valueBase64" is not base64'],
    [{ key: 'a', value: 'b', ttl: 1 }, 'has an unknown field "ttl"'],
    [{ key: 'a', value: 'b', ttlMs: 0 }, 'field "ttlMs" is not a whole number of milliseconds'],
    [{ key: 'a', value: 'b', expiresAtMs: '5' }, 'field "expiresAtMs" is not a whole number'],
    [{ key: 'a', value: 'b', expiresAtMs: 1_800_000_000 }, 'if it counts seconds'],
    [{ key: 'a', value: 'b', ttlMs: 1, expiresAtMs: 5 }, 'has both "ttlMs" and "expiresAtMs"'],
    [{ key: 'a', value: '\ud800' }, 'field "value" is not valid Unicode'],
    [{ key: 'a', value: 'b', counter: '1' }, 'gives the value twice'],
    [{ key: 'a', counter: '9223372036854775808' }, 'field "counter" is not a 64-bit number'],
    [{ key: 'a', counter: 1.5 }, 'field "counter" is not a 64-bit number'],
    [['a', 'b'], "write each record on one line, as jq -c '.[]' does"],
    [1, 'is not a JSON object'],
    [{ key: 'k'.repeat(limits.keyBytesMax + 1), value: '' }, '"key" has 4097 bytes'],
    [{ key: 'k', value: 'v'.repeat(limits.valueBytesMax + 1) }, '"value" has 1048577 bytes'],
  ])('%# is refused with the reason', (value, reason) => {
    expect(line(value)).toContain(reason);
  });
});

describe('values', () => {
  test('durations', () => {
    expect(parseDuration('500ms')).toBe(500);
    expect(parseDuration('1.5s')).toBe(1500);
    expect(parseDuration('2')).toBe(2000);
    expect(parseDuration('2m')).toBe(120_000);
    expect(parseTtl('30d')).toBe(2_592_000_000);
    expect(() => parseDuration('2d')).toThrow('between 1ms and 24h');
    expect(() => parseTtl('36501d')).toThrow('between 1ms and 36500d');
    for (const bad of ['', '5 s', '-1s', '0', '25h', 'soon'])
      expect(() => parseDuration(bad)).toThrow('duration');
  });

  test('a size without a prefix such as K is in bytes', () => {
    const sizes = ['500', '500B', '500 b', '1k', '1.5KiB', '2MB', '8GiB', '1T'].map(parseSize);
    expect(sizes).toEqual([500, 500, 500, 1_024, 1_536, 2 ** 21, 2 ** 33, 2 ** 40]);
    for (const bad of ['', '0', '1.5', '1.5B', '-1', '0.0001K', '1P', 'KiB', '8192T'])
      expect(() => parseSize(bad)).toThrow('from 1B to 8191TiB');
    expect(parseSize('8191TiB')).toBe(8_191 * 2 ** 40);
  });

  test('a printed size has a unit, and is read back as the same size', async () => {
    expect([5_000, 2_048].map(formatExactSize)).toEqual(['5000B', '2KiB']);
    const size = fc.tuple(fc.integer({ min: 1, max: 5_000 }), fc.nat(4));
    await fc.assert(
      fc.property(size, ([count, power]) => {
        const bytes = count * 1_024 ** power;
        expect(parseSize(formatExactSize(bytes))).toBe(bytes);
      }),
    );
  });

  test('integers must be whole, and within limits', () => {
    expect(integerParser(1, 64)('64')).toBe(64);
    for (const bad of ['0', '65', '1.5', '1e1', '', 'four'])
      expect(() => integerParser(1, 64)(bad)).toThrow('between 1 and 64');
    expect(parseInt64('-9223372036854775808')).toBe(-(1n << 63n));
    expect(() => parseInt64('9223372036854775808')).toThrow('2^63');
    // An overlong number is refused before it is converted.
    expect(() => parseInt64(`${'0'.repeat(40)}1`)).toThrow('2^63');
  });

  test('lists may be repeated flags, or separated by commas', () => {
    expect(collectFlagValues('c', collectFlagValues('a, b\r', undefined))).toEqual(['a', 'b', 'c']);
  });

  test('bytes in each notation', () => {
    expect(valueOrReason(parseBytes('ā', 'text'))).toEqual(Uint8Array.of(0xc4, 0x81));
    expect(valueOrReason(parseBytes('C481', 'hex'))).toEqual(Uint8Array.of(0xc4, 0x81));
    expect(valueOrReason(parseBytes('xIE=', 'base64'))).toEqual(Uint8Array.of(0xc4, 0x81));
    expect(valueOrReason(parseBytes('xIE', 'base64'))).toContain('base64');
  });
});
