/**
 * The rows of the table of ordinary programs (`test/sim/programs`) that need real sockets: a program that computes in
 * slices gets all that has arrived after each (L2).
 *
 * @module-tag long
 */
import { setImmediate, setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { once } from '../support/wait.ts';

const SLICES = 30;
const SLICE_MS = 200;
const WATCHES = 1_000;
const CHANGES_PER_SLICE = 24;

/** Another program. For each message, it makes the changes of one slice, one by one. */
const WRITER = `(async () => {
  const { parentPort, workerData } = await import('node:worker_threads');
  const { openClient, readCluster } = await import(workerData.library);
  const client = openClient(await readCluster(workerData.directory, 'admin'));
  let count = 0;
  parentPort.on('message', async () => {
    for (let i = 0; i < ${CHANGES_PER_SLICE}; i++) await client.put(workerData.prefix + count++, 'new');
    Atomics.add(workerData.slices, 0, 1);
    Atomics.notify(workerData.slices, 0);
  });
  parentPort.postMessage('ready');
})()`;

let cluster: RealCluster;
beforeAll(async () => {
  cluster = await RealCluster.make();
  await cluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const sharedCounter = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

async function openProgram(): Promise<TangaroaClient> {
  const client = await cluster.client('writer', 100_000);
  onTestFinished(() => client.close());
  await client.put('large', new Uint8Array(200_000));
  return client;
}

describe.for([
  ['timers', setTimeout],
  ['callbacks', setImmediate],
] as const)('L2: a program that computes in %s', ([where, nextSlice]) => {
  /** Keeps calls in flight, and returns how many slices each has taken. The last ones are still open. */
  async function slicesOfCalls(
    call: () => Promise<unknown>,
    inFlight: number,
    compute = (_slice: number): unknown => Atomics.wait(sharedCounter(), 0, 0, SLICE_MS),
  ): Promise<number[]> {
    for (let i = 0; i < 10; i++) await Promise.all(Array.from({ length: inFlight }, call));
    const took: number[] = [];
    let slice = 0;
    const loops = Array.from({ length: inFlight }, async () => {
      while (slice < SLICES) {
        const began = slice;
        await call();
        took.push(slice - began);
      }
    });
    for (; slice < SLICES; slice++) await nextSlice().then(() => compute(slice));
    await Promise.all(loops);
    return took;
  }

  test('gets its large answers', async () => {
    const client = await openProgram();
    const get = () => client.get('large', { consistency: 'local' });
    const { length } = await slicesOfCalls(get, 64);
    expect(length / SLICES).toBeGreaterThan(25);
  });

  test('gets its receipts', async () => {
    const client = await openProgram();
    const { length } = await slicesOfCalls(() => client.put('own', 'x', { receipt: true }), 64);
    expect(length / SLICES).toBeGreaterThan(18);
  });

  test('sees the changes of 1,000 watches, and its own puts do not wait for them', async () => {
    const client = await openProgram();
    const [slices, prefix, { directory }] = [sharedCounter(), `${where}/`, cluster];
    const library = pathToFileURL(`${REPO_ROOT}/dist/library/index.js`).href;
    const workerData = { library, directory, prefix, slices };
    const writer = new Worker(WRITER, { eval: true, workerData });
    onTestFinished(async () => void (await writer.terminate()));
    await once(writer, 'message');
    let changes = -WATCHES;
    const watch = async (at: number): Promise<void> => {
      for await (const _ of client.watch(`${prefix}${at}`)) changes++;
    };
    for (let at = 0; at < WATCHES; at++) watch(at).catch(() => undefined);
    await expect.poll(() => changes).toBe(0);
    let missed = 0;
    const took = await slicesOfCalls(
      () => client.put('own', 'x'),
      1,
      (slice) => {
        missed = slice * CHANGES_PER_SLICE - changes;
        writer.postMessage('write');
        expect(Atomics.wait(slices, 0, slice, 20_000)).not.toBe('timed-out');
      },
    );
    expect(Math.max(...took)).toBeLessThanOrEqual(4);
    expect(missed).toBeLessThanOrEqual(5 * CHANGES_PER_SLICE);
  });
});
