/** W12, W19: one voter that lies must not make the watches of a gateway lose events. */
import { expect, test, vi } from 'vitest';
import type { QuorumPoller } from '../../../src/client/reads/polls.ts';
import { decodeEtcdQuery, type EtcdAnswerOfType } from '../../../src/etcd/machine/query.ts';
import type { KeyWrite } from '../../../src/etcd/machine/write.ts';
import type { EtcdTestStream } from '../api/etcd-client.ts';
import { EtcdApiFixture } from '../api/api-fixture.ts';
import { voterResultOf } from './voter-results.ts';
import { makeGatewayNode, FakeVoters } from './voters.ts';

type History = EtcdAnswerOfType<'history'>;

test('a faulty node repeats the answer of a voter that is behind, and names a later revision', async () => {
  await using stage = await EtcdApiFixture.open(null, undefined, (node) => {
    const voters = new FakeVoters(node);
    const { ask: usual } = voters;
    const ask: QuorumPoller['ask'] = async (poll) => {
      const query = decodeEtcdQuery(poll.query, 3);
      if (!query.ok || query.value.type !== 'history') return usual(poll);
      while (node.applied < (poll.since ?? 0) + 1)
        await new Promise((resolve) => setTimeout(resolve, 1));
      const fast = (await node.ask(query.value)) as History;
      const revision = fast.revision - 1;
      const writes = fast.writes.filter((one) => one.revision <= revision);
      const slow = { ...fast, revision, writes };
      const { applied } = node;
      const lie = voterResultOf(applied, { ...slow, revision: 1_000 });
      return poll.judge([voterResultOf(applied - 1, slow), lie, voterResultOf(applied, fast)], 1);
    };
    return makeGatewayNode(node, Object.assign(voters, { ask }));
  });
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a' } });
  await stream.next();
  const values = Array.from({ length: 12 }, (_, at) => String(at));
  for (const value of values) {
    await stage.put('a', value);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  const told: string[] = [];
  // These voters answer only once there are two new entries, so the last event may still be in flight.
  while (told.length < values.length - 1) {
    const { events = [] } = (await stream.next()) as {
      readonly events?: readonly { readonly kv: { readonly value: string } }[];
    };
    told.push(...events.map(({ kv }) => kv.value));
  }
  expect(told).toEqual(values.slice(0, told.length));
});

test('P2: a new role shows what was hidden before, although the gateway has followed the history', async () => {
  let voters: FakeVoters | null = null;
  await using stage = await EtcdApiFixture.open(null, undefined, (node) => {
    const ask = node.ask.bind(node);
    const hidden = (write: KeyWrite): boolean =>
      voters?.configuration.epoch === 1 && write.key[0] === 98;
    vi.spyOn(node, 'ask').mockImplementation(async (query) => {
      const answer = await ask(query);
      if (answer.type !== 'history') return answer;
      return { ...answer, writes: answer.writes.filter((write) => !hidden(write)) };
    });
    return makeGatewayNode(node, (voters = new FakeVoters(node)));
  });
  const open = async (key: string, start_revision?: number): Promise<EtcdTestStream> => {
    const stream = stage.stream('Watch');
    stream.send({ create_request: { key, start_revision } });
    expect(await stream.next()).toMatchObject({ created: true });
    return stream;
  };
  const first = await open('a');
  await stage.put('b', 'hidden');
  await stage.put('a', '1');
  expect(await first.next()).toMatchObject({ events: [{ kv: { value: '1' } }] });
  (voters as unknown as FakeVoters).configuration.epoch = 2;
  const second = await open('b', 2);
  expect(await second.next()).toMatchObject({ events: [{ kv: { value: 'hidden' } }] });
});
