/** C5, C14: a client adapts to an outage, a longer route, larger values and a traitor. */
import { expect, test, vi } from 'vitest';
import { AdmissionWindow } from '../../../src/client/admission.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { TimedCluster } from '../timed-cluster.ts';
import { get, LoadedCluster, localGet, put } from './open-loop.ts';

test('C14: puts that outlast an outage succeed', { tags: 'long' }, async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1 });
  const { timed } = cluster;
  const clients = new Set<string>(timed.clientIds);
  const backMs = timed.nowMs + 45_000;
  timed.delay = ({ from, to, sentMs }) =>
    clients.has(from) || clients.has(to) ? 1 : Math.max(1, backMs - sentMs);
  await cluster.offer(put(2_000), 20, 45_000, 30_000);
  await timed.run(31_000);
  const failed = cluster.ended.filter(({ error }) => error !== null);
  expect(failed.filter(({ endedMs }) => endedMs > backMs + 1_000).length).toBe(0);
});

test('C14: puts take one round trip once a distant voter is needed', { tags: 'long' }, async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1 });
  const { timed } = cluster;
  const [near, distant] = timed.world.nodeIds.filter((id) => id !== timed.leader);
  timed.delay = ({ from, to }) => (from === distant || to === distant ? 85 : 1);
  await cluster.offer(put(200), 20, 1_000, 250);
  timed.kill(near!);
  await cluster.offer(put(200), 20, 10_000, 250);
  cluster.ended.length = 0;
  await cluster.offer(put(200), 20, 3_000, 250);
  expect(cluster.ended.filter(({ error }) => error !== null).length).toBe(0);
});

test(
  'C14: gets that overflow their answers keep four rounds in flight',
  { tags: 'long' },
  async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 600_000, distanceMs: 150 });
    await cluster.failuresOf((client, _, ms) => get(client, 'ready', ms), 500);
    const { onSend } = AdmissionWindow.prototype as { onSend: AdmissionWindow['onSend'] };
    let most = 0;
    vi.spyOn(AdmissionWindow.prototype, 'onSend').mockImplementation(function (
      this: AdmissionWindow,
      calls,
    ) {
      most = Math.max(most, this.size + 1);
      return onSend.call(this, calls);
    });
    expect(await cluster.failuresOf(get, 12)).toEqual([]);
    expect(most).toBe(4);
  },
);

test('C5: a traitor that claims high indexes delays a get only until a distant voter answers', async () => {
  const attacks = [{ name: 'read-high', trigger: { type: 'always' } }] as const;
  const timed = new TimedCluster({
    traitors: [{ node: 3, attacks, twin: false, rollsBack: false }],
  });
  const client = (await timed.open())[0]!;
  timed.delay = ({ from, to }) => (from === 'n3' || to === 'n3' ? 100 : 1);
  const tookMs: number[] = [];
  const reading = client.put('key', 'value').then(async () => {
    while (tookMs.length < 5) {
      const beganMs = timed.nowMs;
      expect((await client.get('key')).text()).toBe('value');
      tookMs.push(timed.nowMs - beganMs);
    }
  });
  await timed.run(10_000, () => tookMs.length === 5);
  await reading;
  expect(Math.max(...tookMs)).toBeLessThan(250);
});

test(
  'C4: small puts that use an eighth of a link recover from a burst',
  { tags: 'long' },
  async () => {
    const cluster = await LoadedCluster.start({ clients: 32, valueBytes: 1, bytesPerMs: 80 });
    await cluster.timed.run(3_000);
    await cluster.offer(put(100), 10, 3_000, 30_000);
    for (let i = 0; i < 800; i++) void cluster.begin(put(100), 30_000);
    await cluster.offer(put(100), 10, 40_000, 30_000);
    expect(cluster.ended.filter(({ error }) => error !== null).length).toBe(0);
    const lastMs = cluster.ended.slice(-30).map(({ beganMs, endedMs }) => endedMs - beganMs);
    expect(Math.max(...lastMs)).toBeLessThan(1_000);
  },
);

