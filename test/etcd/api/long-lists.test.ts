/** W22: what pages and sorted lists cost. `test/fuzz/pages.test.ts` compares their answers with a model. */
import { expect, test, vi } from 'vitest';
import { put, range, txn } from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { PageCountCache } from '../../../src/etcd/api/kv/page-counts.ts';
import { RangeReader } from '../../../src/etcd/api/kv/range.ts';
import { loadRpcMethods } from '../../../src/etcd/api/messages/schema.ts';
import { MemoryPool } from '../../../src/etcd/api/pool.ts';
import { ETCD_SERVER_SIZES } from '../../../src/etcd/api/sizes.ts';
import { CommitIndexReader } from '../../../src/etcd/api/state/commit-index.ts';
import { EtcdStateReader } from '../../../src/etcd/api/state/state-reader.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../../src/etcd/machine/command.ts';
import { ETCD_MACHINE_SIZES } from '../../../src/etcd/machine/sizes.ts';
import { upTo } from './services-fixture.ts';

const { request: RANGE_REQUEST } = loadRpcMethods().find(({ call }) => call === 'range')!;

/** The keys 101 to 200, on a server whose memory can sort 40 keys. */
async function openLists(epoch: () => number = () => 0) {
  const node = await MemoryNode.open({ ...ETCD_MACHINE_SIZES, pageReadsMax: 20 });
  const run = (command: EtcdCommand) => node.client.propose(encodeEtcdCommand(command));
  await run(txn(upTo(100).map((at) => put(`${100 + at}`, `${200 - at}`))));
  const state = new EtcdStateReader(
    node,
    new CommitIndexReader(node.client),
    new MemoryPool(20_600),
    undefined,
    undefined,
    { ...ETCD_SERVER_SIZES, keysPerHistoryPage: 256 },
  );
  const counts = new PageCountCache(8, epoch);
  const list = async (from: string, options: object = {}) => {
    const request = RANGE_REQUEST.fromObject({
      key: Buffer.from(from),
      range_end: Buffer.of(0),
      limit: 1,
      ...options,
    });
    const found = { keys: [] as string[], count: 0 };
    for await (const { kvs = [], count } of new RangeReader(state.view('newest'), counts).read(
      request as never,
      null,
    )) {
      for (const { key } of kvs) found.keys.push(Buffer.from(key!).toString());
      found.count = Number(count);
    }
    return found;
  };
  return { node, run, list };
}

test('W22: a page without a revision does not count again, also after writes', async () => {
  const { node, run, list } = await openLists();
  await list('1');
  const ask = vi.spyOn(node, 'ask');
  expect(await list('101\0')).toEqual({ keys: ['102'], count: 99 });
  await run(
    txn([
      put('100', ''),
      put('150', ''),
      put('300', ''),
      { type: 'delete', keys: range('160', '170') },
    ]),
  );
  expect(await list('102\0')).toEqual({ keys: ['103'], count: 89 });
  expect(ask.mock.calls.filter(([query]) => query.type === 'range' && query.isCounting)).toEqual(
    [],
  );
});

test.for([{ count_only: true }, {}])(
  'W22: a repeated request with %o does not count again, but notices writes and a compaction',
  async (options) => {
    const { node, run, list } = await openLists();
    expect(await list('1', options)).toMatchObject({ count: 100 });
    const ask = vi.spyOn(node, 'ask');
    expect(await list('1', { ...options, revision: 2 })).toMatchObject({ count: 100 });
    await run(txn([put('0', ''), put('300', ''), { type: 'delete', keys: range('160', '170') }]));
    expect(await list('1', options)).toMatchObject({ count: 91 });
    expect(ask.mock.calls.some(([query]) => query.type === 'range' && query.isCounting)).toBe(
      false,
    );
    await run({ type: 'compact', revision: 3 });
    await expect(list('1', { ...options, revision: 2 })).rejects.toThrow(/compacted/u);
  },
);

test('W22: a page of a short list does not read what others have written', async () => {
  const { node, run, list } = await openLists();
  await list('191');
  await run(txn([put('0', '')]));
  const ask = vi.spyOn(node, 'ask');
  expect(await list('191\0')).toEqual({ keys: ['192'], count: 9 });
  expect(new Set(ask.mock.calls.map(([{ type }]) => type))).toEqual(new Set(['range']));
});

test('W22: a gateway counts again after writes, and downloads no history', async () => {
  const { node, run, list } = await openLists();
  const ask = vi.spyOn(node, 'ask');
  Object.assign(node, { newest: node.ask.bind(node) });
  await list('1');
  await run(txn([put('0', 'a value of another program'), put('300', '')]));
  expect(await list('101\0')).toEqual({ keys: ['102'], count: 100 });
  expect(new Set(ask.mock.calls.map(([{ type }]) => type))).toEqual(new Set(['range']));
});

test('W4: a count does not rest on a revision from which a sweep has deleted a write', async () => {
  const { run, list } = await openLists();
  await list('1');
  await run(txn([put('300', ''), { type: 'delete', keys: range('300', null) }]));
  await run({ type: 'compact', revision: 3 });
  await run({ type: 'sweep', from: 0 });
  expect(await list('101\0')).toMatchObject({ count: 99 });
});

test('P2: a count does not rest on the history that another role was shown', async () => {
  let epoch = 0;
  const { node, run, list } = await openLists(() => epoch);
  await list('1');
  await run(txn([put('300', '')]));
  const ask = node.ask.bind(node);
  node.ask = async (query) => {
    const answer = await ask(query);
    if (answer.type !== 'history') return answer;
    epoch++;
    return { ...answer, writes: [] };
  };
  expect(await list('101\0')).toMatchObject({ count: 100 });
});

test('W17: a sorted list needs memory only for its limit', async () => {
  const { list } = await openLists();
  const last = { keys: ['200'], count: 100 };
  expect(await list('1', { sort_order: 'DESCEND' })).toEqual(last);
  expect(await list('1', { sort_order: 'ASCEND', sort_target: 'VALUE' })).toEqual(last);
  expect((await list('1', { sort_order: 'DESCEND', limit: 35 })).keys).toHaveLength(35);
  await expect(list('1', { sort_order: 'DESCEND', limit: 0 })).rejects.toThrow('too large');
});
