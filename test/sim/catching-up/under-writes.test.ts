/**
 * F1: a voter catches up while writes continue, unless they use too much of its link.
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { queueingDelay, transmissionTime } from '../timed-cluster.ts';
import { LaggingCluster } from './lagging-cluster.ts';

const MBITS = 8;
const WRITE_EVERY_MS = 500;
const DOWN_MS = 10_000;
const BOUND_MS = 60_000;

async function catchUpMs(percent: number): Promise<number> {
  const cluster = await new LaggingCluster('entries').fallBehind(1);
  const { world, victim, client } = cluster;
  const { scheduler, network } = world;
  // All peers share the voter's link.
  const link = queueingDelay(({ to }) => (to === victim.id ? to : null), transmissionTime(MBITS));
  network.holdsMs = (from, to, { length: bytes }) =>
    link({ from, to, bytes, sentMs: scheduler.nowMs, kind: 'entries' });
  const value = new Uint8Array((125 * MBITS * WRITE_EVERY_MS * percent) / 100);
  let [sent, written] = [0, 0];
  const write = (): void => {
    void client.put(`key ${sent++ % 8}`, value).then(() => written++);
    scheduler.after(WRITE_EVERY_MS, write);
  };
  write();
  await cluster.run(DOWN_MS);
  const ms = await cluster.catchUpMs(BOUND_MS);
  expect(sent - written, 'writes that wait').toBeLessThanOrEqual(2);
  return ms;
}

test('F1: a voter catches up while writes use 40 % of its link', async () => {
  const ms = await catchUpMs(40);
  // What it has missed needs this long on the link.
  expect(ms).toBeGreaterThan(0.4 * DOWN_MS);
  expect(ms).toBeLessThan(BOUND_MS);
});

test('the documented limit: it stays behind at 60 %', async () => {
  expect(await catchUpMs(60)).toBe(Infinity);
});