test('C4: a client whose status queries were lost soon knows the leader again', async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1 });
  const { timed, traffic } = cluster;
  const { delay, nowMs } = timed;
  timed.delay = (hop) => (hop.kind === 'request' && hop.sentMs < nowMs + 2_000 ? 1e6 : delay(hop));
  await cluster.offer(put(5_000), 4, 8_000, 30_000);
  traffic.bytes = 0;
  await cluster.offer(put(5_000), 4, 3_000, 30_000);
  expect(traffic.bytes / 12).toBeLessThan(2 * 5_000);
});

/** Replaces each client by a new process with its key. */
async function restartClients(cluster: LoadedCluster): Promise<void> {
  const { clientIds, world } = cluster.timed;
  for (const client of cluster.clients) await client.close();
  cluster.clients = clientIds.map((id) => openClientInSimulator(id as never, world));
}

test('C4: programs that restart together drain their link', { tags: 'long' }, async () => {
  const cluster = await LoadedCluster.start({ clients: 32, valueBytes: 1, bytesPerMs: 80 });
  await cluster.timed.run(5_000);
  await restartClients(cluster);
  for (let i = 0; i < 32; i++) void cluster.begin(put(100), 30_000);
  await cluster.offer(put(100), 10, 60_000, 30_000);
  expect(cluster.ended.filter(({ error }) => error !== null).length).toBe(0);
});

test.for([
  ['put', put(100)],
  ['local read', localGet],
] as const)('C4: lost first status queries delay a %s only briefly', async ([, call]) => {
  const cluster = await LoadedCluster.start({ valueBytes: 1 });
  const { timed } = cluster;
  const { delay, nowMs } = timed;
  timed.delay = (hop) => (hop.kind === 'request' && hop.sentMs < nowMs + 300 ? 1e6 : delay(hop));
  await restartClients(cluster);
  await timed.run(400);
  expect(await cluster.failuresOf(call, 1, 2_000)).toEqual([]);
});

test('C4: an open status query is no pending operation', async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1 });
  const { timed } = cluster;
  const { delay, leader } = timed;
  timed.delay = (hop) => (hop.from === leader || hop.to === leader ? 1e6 : delay(hop));
  expect(await cluster.failuresOf(put(100), 1)).toEqual([]);
  expect(cluster.client.pending).toBe(0);
});

test('C4: a late put starts a search, although its answer confirms a leader that hangs', async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1, distanceMs: 5 });
  const { timed } = cluster;
  const { delay, leader, nowMs } = timed;
  timed.delay = (hop) => {
    if (hop.sentMs >= nowMs + 600 && (hop.from === leader || hop.to === leader)) return 1e6;
    return delay(hop) + (hop.kind === 'reply' ? Math.max(0, nowMs + 4_500 - hop.sentMs) : 0);
  };
  await cluster.failuresOf(put(100), 1);
  // C11 does not broadcast puts of this size.
  for (let i = 0; i < 5; i++) expect(await cluster.failuresOf(put(50_000), 1, 2_000)).toEqual([]);
});

test(
  'C4: programs with short timeouts drain their link after a pause',
  { tags: 'long' },
  async () => {
    const cluster = await LoadedCluster.start({ clients: 32, valueBytes: 1, distanceMs: 20 });
    await cluster.timed.run(3_000);
    cluster.limit({ bytesPerMs: 100, distanceMs: 20 });
    await cluster.offer(put(100), 25, 4_000, 500);
    cluster.pause(2_000);
    await cluster.offer(put(100), 25, 15_000, 500);
    cluster.ended.length = 0;
    await cluster.offer(put(100), 25, 5_000, 500);
    expect(cluster.ended.filter(({ error }) => error !== null).length).toBe(0);
  },
);
