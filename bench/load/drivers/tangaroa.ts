/** The driver for the project's own client library, which signs its requests and verifies the nodes' replies. */
import { setTimeout as sleep } from 'node:timers/promises';
import * as ownLibrary from '../../../src/library/index.ts';
import type { TangaroaClient, Value } from '../../../src/library/index.ts';
import type { DriverClient, LoadDriver, NodeCounters } from '../../contract.ts';
import { GetCounter } from './get-counter.ts';

export interface TangaroaTarget {
  /** The cluster directory. */
  directory: string;
  /** The names of the client keys in it. If there are more clients than keys, clients share them. */
  keyNames: readonly string[];
  /** The URL of another build's library. */
  library?: string;
  /** Precedes every key. */
  prefix?: string;
}

type ClientLibrary = Pick<typeof ownLibrary, 'TangaroaClient' | 'nodeClientDeps' | 'readCluster'>;

/** Each node accepts 8 new connections a second from an address that is new to it (L2). */
const AT_ONCE = 64;
const PAUSE_MS = 8_000;

/** A busy node answers late, and its counters are needed all the same. */
const COUNTS_MS = 5_000;

/** What docs/client-library.md recommends to servers. A closed loop may have more operations in flight. */
const OPEN_LOOP_BOUNDS = { queueCommandsMax: 4_096 } as const;

const lengthOf = (value: Value | null) => (value instanceof Uint8Array ? value.length : null);

function driverClient(
  client: TangaroaClient,
  prefix: string,
  { counts }: GetCounter,
  options?: { readonly timeoutMs: number },
): DriverClient {
  const prefixed = (key: string | Uint8Array) =>
    typeof key === 'string' ? prefix + key : Buffer.concat([Buffer.from(prefix), key]);
  return {
    put: (key, value) => client.put(prefixed(key), value, options),
    putWithReceipt: (key, value) => client.put(prefixed(key), value, { ...options, receipt: true }),
    get: async (key) => {
      counts.gets++;
      return lengthOf((await client.get(prefixed(key), options)).value);
    },
    getOrdered: async (key) => {
      const { results } = await client.transaction(
        { then: [{ type: 'get', key: prefixed(key) }] },
        options,
      );
      const [result] = results;
      return result?.type === 'get' ? lengthOf(result.value) : null;
    },
    getLocal: async (key) =>
      lengthOf((await client.get(prefixed(key), { ...options, consistency: 'local' })).value),
  };
}

function countsOf(report: Readonly<Record<string, unknown>>): NodeCounters {
  const { core, applied, counters } = report as unknown as {
    core: { leader: string | null; term: number; backoff: number };
    applied: { index: number };
    counters: Record<string, number>;
  };
  const { leader, term, backoff } = core;
  return { leader, term, backoff, applied: applied.index, counters };
}

export async function connect(target: TangaroaTarget, clientCount: number): Promise<LoadDriver> {
  const { library } = target;
  const used = library === undefined ? ownLibrary : ((await import(library)) as ClientLibrary);
  return await connectWith(used, target, clientCount);
}

/** Like `connect`, with a given library. */
export async function connectWith(
  library: ClientLibrary,
  { directory, keyNames, prefix = '' }: TangaroaTarget,
  clientCount: number,
): Promise<LoadDriver> {
  const counter = new GetCounter();
  /** Opens clients until `opened` has `count`. */
  const fill = async (
    opened: TangaroaClient[],
    count: number,
    bounds?: typeof OPEN_LOOP_BOUNDS,
  ) => {
    for (let at = opened.length; at < count; at++) {
      if (at > 0 && at % AT_ONCE === 0) await sleep(PAUSE_MS);
      const { tls, ...options } = await library.readCluster(
        directory,
        keyNames[at % keyNames.length],
      );
      const deps = library.nodeClientDeps(tls);
      const transport = counter.observe(deps.transport);
      opened.push(new library.TangaroaClient({ ...options, ...bounds }, { ...deps, transport }));
    }
    return opened;
  };
  const clients = await fill([], clientCount);
  const bounded: TangaroaClient[] = [];
  const [first] = clients;
  if (first === undefined) throw new Error('no client key');
  return {
    clients: clients.map((client) => driverClient(client, prefix, counter)),
    openLoopClients: async (count, timeoutMs) =>
      (await fill(bounded, count, OPEN_LOOP_BOUNDS)).map((client) =>
        driverClient(client, prefix, counter, { timeoutMs }),
      ),
    clientCounts: () => ({ ...counter.counts }),
    isServedByMainThreads: true,
    nodes: first.nodes,
    counts: async (timeoutMs = COUNTS_MS) => {
      const reports = await first.statusAll({ timeoutMs, waitForAll: false });
      return Object.fromEntries(
        reports.flatMap((one) => (one.ok ? [[one.node, countsOf(one.status.report)]] : [])),
      );
    },
  };
}
