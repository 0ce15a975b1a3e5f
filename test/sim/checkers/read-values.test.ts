/** C5: tests the checker of read values with the smallest wrong answers, and with right ones that look wrong. */
import { expect, test } from 'vitest';
import { KeyValueModel } from '../../../scripts/sim/simulator/checkers/model.ts';
import { ReadValueChecker } from '../../../scripts/sim/simulator/checkers/read-values.ts';
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import type { GetAnswer } from '../../../src/client/api.ts';

const EXPIRES_AT_MS = 100;

function cell(value: bigint) {
  return { value, revision: { index: 0, order: 0 }, expiresAtMs: EXPIRES_AT_MS };
}

function answer(index: number, value: bigint | null): GetAnswer {
  return { ...cell(0n), index: BigInt(index), value, revision: 0n } as GetAnswer;
}

/** Entry 1 has set `a` and `b` to 1. */
function setUp() {
  const [checker, model] = [new ReadValueChecker(), new KeyValueModel()];
  let index = 0;
  const execute = (...writes: (readonly [string, bigint])[]): void => {
    model.written = writes.map(([key, value]) => [toHex(utf8(key)), cell(value)]);
    checker.executed(++index, 0, model);
  };
  execute(['a', 1n], ['b', 1n]);
  return { checker, execute };
}

test('only a read that began before an entry may miss its writes', () => {
  const { checker, execute } = setUp();
  const early = checker.reads('a');
  execute(['a', 2n], ['a', 3n]);
  const late = checker.reads('a');
  for (const value of [1n, 2n]) {
    early(answer(2, value));
    expect(() => late(answer(2, value))).toThrow('and it was 3 of');
  }
  late(answer(2, 3n));
  expect(() => late(answer(1, 1n))).toThrow('entry 2 had been executed');
});

test('a traitor may lower the index of a read, but not that of a transaction', () => {
  const { checker, execute } = setUp();
  const [read, transaction] = [checker.reads('a'), checker.reads('a', 'transaction')];
  execute();
  execute(['a', 2n], ['a', 3n]);
  read(answer(2, 3n));
  expect(() => read(answer(2, 2n))).toThrow('reads a = 2');
  expect(() => transaction(answer(2, 3n))).toThrow('reads a = 3');
});

test('a page shows one state', () => {
  const { checker, execute } = setUp();
  const check = checker.readsTogether(['a', 'b']);
  const page = (index: number, ...values: bigint[]): void =>
    check(
      answer(index, null),
      values.map((value) => answer(index, value)),
    );
  execute(['a', 2n], ['b', 2n]);
  page(1, 2n, 2n);
  page(2, 2n, 1n);
  expect(() => page(1, 2n, 1n)).toThrow('reads a and b');
  expect(() => page(2, 1n, 2n)).toThrow('reads a and b');
});

test('C7: a read includes an acknowledged write that no node has executed', () => {
  const { checker, execute } = setUp();
  checker.acknowledged({ index: 2n });
  expect(() => checker.reads('a')(answer(1, 1n))).toThrow('or acknowledged before');
  checker.reads('a')(answer(2, 1n));
  expect(() => execute(['a', 2n])).toThrow('and it was 2 of');
});

test('an answer does not escape by naming an entry that never comes', () => {
  const { checker } = setUp();
  checker.reads('a')(answer(1_000, 7n));
  expect(() => checker.finished()).toThrow('has read entry 1000, but the last one is 1');
});

test('X1: a value is gone from the first entry at its expiry', () => {
  const { checker } = setUp();
  const check = checker.reads('a');
  checker.executed(2, EXPIRES_AT_MS - 1, new KeyValueModel());
  expect(() => check(answer(2, null))).toThrow('and it was 1 of');
  checker.executed(3, EXPIRES_AT_MS, new KeyValueModel());
  expect(() => check(answer(3, 1n))).toThrow('and it was nothing');
});

test('a local read is neither one entry too old, nor one too new', () => {
  const { checker, execute } = setUp();
  execute(['a', 2n]);
  execute(['a', 3n]);
  checker.readLocally('n1', utf8('a'), 2, cell(2n));
  for (const found of [null, cell(1n), cell(3n)])
    expect(() => checker.readLocally('n1', utf8('a'), 2, found)).toThrow('but it was 2 of');
});

test("X3: a local read may hide a value only once it has expired by that node's clock", () => {
  const { checker } = setUp();
  const hides = () => checker.readLocally('n1', utf8('a'), 1, null);
  checker.queriedAt('n1', EXPIRES_AT_MS - 1);
  checker.queriedAt('n2', EXPIRES_AT_MS);
  expect(hides).toThrow('but it was 1 of');
  checker.queriedAt('n1', EXPIRES_AT_MS);
  expect(hides).not.toThrow();
});
