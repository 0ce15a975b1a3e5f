/** The jobs that only etcd's API can do. */
import { setTimeout as sleep } from 'node:timers/promises';
import { rangeOf, type EtcdStore } from './etcd-store.ts';
import { entriesOf, expectResult, expectStored, mapInFlight, returning, type Job } from './job.ts';

type EtcdJob = Job<EtcdStore>;

const COUNTS = 10;
const REVOKES_IN_FLIGHT = 32;
const LONG_TTL_SECONDS = 60;
/** The shortest TTL that the manual recommends. etcd's clients renew after a third of it. */
const KEPT_TTL_SECONDS = 10;
const RENEWAL_MS = (1_000 * KEPT_TTL_SECONDS) / 3;

const timesOf = <T>(count: number, item: T): T[] => Array.from({ length: count }, () => item);

/** No server has counted this range before, because it begins at a key of this run. */
export const firstCount: EtcdJob = async ({ store, size, prefix, filled }) => {
  const shared = await filled();
  const request = { ...rangeOf(shared), key: Buffer.from(`${shared} ${prefix}`), count_only: true };
  return returning('the count', size, async () =>
    Number((await store.call('KV.range', request)).count),
  );
};

/** Repeats a request for a range's count. With `isWritten`, another key is written before each. */
function repeatedCounts(fields: object, isWritten: boolean): EtcdJob {
  return async ({ store, size, prefix, filled }) => {
    const request = { ...rangeOf(await filled()), ...fields };
    const count = async () => {
      if (isWritten) await store.put(prefix, '');
      return Number((await store.call('KV.range', request)).count);
    };
    await count();
    return returning('the counts', timesOf(COUNTS, size), () =>
      mapInFlight(timesOf(COUNTS, null), 1, count),
    );
  };
}

export const counts = repeatedCounts({ count_only: true }, false);
export const countsBetweenPuts = repeatedCounts({ count_only: true }, true);
export const firstKeys = repeatedCounts({ limit: 1 }, false);

export const revoke: EtcdJob = async (context) => {
  const { store, size, prefix } = context;
  const ID = await store.grant(LONG_TTL_SECONDS);
  await store.attach(entriesOf(prefix, size), ID);
  return {
    run: () => store.call('Lease.leaseRevoke', { ID }),
    check: () => expectStored(context, []),
  };
};

/** Compacts one old version of each key. etcd visits all its keys, so this must be the first job of its cluster. */
export const compaction: EtcdJob = async (context) => {
  const { store, size, prefix } = context;
  const entries = entriesOf(prefix, size);
  const revisionNow = async () => (await store.put(`old-${prefix}`, '')).header.revision;
  await store.fill(entries);
  const old = await revisionNow();
  await store.call('KV.compact', { revision: old, physical: true });
  await store.fill(entries);
  const revision = await revisionNow();
  return {
    run: () => store.call('KV.compact', { revision, physical: true }),
    check: async () => {
      const read = store.call('KV.range', { ...rangeOf(prefix), limit: 1, revision: old });
      expectResult(
        'the old revision',
        await read.then(
          () => 'readable',
          () => 'gone',
        ),
        'gone',
      );
      await expectStored(context, entries);
    },
  };
};

export function renewals(inFlight: number): EtcdJob {
  return async ({ size, connect }) => {
    const [store] = (await connect(1)) as [EtcdStore];
    const leases = await Promise.all(
      timesOf(inFlight, LONG_TTL_SECONDS).map((ttl) => store.grant(ttl)),
    );
    const renew = store.renewer();
    const all = Array.from({ length: size }, (_, at) => leases[at % inFlight]);
    const work = async () =>
      (await mapInFlight(all, inFlight, renew)).filter((ttl) => ttl > 0).length;
    return returning('renewals', size, work, () => revokeAll(store, leases));
  };
}

/** Each holder has its own connection and lease. The run is their second round of renewals, which are evenly spread. */
export const keptLeases: EtcdJob = async ({ store, size, connect }) => {
  const holders = await mapInFlight(await connect(size), size, async (client) => ({
    lease: await client.grant(KEPT_TTL_SECONDS),
    renew: client.renewer(),
    renewedMs: -Infinity,
  }));
  const round = async () => {
    const beganMs = performance.now();
    const renewed = holders.map(async (holder, at) => {
      const dueMs = Math.max(beganMs + (at * RENEWAL_MS) / size, holder.renewedMs + RENEWAL_MS);
      await sleep(dueMs - beganMs);
      holder.renewedMs = performance.now();
      return holder.renew(holder.lease);
    });
    return (await Promise.all(renewed)).filter((ttl) => ttl > 0).length;
  };
  await round();
  const leases = holders.map(({ lease }) => lease);
  return returning('living leases', size, round, () => revokeAll(store, leases));
};

/** Fails if a lease has ended. Later jobs would otherwise pay for the expiry. */
function revokeAll(store: EtcdStore, leases: readonly unknown[]): Promise<unknown> {
  return mapInFlight(leases, REVOKES_IN_FLIGHT, (ID) => store.call('Lease.leaseRevoke', { ID }));
}
