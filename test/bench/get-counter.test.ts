/**
 * The benchmark notices gets that are repeated, and gets that go through the log.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { figureOfRound } from '../../bench/figures/figures.ts';
import { GetCounter } from '../../bench/load/drivers/get-counter.ts';
import type { RoundMeasurement } from '../../bench/load/measurement.ts';
import { FakeCluster } from '../client/fake-cluster.ts';

/** The two figures of ten concurrent gets, after `harm` is done to the cluster. */
async function figuresAfter(harm: (cluster: FakeCluster) => void) {
  const cluster = new FakeCluster();
  const counter = new GetCounter();
  const transport = counter.observe((address, events) =>
    cluster.node(Number(address.at(-1))).accept(events),
  );
  const client = cluster.client({}, { transport });
  await cluster.until(client.put('a', '1'));
  harm(cluster);
  counter.counts.gets = 10;
  const gets = Array.from({ length: 10 }, () => client.get('a'));
  await cluster.until(Promise.all([...gets, client.put('b', '2'), client.status('n1')]));
  const round = { processes: [{ role: 'load', counters: counter.counts }] };
  const figure = (key: string) => figureOfRound(round as unknown as RoundMeasurement, key);
  return { repeated: figure('repeatedGets'), ordered: figure('orderedGets') };
}

test('a poll to four voters is one attempt', async () => {
  expect(await figuresAfter(() => undefined)).toEqual({ repeated: 0, ordered: 0 });
});

test('voters that answer from an old state cause repeats', async () => {
  const { repeated, ordered } = await figuresAfter((cluster) => {
    for (const node of cluster.nodes) node.readLie = { applied: 0 };
    cluster.clock.after(2, () => cluster.nodes.forEach((node) => (node.readLie = {})));
  });
  expect(repeated).toBeGreaterThanOrEqual(100);
  expect(ordered).toBe(0);
});

test('voters that refuse polls send the gets through the log', async () => {
  const figures = await figuresAfter((cluster) => {
    for (const node of cluster.nodes) node.refusesReads = 'stopping';
  });
  expect(figures).toEqual({ repeated: 100, ordered: 100 });
});
