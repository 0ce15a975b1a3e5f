/** W3: tests reads of keys at old revisions. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { EtcdQuery } from '../../../src/etcd/machine/query.ts';
import type { KeySelector } from '../../../src/etcd/machine/write.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  textOf,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const at = (keys: KeySelector, revision: number): EtcdQuery => ({
  type: 'range',
  keys,
  at: { revision: revision + 1, place: 0 },
  limit: 10,
  withValues: true,
  isCounting: true,
  resume: null,
});

test('W3: a read at an old revision needs about as many steps as the newest, even for keys with many writes', async () => {
  const etcd = await EtcdMachineFixture.open();
  for (let count = 0; count < 3_000; count += 100)
    await etcd.runAll(Array.from({ length: 100 }, (_, add) => txn([put('a', `${count + add}`)])));
  for (const revision of [2, 3, 500, 1_700, 2_990]) {
    const query = at(singleKey('a'), revision);
    expect(await etcd.workOf(query)).toBeLessThan(2_000);
    const [found] = await etcd.read(singleKey('a'), revision);
    expect(textOf(found?.value ?? null)).toBe(`${revision - 2}`);
  }
});

test('W3, W7: the answer is the same without marks, and for a query in the log', async () => {
  const names = fc.constantFrom('a', 'b', 'c');
  const command = fc.oneof(
    { weight: 9, arbitrary: names.map((name) => txn([put(name, 'x')])) },
    names.map((name) => ({ type: 'delete-some', keys: singleKey(name) }) as const),
  );
  const commands = fc.array(command, { minLength: 60, maxLength: 200 });
  await fc.assert(
    fc.property(commands, fc.double({ min: 0, max: 1, noNaN: true }), async (all, part) => {
      const etcd = await EtcdMachineFixture.open();
      await etcd.runAll(all);
      const { revision } = await etcd.ask({ type: 'state' });
      const compacted = Math.max(1, Math.floor((revision * part) / 2));
      await etcd.run({ type: 'compact', revision: compacted });
      await etcd.run({ type: 'sweep', from: 0 });
      for (const past of [compacted, Math.floor((compacted + revision) / 2), revision]) {
        const query = at(range('', null), past);
        const answer = await etcd.askRaw(query);
        expect(await etcd.askInLog(query)).toEqual(answer);
        expect(await (await etcd.copied()).askRaw(query)).toEqual(answer);
      }
      await etcd.run({ type: 'compact', revision });
      await etcd.run({ type: 'sweep', from: compacted });
      // Each key has at most one write.
      expect(await etcd.marks()).toBeLessThanOrEqual(3);
    }),
    { numRuns: 30 },
  );
});
