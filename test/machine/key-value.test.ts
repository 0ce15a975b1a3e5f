/** Tests limits and special cases of the key-value commands. `model.test.ts` compares them with a model. */
import { beforeEach, describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type {
  KeyValueCommand,
  TransactionCompare,
  Relation,
  TransactionCommand,
} from '../../src/key-value/command.ts';
import { COUNTER_MAX, COUNTER_MIN, type Revision } from '../../src/key-value/value.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import {
  applyNext,
  queryMachine,
  get,
  increment,
  key,
  memoryDatabase,
  applyRequest,
  open,
  put,
  remove,
  request,
  resultsOf,
  runCommands,
  scan,
  valueOf,
  resultKind,
  firstResultKind,
} from '../../scripts/lib/fixtures/machine.ts';

let machine: ReplicatedStateMachine;
beforeEach(async () => {
  machine = await open(memoryDatabase());
});

test.each([
  [COUNTER_MAX - 1n, 1n, 'increment'],
  [COUNTER_MAX, 1n, 'counter-overflow'],
  [COUNTER_MIN + 1n, -1n, 'increment'],
  [COUNTER_MIN, -1n, 'counter-overflow'],
])('%i and %i: %s', async (value, by, expected) => {
  const results = await runCommands(machine, put('n', value), increment('n', by));
  expect(results.map(resultKind)).toEqual(['put', expected]);
});

test('a scan stops at a limit in bytes, and its cursor misses nothing', async () => {
  const all = Array.from({ length: 9 }, (_, i) => `big${i}`);
  for (const name of all)
    await runCommands(machine, { type: 'put', key: key(name), value: new Uint8Array(300_000) });
  const pages: string[][] = [];
  for (let start: Uint8Array | null = key(''); start !== null;) {
    const page = await queryMachine(machine, { type: 'scan', start, end: null, limit: 100 });
    if (page.type !== 'scan') throw new Error(page.type);
    pages.push(page.items.map((item) => Buffer.from(item.key).toString()));
    start = page.next;
  }
  expect(pages.flat()).toEqual(all);
  expect(pages).toHaveLength(3);
});

const transaction = (parts: Partial<TransactionCommand>): TransactionCommand => {
  return { type: 'transaction', compares: [], then: [], else: [], ...parts };
};

describe('a transaction', () => {
  test('that fails halfway changes nothing and names the operation, and the other commands run', async () => {
    const then = [put('a', '1'), remove('t'), increment('t'), increment('x')];
    const texts = [put('t', 'text'), put('x', 'text')];
    const results = await runCommands(machine, ...texts, transaction({ then }), put('after', '1'));
    expect(results[2]).toEqual({ type: 'error', code: 'not-a-counter', operation: 3 });
    expect(results[3]).toEqual({ type: 'put', revision: { index: 1, order: 2 } });
    expect(await runCommands(machine, get('a'), get('t'))).toMatchObject([
      { found: null },
      { found: { value: utf8('text') } },
    ]);
  });

  /** `a` is the text 1, and `n` is 5n, written in this order. */
  test.each<[string, Relation, string | bigint | Revision, boolean]>([
    ['a', 'equal', '1', true],
    ['a', 'greater', '0', true],
    ['a', 'less', '1', false],
    ['n', 'equal', 5n, true],
    ['n', 'greater', 4n, true],
    ['n', 'less', 5n, false],
    // Bytes and counters are neither equal nor ordered.
    ['a', 'not-equal', 5n, true],
    ['n', 'greater', '1', false],
    ['none', 'equal', '', false],
    ['none', 'not-equal', '', true],
    ['none', 'equal', { index: 0, order: 0 }, true],
    ['none', 'less', { index: 0, order: 0 }, false],
    ['n', 'equal', { index: 1, order: 1 }, true],
    ['n', 'greater', { index: 1, order: 0 }, true],
  ])('compares: %s is %s %s: %s', async (name, relation, to, holds) => {
    const compare: TransactionCompare =
      typeof to === 'object'
        ? { type: 'revision', key: key(name), relation, revision: to }
        : { type: 'value', key: key(name), relation, value: valueOf(to) };
    await runCommands(machine, put('a', '1'), put('n', 5n));
    const [result] = await runCommands(machine, transaction({ compares: [compare] }));
    expect(result).toMatchObject({ succeeded: holds });
  });
});

/** P2: a command that names another client's key is refused, even in the branch of a transaction that does not run. */
describe('P2: roles', () => {
  const choice = (
    compared: string,
    then: string,
    other: typeof get | typeof remove,
  ): KeyValueCommand =>
    transaction({
      compares: [{ type: 'exists', key: key(compared), exists: false }],
      then: [remove(then)],
      else: [other('b/1')],
    });

  test.each([
    ['a key of its own', put('a/1', '1'), 'yes yes yes no no no'],
    ['one that begins alike', put('ab', '1'), 'no yes no no no no'],
    ['one that it may read', get('b/1'), 'yes no yes yes yes no'],
    ['the same to write', put('b/1', '1'), 'no no no no no no'],
    ['a range', scan('a/', 'a0', 9), 'yes yes yes no yes no'],
    ['one that is too long', scan('a/', 'a1', 9), 'no yes yes no yes no'],
    ['one over two prefixes', scan('a/', 'b0', 9), 'no no yes no yes no'],
    ['one without an end', scan('a/', null, 9), 'no no yes no yes no'],
    ['a transaction', choice('b/1', 'a/1', get), 'yes no yes no no no'],
    ['another that compares', choice('c', 'a/1', get), 'no no yes no no no'],
    ['another that writes', choice('b/1', 'b/1', get), 'no no no no no no'],
    ['another that does not run', choice('b/1', 'a/1', remove), 'no no no no no no'],
  ])('P2: %s', async (_, command, expected) => {
    const prefixes = ['writer:a/,reader:b/', 'writer:a', 'reader,writer:a/', 'reader:b/'];
    const answers: string[] = [];
    for (const [at, role] of [...prefixes, 'reader', 'stranger'].entries()) {
      const sent = request({ first: BigInt(at + 1), role, commands: [command] });
      answers.push(
        firstResultKind(await applyRequest(machine, sent)) === 'forbidden' ? 'no' : 'yes',
      );
    }
    expect(answers.join(' ')).toBe(expected);
  });
});

test('a malformed command has its own result, and the other commands run', async () => {
  const raw = [Uint8Array.of(99), new Uint8Array(), Uint8Array.of(1, 0, 0)];
  const sent = [request({ first: 1n, raw }), request({ first: 4n })];
  const [first, second] = await applyNext(machine, ...sent);
  expect(resultsOf(first).map(resultKind)).toEqual(Array(3).fill('invalid-command'));
  expect(resultsOf(second).map(resultKind)).toEqual(['put']);
});
