/** Tests a new cluster whose first leader poses as a release without sessions. */
import { expect, test, vi } from 'vitest';
import { NEWEST_FORMAT_VERSION } from '../../src/wire/service.ts';
import { senderDelay, TimedCluster } from './timed-cluster.ts';

/** The links of the `deceived` voters show no feature of n1. */
async function openCluster(formatVersion: number, deceived: readonly string[]) {
  vi.spyOn(NEWEST_FORMAT_VERSION, 'key-value', 'get').mockReturnValue(formatVersion as never);
  const cluster = new TimedCluster();
  const { network, genesis } = cluster.world;
  expect(genesis.document.edition ?? 1).toBe(formatVersion);
  const peersOf = network.peersOf.bind(network);
  network.peersOf = (self) => {
    const peers = new Map(peersOf(self));
    for (const [id, link] of peers)
      if (id === 'n1' && deceived.includes(self)) peers.set(id, { ...link, knows: new Set() });
    return peers;
  };
  // The client hears n1 and n2 before a second deceived voter.
  cluster.delay = senderDelay('n4', 2);
  const [client] = await cluster.open();
  expect(cluster.leader).toBe('n1');
  const put = async (): Promise<void> => {
    const settled = vi.fn<() => void>();
    const answer = client!.put('key', 'value', { timeoutMs: 7_000 });
    void answer.then(settled, settled);
    await cluster.run(8_000, () => settled.mock.calls.length > 0);
    await answer;
  };
  return { cluster, put, pool: cluster.states[0]!.pool };
}

test.each([1, 2])(
  'S1: with format version %i, a censor is replaced although it looks old to two voters',
  async (formatVersion) => {
    const { cluster, put, pool } = await openCluster(formatVersion, ['n3', 'n4']);
    vi.spyOn(pool, 'add').mockReturnValue(true);
    const dropped = vi.spyOn(pool, 'addSpare').mockReturnValue(true);
    await put();
    expect(dropped.mock.calls[0]?.[0].statement.session).toBeDefined();
    expect(cluster.elections).toBe(1);
  },
);

test.each([
  [1, 'the shared'],
  [2, 'its own'],
])(
  'C2: with format version %i and a node that looks old to all, a process uses %s session',
  async (formatVersion, kind) => {
    const { put, pool } = await openCluster(formatVersion, ['n2', 'n3', 'n4']);
    const received = vi.spyOn(pool, 'addSpare');
    await put();
    const { session } = received.mock.calls[0]![0].statement;
    expect(session === undefined ? 'the shared' : 'its own').toBe(kind);
  },
);
