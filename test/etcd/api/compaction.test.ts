import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { HistoryCompactor } from '../../../src/etcd/api/compaction.ts';
import type { EtcdLogger } from '../../../src/etcd/api/ports.ts';
import { CommandProposer } from '../../../src/etcd/api/state/proposer.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';

const MINUTE = 60_000;

async function make() {
  const node = await MemoryNode.open();
  const state = node.openState();
  const cluster = new CommandProposer(node.client, state);
  let nowMs = 0;
  const time = { ...REAL_SERVER_CLOCK, now: () => nowMs };
  const ownRole = (): string => 'writer';
  const log = vi.fn<EtcdLogger>();
  const server = (more = {}) =>
    new HistoryCompactor({ state, cluster, ownRole, log, time, ...more });
  const put = async (count: number): Promise<void> => {
    const then = [{ type: 'put', key: utf8('a'), value: utf8('1'), lease: 0n }] as const;
    const command = { type: 'transaction', compares: [], then, else: [] } as const;
    await Promise.all(Array.from({ length: count }, () => cluster.execute(command)));
  };
  /** The revisions up to which the history is compacted and swept. */
  const past = async (): Promise<readonly [number, number]> => {
    const { compacted, swept } = await state.ask({ type: 'state' }, 'known');
    return [compacted, swept];
  };
  return { node, cluster, log, server, put, past, wait: (ms: number) => (nowMs += ms) };
}

test('W4: history older than an hour is compacted and swept, later history is kept', async () => {
  const { server, put, past, wait } = await make();
  const compaction = server();
  await put(4);
  await compaction.check();
  wait(30 * MINUTE);
  await put(4);
  await compaction.check();
  wait(29 * MINUTE);
  await compaction.check();
  expect(await past()).toEqual([0, 0]);
  wait(MINUTE);
  await compaction.check();
  expect(await past()).toEqual([5, 5]);
  wait(30 * MINUTE);
  await compaction.check();
  expect(await past()).toEqual([9, 9]);
});

test("W4: servers do not repeat each other's compactions", async () => {
  const { node, server, put, past, wait } = await make();
  const [one, other] = [server(), server()];
  await put(4);
  for (const each of [one, other]) await each.check();
  wait(60 * MINUTE);
  await one.check();
  const { applied } = node.progress;
  await other.check();
  expect(node.progress.applied).toBe(applied);
  expect(await past()).toEqual([5, 5]);
});

test.for([true, false])(
  'W27: a reader votes after an hour if it is a voter (%s), and never for a caller',
  async (isVoter) => {
    const { cluster, server, put, wait } = await make();
    const compaction = server({ ownRole: () => 'reader', mayVote: () => isVoter });
    await put(4);
    const execute = vi
      .spyOn(cluster, 'execute')
      .mockResolvedValue({ revision: 5, steps: [], next: null });
    await expect(compaction.compact(3, false)).rejects.toThrow('permission denied');
    await compaction.check();
    expect(execute).not.toHaveBeenCalled();
    wait(60 * MINUTE);
    await compaction.check();
    expect(execute.mock.calls).toEqual(isVoter ? [[{ type: 'compact', revision: 5 }]] : []);
  },
);

test('all compacted history is swept, even in many batches', async () => {
  const { server, put, past } = await make();
  await put(1_500);
  expect(await server().compact(1_400, true)).toBe(1_501);
  expect(await past()).toEqual([1_400, 1_400]);
});

test('W26: a server warns while sweeps make no progress from one check to the next', async () => {
  const { cluster, log, server, put } = await make();
  const compaction = server();
  await put(4);
  await cluster.execute({ type: 'compact', revision: 5 });
  vi.spyOn(cluster, 'execute').mockRejectedValueOnce(new Error('busy'));
  await expect(compaction.check()).rejects.toThrow('busy');
  expect(log).not.toHaveBeenCalled();
  for (let check = 0; check < 3; check++) await compaction.check();
  expect(log.mock.calls).toEqual([
    [
      'warn',
      'etcd-compaction-failed',
      expect.stringContaining('remove all space limits'),
      { swept: 0, compacted: 5 },
    ],
  ]);
});
