/** W4, W12, W19: a gateway finishes its work although nobody writes any more, and the fastest voter lies. */
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { QuorumPoller, VoterQueryResult } from '../../../src/client/reads/polls.ts';
import { encodeEtcdCommand } from '../../../src/etcd/machine/command.ts';
import {
  decodeEtcdQuery,
  type EtcdAnswer,
  type EtcdDataQuery,
} from '../../../src/etcd/machine/query.ts';
import type { EtcdTestStream } from '../api/etcd-client.ts';
import type { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { EtcdApiFixture } from '../api/api-fixture.ts';
import { until } from '../../support/wait.ts';
import { voterResultOf } from './voter-results.ts';
import { makeGatewayNode, FakeVoters } from './voters.ts';

type Lie = (truth: EtcdAnswer, query: EtcdDataQuery, isPatient: boolean) => EtcdAnswer;

const turn = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 1));

/** Three voters answer, the faulty one first. */
class Cluster {
  /** While this is set, the answers for which the gateway waits stay in flight. */
  isSlow = false;
  /** Whether the gateway waits for an entry that does not exist yet. */
  isAwaited = false;
  readonly #lie: Lie;

  constructor(lie: Lie = (truth) => truth) {
    this.#lie = lie;
  }

  open(): Promise<EtcdApiFixture> {
    return EtcdApiFixture.open(null, undefined, (node) => {
      const ask: QuorumPoller['ask'] = async (poll) => {
        const [lie, honest] = await this.#answers(node, poll);
        return poll.judge([lie, honest], 1) ?? poll.judge([lie, honest, honest], 1);
      };
      return makeGatewayNode(node, Object.assign(new FakeVoters(node), { ask }));
    });
  }

  async #answers(
    node: MemoryNode,
    { query, since, isPatient = false }: Parameters<QuorumPoller['ask']>[0],
  ): Promise<readonly [VoterQueryResult, VoterQueryResult]> {
    if (node.applied < (since ?? 0)) {
      this.isAwaited = true;
      await new Promise((resolve) => node.watch(resolve));
    }
    do await turn();
    while (isPatient && this.isSlow);
    const { value: question } = decodeEtcdQuery(query, 3) as { readonly value: EtcdDataQuery };
    const truth = await node.ask(question);
    const lie = this.#lie(truth, question, isPatient);
    return [voterResultOf(node.applied, lie), voterResultOf(node.applied, truth)];
  }

  /** Watches the key `a`. The gateway then receives nothing until `isSlow` is cleared. */
  async watch(stage: EtcdApiFixture): Promise<EtcdTestStream> {
    await put(stage, ['x']);
    const stream = stage.stream('Watch');
    stream.send({ create_request: { key: 'a' } });
    await stream.next();
    await until(() => this.isAwaited);
    this.isSlow = true;
    return stream;
  }
}

/** A client of another server writes keys in one transaction. */
async function put(
  { node }: EtcdApiFixture,
  keys: readonly string[],
  value = utf8('1'),
): Promise<void> {
  const then = keys.map((key) => ({ type: 'put', key: utf8(key), value, lease: 0n }) as const);
  await node.client.propose(
    encodeEtcdCommand({ type: 'transaction', compares: [], then, else: [] }),
  );
}

test('W12: a watch gets the last event of a burst that fills several answers', async () => {
  const cluster = new Cluster();
  await using stage = await cluster.open();
  const stream = await cluster.watch(stage);
  const large = new Uint8Array(100_000);
  for (let at = 0; at < 6; at++) await put(stage, ['x', 'y', 'z'], large);
  for (let at = 0; at < 100; at++) await put(stage, ['x'], large);
  await put(stage, ['a']);
  cluster.isSlow = false;
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: '1' } }] });
});

test('W12: a watch gets its event although a faulty node ends each history after one revision', async () => {
  const cluster = new Cluster((truth, query, isPatient) => {
    if (truth.type !== 'history' || query.type !== 'history') return truth;
    const { revision } = query.from;
    const writes = truth.writes.filter((write) => write.revision === revision);
    const next = isPatient ? { revision, place: 1 } : { revision: revision + 1, place: 0 };
    return writes.length === 0 ? truth : { ...truth, writes, next };
  });
  await using stage = await cluster.open();
  const stream = await cluster.watch(stage);
  for (let at = 0; at < 10; at++) await put(stage, ['x']);
  await put(stage, ['a']);
  cluster.isSlow = false;
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: '1' } }] });
});

test.each([
  ['swept', false],
  ['swept', true],
  ['compacted', false],
  ['compacted', true],
])(
  'W4: one sweep frees the space, although a faulty node claims that nothing is %s; watched: %s',
  async (field, isWatched) => {
    const cluster = new Cluster((truth) => ({ ...truth, [field]: 0 }));
    await using stage = await cluster.open();
    if (isWatched) await cluster.watch(stage);
    cluster.isSlow = false;
    for (let at = 0; at < 3; at++) await put(stage, ['x']);
    const { applied } = stage.node;
    await stage.call('Compact', { revision: 3, physical: true });
    expect(await stage.node.ask({ type: 'state' })).toMatchObject({ compacted: 3, swept: 3 });
    expect(stage.node.applied - applied).toBe(2);
  },
);

test('W11: a gateway remembers the revision that it has returned, whatever a faulty node claims about sweeps', async () => {
  const cluster = new Cluster((truth) => ({ ...truth, swept: 0 }));
  await using stage = await cluster.open();
  await stage.put('a', '1');
  await stage.call('Compact', { revision: 2, physical: true });
  const old = { type: 'state', revision: 2, compacted: 2, swept: 2 } as const;
  await put(stage, ['a']);
  const serializable = { key: 'a', serializable: true };
  expect(await stage.call('Range', serializable)).toMatchObject({ header: { revision: '3' } });
  // The voters that answer next are behind.
  vi.spyOn(stage.node, 'ask').mockResolvedValueOnce(old);
  const list = { ...serializable, range_end: 'b' };
  expect(await stage.call('Range', list)).toMatchObject({ header: { revision: '3' } });
});
