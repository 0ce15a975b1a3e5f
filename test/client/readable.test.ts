/** Tests how programs convert and print answers and errors. */
import { inspect } from 'node:util';
import { deepStrictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { formatRevision, keyText, parseRevision } from '../../src/client/index.ts';
import { withToJsonMethod, withTextAndJsonMethods } from '../../src/client/readable.ts';
import { clusterWithSession } from './fake-cluster.ts';

const bytes = new Uint8Array([0xff, 0x00]);

describe('text() and json()', () => {
  test('show a value in the form in which a program stored it', async () => {
    const { cluster, client } = await clusterWithSession();
    await cluster.until(client.put('user', JSON.stringify({ name: 'Ana' })));
    await cluster.until(client.put('visits', 7n));
    const user = await cluster.until(client.get('user'));
    expect([user.text(), user.json()]).toEqual(['{"name":"Ana"}', { name: 'Ana' }]);
    const visits = await cluster.until(client.get('visits'));
    expect([visits.text(), visits.json()]).toEqual(['7', 7]);
    const missing = await cluster.until(client.get('nobody'));
    expect([missing.text(), missing.json()]).toEqual([null, null]);
    const { items } = await cluster.until(client.scanPage());
    expect(items.map((item) => item.text())).toContain('{"name":"Ana"}');
    const got = client.transaction({ then: [{ type: 'get', key: 'visits' }] });
    expect((await cluster.until(got)).results).toMatchObject([{ type: 'get', value: 7n }]);
  });

  test('json() takes the type that the program expects', async () => {
    const { cluster, client } = await clusterWithSession();
    await cluster.until(client.put('user', '{"name":"Ana"}'));
    const answer = await cluster.until(client.get('user'));
    const user = answer.json<{ name: string }>();
    expectTypeOf(user).toEqualTypeOf<{ name: string } | null>();
    expectTypeOf(answer.json()).toBeUnknown();
    expect(user?.name).toBe('Ana');
  });

  test('read the answer of a state machine', () => {
    expect(withTextAndJsonMethods({ result: new TextEncoder().encode('[1]') }).json()).toEqual([1]);
  });

  test('name the item whose value they refuse', () => {
    const item = withTextAndJsonMethods({ key: new TextEncoder().encode('user/7'), value: bytes });
    expect(() => item.json()).toThrow('the value of "user/7" is not text');
  });

  test('Q4: json() quotes no part of a value, which may be sealed', () => {
    const answer = withTextAndJsonMethods({ value: new TextEncoder().encode('hunter2') });
    let printed = '';
    try {
      answer.json();
    } catch (error) {
      printed = inspect(error);
    }
    expect(printed).toContain('is not JSON');
    expect(printed).not.toContain('hunter2');
  });

  test('refuse a value that would be decoded wrongly', () => {
    expect(() => withTextAndJsonMethods({ value: bytes }).text()).toThrow(/not text/u);
    expect(() => withTextAndJsonMethods({ value: new TextEncoder().encode('a') }).json()).toThrow(
      /not JSON/u,
    );
    expect(() => withTextAndJsonMethods({ value: 2n ** 53n + 1n }).json()).toThrow(/hold exactly/u);
    expect(withTextAndJsonMethods({ value: 2n ** 53n + 1n }).text()).toBe('9007199254740993');
  });
});

test('keyText returns a key exactly, and refuses one that is no text', async () => {
  const { cluster, client } = await clusterWithSession();
  const key = '\ufeffkōrero/1';
  await cluster.until(client.put(key, 'v'));
  const { items } = await cluster.until(client.scanPage({ prefix: '\ufeff' }));
  expect(items.map((item) => keyText(item))).toEqual([key]);
  expect(items.map(keyText)).toEqual([key]);
  expect(() => keyText({ key: bytes })).toThrow(expect.objectContaining({ code: 'wrong-type' }));
});

describe('a revision as text', () => {
  test('converts back to the same revision', async () => {
    expect([formatRevision((17n << 32n) + 2n), parseRevision('0.0')]).toEqual(['17.2', 0n]);
    await fc.assert(
      fc.property(fc.bigInt(0n, 2n ** 80n), (revision) => {
        expect(parseRevision(formatRevision(revision))).toBe(revision);
      }),
    );
  });

  test.each(['', '17', '17.', '-1.0', '1.2.3', ' 1.2', '1.4294967296'])('is not "%s"', (text) => {
    expect(() => parseRevision(text)).toThrow(/must be a log index, a dot and a position/u);
  });

  test('guards a transaction, and the error for String(revision) names the remedy', async () => {
    const { cluster, client } = await clusterWithSession();
    const { revision } = await cluster.until(client.put('k', 'v'));
    const guardedBy = (text: string) => client.transaction({ if: [{ key: 'k', revision: text }] });
    expect((await cluster.until(guardedBy(formatRevision(revision)))).succeeded).toBe(true);
    const remedy = `not "${revision}" (convert a revision with formatRevision, not with String)`;
    await expect(guardedBy(String(revision))).rejects.toThrow(remedy);
    expect(() => parseRevision(String(revision))).toThrow(remedy);
  });
});

test('an answer becomes JSON as the command line prints it', () => {
  const found = { key: bytes, value: 7n, revision: (17n << 32n) + 2n };
  const page = withToJsonMethod({
    items: [withTextAndJsonMethods(found)],
    next: null,
    index: 2n ** 60n,
  });
  expect(JSON.parse(JSON.stringify(page))).toEqual({
    items: [{ keyHex: 'ff00', counter: '7', revision: '17.2' }],
    next: null,
    index: '1152921504606846976',
  });
  expect(JSON.stringify(withTextAndJsonMethods({ value: null }))).toBe('{"value":null}');
});

test('the reports of nodes become JSON, too', async () => {
  const { cluster, client } = await clusterWithSession();
  const [all, { nodes }] = await cluster.until(
    Promise.all([client.statusAll(), client.evidence()]),
  );
  for (const reports of [all, nodes])
    expect(JSON.stringify(reports)).toMatch(/"appliedIndex":"\d+"/u);
});

test('programs compare and copy the fields alone', () => {
  const fields = { value: null, revision: 0n };
  deepStrictEqual(withTextAndJsonMethods({ ...fields }), fields);
  expect(structuredClone(withTextAndJsonMethods({ ...fields }))).toEqual(fields);
});

test('the stack of an error includes the caller, and its message names the operation and the key', async () => {
  const { cluster, client } = await clusterWithSession();
  await cluster.until(client.put('visits', 'a text'));
  const countVisit = async (): Promise<unknown> => await client.increment('visits');
  const countTwice = async (): Promise<unknown> => await Promise.all([countVisit(), countVisit()]);
  const failed = countTwice().catch((error: unknown) => error);
  const error = await cluster.until(failed);
  expect(error).toMatchObject({ code: 'wrong-type', call: 'increment "visits"' });
  expect((error as Error).stack).toMatch(/countVisit[^]*countTwice/u);
});
