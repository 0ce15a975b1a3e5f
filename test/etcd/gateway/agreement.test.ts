/**
 * W19: tests what the answers of several nodes prove. Three honest nodes run the real machine, and have applied
 * different parts of the log. The fourth one lies.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { VoterQueryResult } from '../../../src/client/reads/polls.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import type { EtcdAnswer, EtcdDataQuery, RangeQuery } from '../../../src/etcd/machine/query.ts';
import { endOfRevision, type KeyWrite, type WriteId } from '../../../src/etcd/machine/write.ts';
import {
  agreedHistory,
  agreedKeyValue,
  agreedSameStateAnswer,
  agreedRange,
  agreedRevision,
  agreedWritesById,
} from '../../../src/etcd/gateway/agreement.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';
import {
  queryVoter,
  distortAnswer,
  voterResultOf,
  type AnswerDistortion,
} from './voter-results.ts';

const FAULTS = 1;

const lies: fc.Arbitrary<AnswerDistortion> = fc.record({
  of: fc.nat(2),
  applied: fc.constantFrom(-3, 0, 1, 1_000),
  revision: fc.constantFrom(-3, 0, 1, 1_000),
  hidden: fc.constantFrom(0, 0, 1, 100),
});

const names = fc.constantFrom('a', 'b', 'c', 'd');
const command: fc.Arbitrary<EtcdCommand> = fc.oneof(
  { weight: 12, arbitrary: names.map((name) => txn([put(name, 'x')])) },
  {
    weight: 3,
    arbitrary: names.map((name) => ({ type: 'delete-some', keys: singleKey(name) }) as const),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(names, names)
      .map(([from, name]) => txn([{ type: 'delete', keys: range(from, null) }, put(name, 'y')])),
  },
  { weight: 1, arbitrary: fc.constant({ type: 'compact', revision: 0 } as const) },
);

interface Asked {
  /** The answers of the honest nodes, the slowest first. */
  readonly truth: readonly VoterQueryResult[];
  readonly slowest: number;
  readonly newest: number;
  /** The newest revision after each log entry. */
  readonly revisions: ReadonlyMap<number, number>;
  /** An honest node, whose state serves as the reference. */
  readonly node: EtcdMachineFixture;
}

/** Sends the same query to three nodes. `queryAt` builds it from the revision of the slowest one. */
async function askAll(
  commands: readonly EtcdCommand[],
  ahead: readonly [number, number],
  queryAt: (revision: number) => EtcdDataQuery,
): Promise<Asked> {
  const node = await EtcdMachineFixture.openUnchecked(3);
  const truth: VoterQueryResult[] = [];
  const revisions = new Map<number, number>();
  const first = Math.max(1, commands.length - ahead[0] - ahead[1]);
  const stops = [first, first + ahead[0], commands.length];
  let [slowest, newest] = [0, 1];
  for (const [at, each] of [...commands, null].entries()) {
    for (const stop of stops) {
      if (stop !== at) continue;
      slowest ||= newest;
      truth.push(await queryVoter(node, queryAt(slowest)));
    }
    if (each === null) continue;
    // Compaction does not pass the slowest node, so that all queried revisions can be read.
    const revision = Math.ceil((slowest || newest) / 2);
    await node.run(each.type === 'compact' ? { ...each, revision } : each);
    ({ revision: newest } = await node.ask({ type: 'state' }));
    revisions.set(node.index, newest);
  }
  return { truth: truth.slice(0, 3), slowest, newest, revisions, node };
}

const clusters = fc.record({
  commands: fc.array(command, { minLength: 8, maxLength: 30 }),
  ahead: fc.tuple(fc.nat(6), fc.nat(6)),
  lie: lies,
  order: fc.shuffledSubarray([0, 1, 2, 3], { minLength: 4 }),
});

/**
 * Evaluates the answers as they arrive, and returns the first proven result. All four answers together always prove
 * one.
 */
function firstOf<T>(
  { truth }: Asked,
  { lie, order }: { readonly lie: AnswerDistortion; readonly order: readonly number[] },
  judge: (said: readonly VoterQueryResult[], faults: number) => T | null,
): T {
  const all = [...truth, distortAnswer(truth, lie)];
  const said = order.map((at) => all[at]!);
  for (let count = 1; count <= said.length; count++) {
    const found = judge(said.slice(0, count), FAULTS);
    if (found !== null) return found;
  }
  throw new Error('four answers prove nothing');
}

/** Without values, the answer does not name previous writes. */
const shown = (writes: readonly KeyWrite[]): readonly object[] =>
  writes.map((write) => ({ ...write, previous: null }));

