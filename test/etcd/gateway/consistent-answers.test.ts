/**
 * W11, W19: each answer shows one state, which is not older than any that clients have seen. This holds on a node and
 * on a gateway, while other clients write through another server.
 */
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { encodeEtcdCommand } from '../../../src/etcd/machine/command.ts';
import { EtcdApiFixture } from '../api/api-fixture.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { makeGatewayNode, FakeVoters } from './voters.ts';

async function putElsewhere(node: MemoryNode, key: string, value: string): Promise<void> {
  const put = { type: 'put', key: utf8(key), value: utf8(value), lease: 0n } as const;
  await node.client.propose(
    encodeEtcdCommand({ type: 'transaction', compares: [], then: [put], else: [] }),
  );
}

/** Opens a server whose node or voters are asked only after `before` has run. */
function open(
  kind: string,
  before: (node: MemoryNode) => Promise<void> = () => Promise.resolve(),
): Promise<EtcdApiFixture> {
  return EtcdApiFixture.open(null, undefined, (node) => {
    const asked = kind === 'node' ? node : new FakeVoters(node);
    const ask = asked.ask.bind(asked) as (...question: readonly unknown[]) => Promise<unknown>;
    const busy = async (...question: readonly unknown[]): Promise<unknown> => {
      await before(node);
      return ask(...question);
    };
    Object.assign(asked, { ask: busy });
    return asked instanceof FakeVoters ? makeGatewayNode(node, asked) : asked;
  });
}

const kinds = ['gateway', 'node'];

test.each(kinds)('a %s shows a revision that was acknowledged elsewhere', async (kind) => {
  await using stage = await open(kind);
  await stage.put('a', '1');
  await stage.call('Range', { key: 'a' });
  await putElsewhere(stage.node, 'a', '2');
  expect(await stage.call('Range', { key: 'a', revision: 3 })).toMatchObject({
    kvs: [{ value: '2' }],
  });
  // This also holds if the client does not ask for the newest state, and in a transaction.
  await putElsewhere(stage.node, 'a', '3');
  const range = { key: 'a', revision: 4, serializable: true };
  expect(await stage.call('Range', range)).toMatchObject({ kvs: [{ value: '3' }] });
  await putElsewhere(stage.node, 'a', '4');
  const success = [{ request_range: { ...range, revision: 5 } }];
  expect(await stage.call('Txn', { success })).toMatchObject({
    responses: [{ response_range: { kvs: [{ value: '4' }] } }],
  });
  expect(await stage.call('Range', { ...range, revision: 6 })).toMatchObject({
    details: 'etcdserver: mvcc: required revision is a future revision',
  });
});

test.each(kinds)('the header of a %s names what was written elsewhere before', async (kind) => {
  await using stage = await open(kind);
  await stage.put('a', '1');
  await stage.call('Range', { key: 'a' });
  await putElsewhere(stage.node, 'a', '2');
  expect(await stage.call('Range', { key: 'a', revision: 2 })).toMatchObject({
    header: { revision: '3' },
    kvs: [{ value: '1' }],
  });
});

test.each(kinds)('a transaction that only reads compares and shows one state: %s', async (kind) => {
  let value = 0;
  await using stage = await open(kind, (node) => putElsewhere(node, 'a', String(++value % 2)));
  await stage.put('a', '1');
  const range = [{ request_range: { key: 'a' } }];
  for (let tries = 0; tries < 10; tries++) {
    const { succeeded = false, responses } = (await stage.call('Txn', {
      compare: [{ key: 'a', target: 'VALUE', result: 'EQUAL', value: '1' }],
      success: range,
      failure: range,
    })) as {
      readonly succeeded?: boolean;
      readonly responses: readonly [{ response_range: { kvs: readonly [{ value: string }] } }];
    };
    expect(responses[0].response_range.kvs[0].value).toBe(succeeded ? '1' : '0');
  }
});

const calls: readonly (readonly [string, string, object])[] = [
  ['a list', 'Range', { key: 'a', range_end: 'c' }],
  ['a sorted list', 'Range', { key: 'a', range_end: 'c', sort_order: 'DESCEND' }],
  ['a transaction that only reads', 'Txn', { success: [{ request_range: { key: 'a' } }] }],
];

/** Writes a key, and then compacts the history up to that revision. */
async function compactElsewhere(node: MemoryNode): Promise<void> {
  await putElsewhere(node, 'b', 'x');
  const { revision } = await MemoryNode.prototype.ask.call(node, { type: 'state' });
  await node.client.propose(encodeEtcdCommand({ type: 'compact', revision }));
  await node.client.propose(encodeEtcdCommand({ type: 'sweep', from: 0 }));
}

test.each(kinds.flatMap((kind) => calls.map((call) => [kind, ...call] as const)))(
  'a %s answers %s although the state that it saw is compacted meanwhile',
  async (kind, _, method, request) => {
    let left = 0;
    await using stage = await open(kind, async (node) => {
      if (left-- > 0) await compactElsewhere(node);
    });
    await stage.put('a', '1');
    await stage.put('b', '1');
    left = 4;
    const answer = await stage.call(method, request);
    expect(answer).not.toHaveProperty('details');
    expect(JSON.stringify(answer)).toContain('"value":"1"');
  },
);

test('K6: a call starts again if the node replaces its state in the middle of it', async () => {
  let questions = 0;
  await using stage = await open('node', (node) => {
    if (++questions === 2) node.set({ statesInstalled: 1 });
    return Promise.resolve();
  });
  await stage.put('a', '1');
  questions = 0;
  const success = [{ request_range: { key: 'a' } }];
  expect(await stage.call('Txn', { success })).toMatchObject({
    responses: [{ response_range: { kvs: [{ value: '1' }] } }],
  });
  expect(questions).toBeGreaterThan(3);
});

test.each(kinds)('a %s names a state that contains everything in its answer', async (kind) => {
  await using stage = await open(kind);
  await stage.put('a', '1');
  await putElsewhere(stage.node, 'a', '2');
  const revisionOf = async (method: string, request: object = {}): Promise<unknown> =>
    ((await stage.call(method, request)) as { header: { revision: string } }).header.revision;
  // The lease does not exist, and the key is not in the queue. So these calls change nothing.
  const renewing = stage.stream('LeaseKeepAlive');
  renewing.send({ ID: 7 });
  expect(await renewing.next()).toMatchObject({ header: { revision: '3' } });
  await putElsewhere(stage.node, 'a', '3');
  const leader = { name: 'n', key: 'n/1', rev: 2, lease: 1 };
  expect(await revisionOf('Resign', { leader })).toBe('4');
  await putElsewhere(stage.node, 'a', '4');
  expect(await revisionOf('LeaseLeases')).toBe('5');
  await putElsewhere(stage.node, 'a', '5');
  expect(await revisionOf('LeaseTimeToLive', { ID: 7 })).toBe('6');
  await putElsewhere(stage.node, 'a', '6');
  expect(await revisionOf('MemberList', { linearizable: true })).toBe('7');
});

test('K6: keys are counted again after the node has replaced its state', async () => {
  await using stage = await open('node');
  for (const key of ['a', 'b', 'c']) await stage.put(key, '1');
  const list = { key: 'a', range_end: 'd', limit: 1 };
  await stage.call('Range', list);
  const asked = vi.spyOn(stage.node, 'ask');
  const next = { ...list, key: 'b', revision: 4 };
  stage.node.set({ statesInstalled: 1 });
  expect(await stage.call('Range', next)).toMatchObject({ count: '2' });
  expect(asked).toHaveBeenCalledWith(expect.objectContaining({ isCounting: true }));
});
