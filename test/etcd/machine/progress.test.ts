/** W26: in every state, each sweep, end of a lease, count and page does a part of its work. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assert } from '../../../src/base/assert.ts';
import { limits } from '../../../src/base/limits.ts';
import { Random } from '../../../src/base/random.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import {
  decodeEtcdAnswer,
  type EtcdAnswerOfType,
  type EtcdLease,
} from '../../../src/etcd/machine/query.ts';
import { ETCD_MACHINE_SIZES } from '../../../src/etcd/machine/sizes.ts';
import type { EtcdFormatVersion } from '../../../src/etcd/machine/transaction-layout.ts';
import type { MachineDatabase } from '../../../src/machine/database.ts';
import { nextTurn } from '../../../src/machine/scan-sequencer.ts';
import {
  EtcdMachineFixture,
  largeTxn,
  put,
  range,
  singleKey,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { memoryDatabase } from '../../../scripts/lib/fixtures/machine.ts';
import { sized } from '../../support/size.ts';
import { drawCommands, times } from './drawn-commands.ts';

const LIMITS = [{ prefix: '', bytes: 2 ** 40 }];
const ALL = range('', null);
const MIB = 'v'.repeat(limits.valueBytesMax);
/** These commands fail, but leave fewer reads in their entry than a client's reserve has (A8). */
const READ_HOGS = times<EtcdCommand>(31, () => ({ type: 'assemble', of: 1n, pieces: 1 }));

/** Repeats a command until it has no more to do, and returns how many it took. @throws the code of a refusal */
async function finish(
  etcd: EtcdMachineFixture,
  next: () => EtcdCommand | Promise<EtcdCommand>,
): Promise<number> {
  for (let commands = 1; commands < 2_000; commands++) {
    const outcome = await etcd.run(await next());
    if (typeof outcome === 'string') throw new Error(outcome);
    if (outcome.steps.at(-1) !== 1) return commands;
  }
  throw new Error('the work does not advance');
}

async function compact(etcd: EtcdMachineFixture, revision?: number): Promise<number> {
  const counters = () => etcd.ask({ type: 'state' });
  await etcd.run({ type: 'compact', revision: revision ?? (await counters()).revision });
  return finish(etcd, async () => ({ type: 'sweep', from: (await counters()).swept }));
}

async function leasePages(etcd: EtcdMachineFixture): Promise<(readonly EtcdLease[])[]> {
  const pages: (readonly EtcdLease[])[] = [];
  for (let from: bigint | null = 0n; from !== null;) {
    const page: EtcdAnswerOfType<'leases'> = await etcd.ask({ type: 'leases', from });
    expect(page.next).not.toBe(from);
    pages.push(page.leases);
    from = page.next;
  }
  return pages;
}

/** After one more write and a compaction, the history must have only the present values, and nothing else may count. */
async function expectAllFreed(etcd: EtcdMachineFixture): Promise<number> {
  await etcd.run(txn([put('last', '')]));
  const present = await etcd.read(ALL);
  const sweeps = await compact(etcd);
  expect(await etcd.read(ALL)).toEqual(present);
  expect(await etcd.writes()).toHaveLength(present.length);
  const used = present.reduce((sum, { key, value }) => sum + key.length + value!.length + 64, 0);
  expect(etcd.usedSpace).toEqual([{ prefix: '', used, isCounted: true }]);
  return sweeps;
}

function putAndDelete(folder: string, count: number): EtcdCommand {
  const puts = largeTxn(times(count, (at) => put(`${folder}/${at}`, '')));
  return txn([puts, txn([{ type: 'delete', keys: range(`${folder}/`, `${folder}0`) }])]);
}

/** Lets each read of a scan wait for the next turn, as on a disk. Otherwise a search ends before the next one begins. */
function delayScans(database: MachineDatabase): void {
  const open = database.iterator.bind(database);
  database.iterator = (keys) => {
    const rows = open(keys);
    return { nextv: (size) => nextTurn().then(() => rows.nextv(size)), close: () => rows.close() };
  };
}

const upTo = (max: number, min = 1) => fc.integer({ min, max });
const world = fc.record({
  seed: fc.nat(),
  format: fc.constantFrom<EtcdFormatVersion>(4, 4, 4, 3, 2, 1),
  limitedFrom: fc.nat(39),
  sizes: fc.record({
    changedKeysMax: upTo(3),
    changedBytesMax: upTo(200),
    commandReadsMax: upTo(60),
    sweepWritesMax: upTo(6),
    sweepBytesMax: upTo(400),
    pageReadsMax: upTo(12, 2),
    pageBytesMax: upTo(400),
  }),
});

test('W26: after any commands, every lease can be listed and ended, and compaction frees the space', async () => {
  const most = { pages: 0, ends: 0, sweeps: 0 };
  const property = fc.property(world, async ({ seed, format, limitedFrom, sizes }) => {
    const random = new Random(seed);
    const etcd = await EtcdMachineFixture.openUnchecked(format, {
      ...ETCD_MACHINE_SIZES,
      ...sizes,
    });
    for (let entry = 0; entry < 40; entry++) {
      if (entry === limitedFrom) etcd.limits = LIMITS;
      await etcd.runAll(drawCommands(random, await etcd.ask({ type: 'state' })));
    }
    const pages = await leasePages(etcd);
    most.pages = Math.max(most.pages, pages.length);
    for (const { lease, renewed } of pages.flat())
      most.ends = Math.max(most.ends, await finish(etcd, () => ({ type: 'end', lease, renewed })));
    expect((await etcd.read(ALL)).filter(({ lease }) => lease !== 0n)).toEqual([]);
    most.sweeps = Math.max(most.sweeps, await expectAllFreed(etcd));
  });
  await fc.assert(property, { numRuns: sized(40, 2_000) });
  expect(Math.min(most.pages, most.ends, most.sweeps)).toBeGreaterThan(1);
});