test('W19: a state is one that the cluster has reached, and not before that of the slowest honest node', async () => {
  await fc.assert(
    fc.property(clusters, async ({ commands, ahead, ...rest }) => {
      const asked = await askAll(commands, ahead, () => ({ type: 'state' }));
      const { revision, index } = firstOf(asked, rest, agreedRevision);
      expect(revision).toBeGreaterThanOrEqual(asked.slowest);
      expect(revision).toBeLessThanOrEqual(asked.newest);
      expect(index).toBeLessThanOrEqual(asked.node.index);
    }),
  );
});

test('W19: a single key is shown as it was at the revision that the answer names', async () => {
  await fc.assert(
    fc.property(clusters, names, async ({ commands, ahead, ...rest }, name) => {
      const question = {
        type: 'range',
        keys: singleKey(name),
        at: null,
        limit: 1,
        resume: null,
      } as const;
      const asked = await askAll(commands, ahead, () => ({
        ...question,
        withValues: true,
        isCounting: true,
      }));
      const found = firstOf(
        asked,
        rest,
        (...said) => agreedKeyValue(...said) ?? agreedRevision(...said),
      );
      expect(found.revision).toBeGreaterThanOrEqual(asked.slowest);
      expect(found.revision).toBeLessThanOrEqual(asked.newest);
      if (!('type' in found)) return;
      expect(shown(found.writes)).toEqual(
        shown(await asked.node.read(singleKey(name), found.revision)),
      );
    }),
  );
});

const lists = fc.record({
  keys: fc.constantFrom(range('', null), range('b', 'd'), singleKey('c')),
  limit: fc.constantFrom(0, 1, 2, 100),
  withValues: fc.boolean(),
  isCounting: fc.boolean(),
});

test('W19: all nodes that have reached a revision show the same range at it, however far ahead they are', async () => {
  await fc.assert(
    fc.property(clusters, lists, async ({ commands, ahead, ...rest }, list) => {
      const queryAt = (revision: number): RangeQuery & { readonly at: WriteId } => ({
        type: 'range',
        at: endOfRevision(revision),
        resume: null,
        ...list,
      });
      const asked = await askAll(commands, ahead, queryAt);
      const query = queryAt(asked.slowest);
      const found = firstOf(asked, rest, (...said) => agreedRange(query, ...said));
      if (found === 'apart') throw new Error('small ranges fit into a page');
      const all = await asked.node.read(list.keys, asked.slowest);
      const wanted = all.slice(0, list.limit).map((write) => ({
        ...write,
        value: list.withValues ? write.value : new Uint8Array(),
      }));
      expect(shown(found.writes)).toEqual(shown(wanted));
      if (list.isCounting) expect(found.count).toBe(all.length);
    }),
  );
});

const history = (revision: number): EtcdDataQuery & { readonly type: 'history' } => ({
  type: 'history',
  from: endOfRevision(Math.ceil(revision / 2)),
});

test('W19: the history is complete up to its revision, and up to the log entry that it names', async () => {
  await fc.assert(
    fc.property(clusters, async ({ commands, ahead, ...rest }) => {
      const asked = await askAll(commands, ahead, history);
      const { history: found, followed } = firstOf(asked, rest, agreedHistory);
      const all = await asked.node.ask(history(asked.slowest));
      expect(found.next).toBe(null);
      expect(found.revision).toBeLessThanOrEqual(asked.newest);
      expect(found.writes).toEqual(all.writes.filter(({ revision }) => revision <= found.revision));
      if (followed !== null)
        expect(asked.revisions.get(followed) ?? 0).toBeLessThanOrEqual(found.revision);
    }),
  );
});

test('W19: answers of all honest nodes prove how far the history was followed, although one node lies', async () => {
  await fc.assert(
    fc.property(clusters, async ({ commands, ahead, lie, order }) => {
      const asked = await askAll(commands, ahead, history);
      const all = [...asked.truth, distortAnswer(asked.truth, lie)];
      const { followed } = agreedHistory(
        order.map((at) => all[at]!),
        FAULTS,
      )!;
      // Otherwise, a faulty node could make the gateway query each old entry.
      expect(followed).toBeGreaterThanOrEqual(asked.truth[0]!.applied);
    }),
  );
});

const state = { revision: 7, compacted: 0, swept: 0 };
const say = (answer: EtcdAnswer): VoterQueryResult => voterResultOf(7, answer);

