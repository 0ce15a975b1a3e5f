/**
 * Runs random commands on the machine and on a simple model of etcd. Both must agree at every revision, before and
 * after sweeps.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { OrderRelation } from '../../../src/base/transaction.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import type { EtcdCompare, EtcdOperation } from '../../../src/etcd/machine/transaction-layout.ts';
import { NO_LEASE, type KeySelector, type KeyWrite } from '../../../src/etcd/machine/write.ts';
import {
  EtcdModel,
  EtcdModelRefusal,
  toAbbreviatedText,
  type EtcdModelItem,
  type EtcdModelState,
} from '../../../scripts/sim/simulator/checkers/etcd-model.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const names = fc.constantFrom('a', 'b', 'ba', 'c');
const lease = fc.constantFrom(NO_LEASE, NO_LEASE, 1n, 2n);
const keys: fc.Arbitrary<KeySelector> = fc.oneof(
  names.map(singleKey),
  fc.tuple(names, fc.option(names)).map(([start, end]) => range(start, end)),
);
const relation = fc.constantFrom<OrderRelation>('equal', 'not-equal', 'greater', 'less');
const compare: fc.Arbitrary<EtcdCompare> = fc.oneof(
  fc.record({
    target: fc.constant('value' as const),
    keys,
    relation,
    value: fc.constantFrom('x', 'y').map(utf8),
  }),
  fc.record({
    target: fc.constantFrom(
      'version' as const,
      'created' as const,
      'modified' as const,
      'lease' as const,
    ),
    keys,
    relation,
    number: fc.bigInt(0n, 4n),
  }),
);
const simple: fc.Arbitrary<EtcdOperation> = fc.oneof(
  fc
    .tuple(names, fc.option(fc.constantFrom('x', 'y'), { freq: 5 }), fc.option(lease, { freq: 5 }))
    .map(([name, value, of]) => put(name, value, of)),
  fc.record({ type: fc.constant('delete' as const), keys }),
);
const few = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 3 });
const transaction = (
  operation: fc.Arbitrary<EtcdOperation>,
): fc.Arbitrary<ReturnType<typeof txn>> =>
  fc
    .tuple(few(operation), few(compare), few(operation))
    .map(([then, compares, otherwise]) => txn(then, compares, otherwise));
const command: fc.Arbitrary<EtcdCommand> = fc.oneof(
  {
    weight: 6,
    arbitrary: transaction(fc.oneof({ weight: 5, arbitrary: simple }, transaction(simple))),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('delete-some' as const), keys }) },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('grant' as const),
      lease: fc.constantFrom(1n, 2n),
      ttl: fc.constant(5),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('end' as const),
      lease: fc.constantFrom(1n, 2n),
      renewed: fc.constant(null),
    }),
  },
);

const step = fc.record({
  commands: fc.array(command, { minLength: 1, maxLength: 4 }),
  /** The distance of the compaction from the newest revision, and whether to sweep. */
  compact: fc.option(fc.nat(5), { freq: 3 }),
  isSweeping: fc.boolean(),
});

async function everything(etcd: EtcdMachineFixture, revision: number): Promise<EtcdModelState> {
  const writes = await etcd.read(range('', null), revision);
  return new Map(writes.map((write) => [toAbbreviatedText(write.key), itemOf(write)]));
}

function itemOf({
  key,
  value,
  revision: modified,
  created,
  version,
  lease: of,
}: KeyWrite): EtcdModelItem {
  const written = { key: toAbbreviatedText(key), value: value && toAbbreviatedText(value) };
  return { ...written, created, modified, version, lease: of };
}

/** A refused command changes nothing. */
function tryOn(model: EtcdModel, ordered: EtcdCommand): void {
  try {
    model.apply(ordered, 0);
  } catch (error) {
    if (!(error instanceof EtcdModelRefusal)) throw error;
  }
}

test('W2 to W5: the machine and a simple model agree at every remaining revision', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 8 }), async (steps) => {
      const etcd = await EtcdMachineFixture.open();
      const model = new EtcdModel();
      for (const { commands, compact, isSweeping } of steps) {
        await etcd.runAll(commands);
        for (const each of commands) tryOn(model, each);
        const newest = model.revision;
        if (compact !== null && newest > compact) {
          const compaction = { type: 'compact', revision: newest - compact } as const;
          await etcd.run(compaction);
          tryOn(model, compaction);
        }
        const { compacted } = model;
        const { swept, revision } = await etcd.ask({ type: 'state' });
        expect(revision).toBe(newest);
        if (isSweeping) await etcd.run({ type: 'sweep', from: swept });
        for (let at = Math.max(compacted, 1); at <= newest; at++)
          expect(await everything(etcd, at), `revision ${at}`).toEqual(model.states[at]);
        const { writes } = await etcd.ask({
          type: 'history',
          from: { revision: compacted, place: 0 },
        });
        // A sweep leaves only some writes of the compacted revision, so a watch begins after it, or with the present
        // keys.
        const since = compacted + 1;
        const told = writes.map(itemOf).filter(({ modified }) => modified >= since);
        expect(told).toEqual(model.events.slice(since).flat());
      }
    }),
    { numRuns: 60 },
  );
});

test('W2: a range deletes the keys that its transaction has created last, as in earlier releases', async () => {
  const etcd = await EtcdMachineFixture.open();
  const model = new EtcdModel();
  const commands = [
    txn([put('d', 'x'), put('c', 'x')]),
    txn([put('b', 'x'), put('c', 'y'), put('a', 'x'), { type: 'delete', keys: range('a', null) }]),
  ];
  await etcd.runAll(commands);
  for (const each of commands) model.apply(each, 0);
  const { writes } = await etcd.ask({ type: 'history', from: { revision: 3, place: 0 } });
  const events = writes.map(itemOf);
  const deleted = events.filter(({ value }) => value === null).map(({ key }) => key);
  expect(deleted).toEqual(['c', 'd', 'b', 'a']);
  expect(model.events[3]).toEqual(events);
});