test('W4: a compaction that overtakes a sweep within a revision leaves no tombstone', async () => {
  const etcd = await EtcdMachineFixture.openUnchecked(4, {
    ...ETCD_MACHINE_SIZES,
    sweepWritesMax: 3,
  });
  etcd.limits = LIMITS;
  await etcd.runAll([putAndDelete('a', 2), { type: 'compact', revision: 2 }]);
  expect(await etcd.run({ type: 'sweep', from: 0 })).toMatchObject({ steps: [1] });
  await expectAllFreed(etcd);
});

async function compactedBetween(
  format: EtcdFormatVersion,
  keys: number,
): Promise<EtcdMachineFixture> {
  const etcd = await EtcdMachineFixture.openUnchecked(format);
  etcd.limits = LIMITS;
  for (const folder of ['a', 'b', 'a']) await etcd.run(putAndDelete(folder, keys));
  await compact(etcd, 3);
  return etcd;
}

test("W26, A8: the reads of a client's reserve suffice to sweep, since format version 4", async () => {
  const [old, etcd] = [await compactedBetween(3, 200), await compactedBetween(4, 200)];
  old.rivals = etcd.rivals = READ_HOGS;
  await expect(expectAllFreed(old)).rejects.toThrow('busy');
  await expectAllFreed(etcd);
});

test("W26, A8: the bytes of a client's reserve suffice to sweep", { tags: 'long' }, async () => {
  const etcd = await EtcdMachineFixture.openUnchecked(4);
  const key = 'k'.repeat(limits.keyBytesMax);
  etcd.limits = LIMITS;
  for (let version = 0; version < 4; version++) await etcd.run(txn([put(key, MIB)]));
  const compare = {
    target: 'value',
    keys: singleKey(key),
    relation: 'less',
    value: new Uint8Array(),
  } as const;
  etcd.rivals = times(16, () => txn([], [compare]));
  expect(await compact(etcd)).toBeGreaterThan(3);
  expect(await etcd.writes()).toHaveLength(1);
});

test('W26: sweeps pass the largest revisions', { tags: 'long' }, async () => {
  await expectAllFreed(await compactedBetween(4, 3_968));
});

test(
  'W7: in format version 3, they do so only while no space limit is set',
  { tags: 'long' },
  async () => {
    const etcd = await compactedBetween(3, 3_968);
    await expect(expectAllFreed(etcd)).rejects.toThrow('busy');
    etcd.limits = [];
    await compact(etcd);
    etcd.limits = LIMITS;
    await expectAllFreed(etcd);
  },
);

test.for([3, 4] as const)(
  'W26, W7: pages of leases with long prefixes fit, in format version %i',
  async (format) => {
    const etcd = await EtcdMachineFixture.openUnchecked(format);
    const grant = { type: 'grant', ttl: 9, prefix: 'p'.repeat(limits.roleBytesMax) } as const;
    for (let first = 1; first <= 4_100; first += 205)
      await etcd.runAll(times(205, (at) => ({ ...grant, lease: BigInt(first + at) })));
    expect((await leasePages(etcd)).flat().length).toBe(4_100);
    const ordered = await etcd.askInLog({ type: 'leases', from: 0n });
    expect(typeof ordered === 'string' ? ordered : 'a page').toBe(
      format === 3 ? 'result-too-large' : 'a page',
    );
  },
);

test('W26: a page of writes ends before values that the role may not read exceed its budget', async () => {
  const etcd = await EtcdMachineFixture.openUnchecked(3);
  await etcd.run(txn([put('secret', MIB)]));
  const ids = times(40, () => ({ revision: 2, place: 0 }));
  const answer = await etcd.askRaw({ type: 'writes', ids }, 'reader:public/');
  assert(typeof answer !== 'string', `the query fails with ${String(answer)}`);
  expect(decodeEtcdAnswer(answer)).toMatchObject({ value: { writes: times(16, () => null) } });
});

test(
  'W26: concurrent searches that find large old values fit their query',
  { tags: 'long' },
  async () => {
    const database = memoryDatabase();
    const etcd = await EtcdMachineFixture.open(3, database);
    const keys = times(ETCD_MACHINE_SIZES.searchesMax - 1, (at) => `k${at}`);
    const small = txn(keys.map((key) => put(key, '')));
    // The second key of the range needs no search, so the page reads its value after all searches.
    await etcd.run(txn([small, put('k0+', MIB)]));
    // A copy of the state shows which writes enter the sparse index. Only those get a large value.
    const scout = await EtcdMachineFixture.openUnchecked(3);
    await scout.run(small);
    for (const key of keys)
      for (let isMarked = false; !isMarked;) {
        const marks = await scout.marks();
        await scout.run(txn([put(key, '')]));
        isMarked = (await scout.marks()) > marks;
        await etcd.run(txn([put(key, isMarked ? MIB : '')]));
      }
    await etcd.runAll(times(6, () => small));
    delayScans(database);
    expect(await etcd.read(ALL, 2)).toHaveLength(keys.length + 1);
  },
);