test('W19: data without a history is accepted only if f+1 nodes report it for the same revision', () => {
  const judged = (revision: number): VoterQueryResult =>
    say({ type: 'judge', ...state, revision, steps: [1] });
  expect(agreedSameStateAnswer([judged(7), judged(8), judged(9)], FAULTS)).toBe(null);
  expect(agreedSameStateAnswer([judged(7), judged(8), judged(7)], FAULTS)).toMatchObject({
    revision: 7,
  });
});

test('W19: a node that has not applied a write yet does not report it as compacted', () => {
  const none = (revision: number): VoterQueryResult =>
    say({ type: 'writes', ...state, revision, writes: [null] });
  const found = (revision: number): object | null =>
    agreedWritesById([{ revision, place: 0 }], [none(7), none(9)], FAULTS);
  expect(found(7)).toMatchObject({ writes: [null] });
  expect(found(8)).toBe(null);
});

test('W19: a faulty node that truncates its answers does not delay range requests and watches', async () => {
  const node = await EtcdMachineFixture.open();
  for (const name of ['a', 'b', 'c']) await node.run(txn([put(name, 'x')]));
  for (let count = 0; count < 40; count++) await node.run(txn([put('d', `${count}`)]));
  const list = { type: 'range', keys: range('', null), limit: 9, resume: null } as const;
  const query = { ...list, at: endOfRevision(4), withValues: true, isCounting: false };
  const keys = await queryVoter(node, query);
  const short = { type: 'range', ...state, revision: 44, writes: [], count: 0 } as const;
  const nothing = say({ ...short, next: Uint8Array.of(1), resume: null });
  expect(agreedRange(query, [keys, nothing], FAULTS)).toBe(null);
  expect(agreedRange(query, [keys, nothing, keys], FAULTS)).toMatchObject({ count: 3 });
  const writes = await queryVoter(node, { type: 'history', from: endOfRevision(1) });
  const old = say({ type: 'history', ...state, revision: 1, writes: [], next: null });
  expect(agreedHistory([writes, old], FAULTS)).toBe(null);
  expect(agreedHistory([writes, old, writes], FAULTS)).toMatchObject({ history: { revision: 44 } });
});

test.for([
  { writes: 40, isFull: false, waits: true },
  { writes: 4, isFull: true, waits: true },
  { writes: 4, isFull: false, waits: false },
])(
  'W19, F6: a page of one write counts only if no answer goes much further: %o',
  async ({ writes, isFull, waits }) => {
    const node = await EtcdMachineFixture.openUnchecked(3);
    await node.run(txn(Array.from({ length: writes }, (_, i) => put(`key ${i}`, 'x'))));
    const whole = await node.ask({ type: 'history', from: endOfRevision(1) });
    const pageOf = (length: number): VoterQueryResult =>
      voterResultOf(node.index, {
        ...whole,
        writes: whole.writes.slice(0, length),
        next: whole.writes[length] ?? null,
      });
    const length = isFull ? writes - 1 : writes;
    const results = [pageOf(1), pageOf(length), pageOf(length)];
    expect(agreedHistory(results.slice(0, 2), FAULTS) === null).toBe(waits);
    expect(agreedHistory(results, FAULTS)?.history.writes).toHaveLength(length);
  },
);

test('W19: a page of history that ends before the first revision proves nothing', () => {
  const page = { type: 'history', ...state, writes: [], next: null } as const;
  const lie = say({ ...page, next: { revision: 0, place: 0 } });
  expect(agreedHistory([lie, say(page)], FAULTS)).toBeNull();
  expect(agreedHistory([lie, say(page), say(page)], FAULTS)?.history).toEqual(page);
});

const page = { type: 'range', ...state, writes: [], count: 0, next: null, resume: null } as const;
const oldRange = {
  type: 'range',
  at: endOfRevision(2),
  limit: 9,
  withValues: true,
  isCounting: false,
} as const;

test('W19: a node that lacks the write at which a page resumes does not count', () => {
  const query = { ...oldRange, keys: range('', null), resume: { revision: 7, place: 0 } };
  const [behind, current] = [say({ ...page, revision: 6 }), say({ ...page, revision: 7 })];
  expect(agreedRange(query, [behind, current], FAULTS)).toBe(null);
  expect(agreedRange(query, [current, current], FAULTS)).toMatchObject({ count: 0 });
});

test('W19: a faulty node cannot give a single key a further page', () => {
  const query = { ...oldRange, keys: singleKey('a'), resume: null };
  const whole = { ...page, revision: 9 };
  const unfinished = { ...whole, next: Uint8Array.of(0x61), resume: { revision: 7, place: 0 } };
  const answers = [say(whole), say(unfinished), say({ ...whole, next: Uint8Array.of(0x62) })];
  expect(agreedRange(query, answers, FAULTS)).toBe(null);
});
