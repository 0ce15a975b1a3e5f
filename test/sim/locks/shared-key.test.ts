/**
 * C2, C15: each new process voids the requests that its client key has in flight, and so the renewals of a distant holder.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import type { SimClientEndpoint } from '../../../scripts/sim/simulator/clients/environment.ts';
import {
  openClientInSimulator,
  simulatedTransport,
} from '../../../scripts/sim/simulator/clients/library.ts';
import type { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { KEY, startLockCluster } from './lock-cluster.ts';

const DISTANCE_MS = 150;

/** Returns a function that starts a process with this key. The simulator has one link for a key, so all get each answer. */
function processesOf(id: ClientId, world: SimCluster): (distanceMs: number) => TangaroaClient {
  const endpoints: SimClientEndpoint[] = [];
  world.clients.receiveFor(id, {
    received: (...args) => endpoints.forEach((each) => each.received(...args)),
    closed: (by) => endpoints.forEach((each) => each.closed(by)),
  });
  return (distanceMs) => {
    const later = (run: () => void): void => world.scheduler.after(distanceMs, run);
    const clients: Pick<SimCluster['clients'], 'send' | 'receiveFor'> = {
      send: (...args) => later(() => world.clients.send(...args)),
      receiveFor: (_, own) =>
        endpoints.push({ ...own, received: (...args) => later(() => own.received(...args)) }),
    };
    const view = new Proxy(world, {
      get: (_, name) => {
        const field: unknown = name === 'clients' ? clients : Reflect.get(world, name);
        return typeof field === 'function' ? (field.bind(world) as unknown) : field;
      },
    });
    return openClientInSimulator(id, world, { transport: simulatedTransport(id, view) });
  };
}

/** A distant process holds the lock, while near ones start every `everyMs`. */
async function holdAmongNewProcesses(ttlMs: number, everyMs: number, sharesKey: boolean) {
  const cluster = await startLockCluster({ clients: 2 });
  const { sim, a, others, process, until, sleep } = cluster;
  await Promise.all([a.close(), others[1]!.close()]);
  const startHolder = processesOf(process.id, sim.world);
  const start = sharesKey ? startHolder : processesOf(sim.clientIds[1] as ClientId, sim.world);
  const holder = startHolder(DISTANCE_MS);
  const lock = await until(holder.lock(KEY, { ttlMs }));
  const renewalsMs: number[] = [];
  const send = holder.transaction.bind(holder);
  holder.transaction = async (...args) => {
    const sentMs = sim.nowMs;
    const answer = await send(...args);
    renewalsMs.push(sim.nowMs - sentMs);
    return answer;
  };
  const startProcesses = async (): Promise<void> => {
    for (const endMs = sim.nowMs + 1.2 * ttlMs; sim.nowMs < endMs;) {
      await using client = start(0);
      await Promise.all([client.get('other'), sleep(everyMs)]);
    }
  };
  await until(startProcesses());
  return { ...cluster, lock, slowestRenewalMs: Math.max(...renewalsMs) };
}

test('a distant holder keeps its lock, although new processes void some renewals', async () => {
  const { lock, passes, slowestRenewalMs } = await holdAmongNewProcesses(20_000, 430, true);
  expect(slowestRenewalMs).toBeGreaterThan(4 * DISTANCE_MS);
  expect([lock.signal.aborted, await passes(lock)]).toEqual([false, true]);
});

test('a distant holder whose every renewal is voided learns why, and harms no successor', async () => {
  const { b, until, lock, passes } = await holdAmongNewProcesses(6_000, 100, true);
  const message = expect.stringContaining('Give this program its own key') as string;
  expect(lock.signal.reason).toMatchObject({ code: 'lock-lost', cause: { message } });
  const next = await until(b.lock(KEY), 1_000);
  await until(lock.release());
  expect([await passes(lock), await passes(next)]).toEqual([false, true]);
  expect(next.token).toBeGreaterThan(lock.token);
});

test('with a key of its own, the same holder keeps its lock', async () => {
  const { lock, passes } = await holdAmongNewProcesses(6_000, 100, false);
  expect([lock.signal.aborted, await passes(lock)]).toEqual([false, true]);
});
