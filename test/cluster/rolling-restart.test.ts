/**
 * W20: restarts all servers of the etcd API, one after another, while programs use them.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { FailoverGrpcClient, FailoverJsonClient } from './reconnecting.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';

interface Found {
  readonly kvs?: readonly { readonly value: string; readonly version: string }[];
}

/** W20: a stopping server answers calls for this long. The source's value is not used, so that a shorter drain fails. */
const DRAIN_MS = 3_000;

test('no call fails but a Lock that outlasts the drain, no write is executed twice, and no event is lost', async () => {
  await using cluster = await RealCluster.make(4, ['--service', 'etcd', '--client=gw:writer']);
  const ports = await findFreePorts('127.0.0.1', cluster.nodes.length + 1);
  const gatewayPort = ports.at(-1) ?? 0;
  const start = (at: number): Promise<void> =>
    cluster.spawn(cluster.nodes[at] ?? '', undefined, ['--etcd', `${ports[at]}`]).ready;
  await Promise.all(cluster.nodes.map((_, at) => start(at)));
  let gateway = await RealGateway.start(cluster, 'gw', gatewayPort);

  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  /** The addresses, rotated so that each client begins with a different one. */
  const from = (at: number): readonly string[] => [
    ...addresses.slice(at),
    ...addresses.slice(0, at),
  ];
  let isOver = false;
  const written = new Map<string, number>();
  const writer = async (key: string, put: (value: string) => Promise<unknown>): Promise<void> => {
    for (let count = 1; !isOver; count++) {
      await put(`${count}`);
      written.set(key, count);
      await sleep(5 * Math.random());
    }
  };
  const grpc = addresses.map((_, at) => new FailoverGrpcClient(from(at)));
  const json = addresses.map((_, at) => new FailoverJsonClient(from(at)));
  const writers = addresses.flatMap((_, at) => [
    writer(`w/grpc${at}`, (value) => grpc[at]!.call('Put', { key: `w/grpc${at}`, value })),
    writer(`w/json${at}`, (value) => json[at]!.call('kv/put', { key: `w/json${at}`, value })),
  ]);
  /** The versions that a watch has reported of each key. */
  const watched = grpc.map(() => new Map<string, number[]>());
  const watches = grpc.map((program, at) =>
    program.watch(
      { key: 'w/', range_end: 'w0' },
      ({ kv: { key, version } }) => {
        const versions = watched[at]!.get(key);
        if (versions === undefined) watched[at]!.set(key, [Number(version)]);
        else versions.push(Number(version));
      },
      () => isOver,
    ),
  );
  let stopBeganAt = Infinity;
  /** On a busy machine, the wait for a lock can outlast the drain. A retry with the same lease shares the key (W25). */
  const lock = async (program: FailoverGrpcClient, lease: string): Promise<{ key: string }> => {
    for (;;) {
      try {
        return await program.call('Lock', { name: 'lock', lease });
      } catch (error) {
        const isDrained = performance.now() - stopBeganAt >= DRAIN_MS;
        if (!isDrained || !String(error).endsWith('14 etcdserver: server stopped')) throw error;
      }
    }
  };
  let counted = 0;
  const lockers = [0, 2, 4].map(async (at) => {
    const { ID } = await grpc[at]!.call<{ ID: string }>('LeaseGrant', { TTL: 3_600 });
    while (!isOver) {
      const { key } = await lock(grpc[at]!, ID);
      const { kvs } = await grpc[at]!.call<Found>('Range', { key: 'count' });
      await grpc[at]!.call('Put', { key: 'count', value: `${Number(kvs?.[0]?.value ?? 0) + 1}` });
      counted++;
      await grpc[at]!.call('Unlock', { key });
    }
  });
  const busy = Promise.all([...writers, ...lockers]);
  const restarting = (async () => {
    await sleep(1_000);
    for (const [at, id] of cluster.nodes.entries()) {
      stopBeganAt = performance.now();
      expect(await cluster.end('SIGTERM', id)).toEqual([{ code: 0, signal: null }]);
      await start(at);
      await expect
        .poll(
          () =>
            fetch(`http://${addresses[at]}/readyz`).then(
              ({ ok }) => ok,
              () => false,
            ),
          { timeout: 60_000 },
        )
        .toBe(true);
    }
    stopBeganAt = performance.now();
    await gateway[Symbol.asyncDispose]();
    gateway = await RealGateway.start(cluster, 'gw', gatewayPort);
    await sleep(1_000);
  })();
  await Promise.race([busy, restarting]).finally(() => (isOver = true));
  await busy;

  const program = grpc[0]!;
  for (const [key, count] of written) {
    const { kvs } = await program.call<Found>('Range', { key });
    expect([key, kvs?.[0]?.version]).toEqual([key, `${count}`]);
    const expected = Array.from({ length: count }, (_, at) => at + 1);
    for (const events of watched) await expect.poll(() => events.get(key)).toEqual(expected);
  }
  const { kvs } = await program.call<Found>('Range', { key: 'count' });
  expect(kvs?.[0]?.value).toBe(`${counted}`);
  for (const one of [...grpc, ...json]) one.close();
  await Promise.all(watches);
  await gateway[Symbol.asyncDispose]();
});
