import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { portableDigest } from '../../src/crypto/digest.ts';
import { formatSealingFile, parseSealingFile } from '../../src/wire/sealing-file.ts';
import { sealingKey, sealingKeys } from '../support/sealing.ts';

const parse = (text: string) => parseSealingFile(text, portableDigest);
const text = formatSealingFile(sealingKeys('acme/', 'one', 'two'), portableDigest);

test('the format stays readable in all later releases', () => {
  expect(text).toBe(`tangaroa-sealing-key 1 "acme/"
0 7692c3ad3540bb803c020b3aee66cd8887123234ea0c6e7143c0add73ff431ed db71d0056c1e7dbe
0 3fc4ccfe745870e2c0d99f71f30ff0656c8dedd41cc1d7d3d376b0dbe685e2f3 ae929fc5184c6bed
`);
  expect(sealingKey('one').id).toBe('22a8a9f2');
});

test('every prefix can be read from the file, which is ASCII', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (prefix) => {
      const sealing = sealingKeys(prefix, 'one');
      const written = formatSealingFile(sealing, portableDigest);
      expect(written).toMatch(/^[\n -~]+$/u);
      expect(written.split(/\s/u)).toHaveLength(7);
      expect(parse(written)).toEqual({ ok: true, sealing });
    }),
    { numRuns: 50 },
  );
});

test('accepts the changes of editors and mail programs', () => {
  const { ok } = parse(`\n  ${text.trimEnd().replaceAll(/\s/gu, ' \r\n\t')}`);
  expect(ok).toBe(true);
});

test('any changed character is found, and no error shows a secret', () => {
  for (let at = 0; at < text.length; at++) {
    if (text[at] === ' ' || text[at] === '\n') continue;
    const changed = `${text.slice(0, at)}${text[at] === '1' ? '2' : '1'}${text.slice(at + 1)}`;
    const result = parse(changed);
    expect(result.ok, changed).toBe(false);
    if (!result.ok) expect(result.reason).not.toMatch(/[0-9a-f]{16}/u);
  }
});

test.each([
  ['', "does not begin with 'tangaroa-sealing-key 1"],
  ['tangaroa-key 1 client app', 'does not begin with'],
  [text.replace('key 1 ', 'key 2 '), 'a later release'],
  [text.slice(0, text.indexOf('\n')), 'no key follows'],
  [text.replace('"acme/"', 'acme/'), 'the prefix in quotes'],
  [text.slice(0, -5), 'its key 2 was changed or damaged'],
])('refuses %j', (given, reason) => {
  expect(parse(given)).toMatchObject({
    ok: false,
    reason: expect.stringContaining(reason) as string,
  });
});
