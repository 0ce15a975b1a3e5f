/**
 * Repeats each operation of the key-value service alone, on both protocols. Two nodes have every role of a healthy
 * cluster, and cost a third of four.
 *
 * @module-tag long
 */
import { connect } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type {
  RECENT_CHANGES_OPCODES,
  KEY_VALUE_OPCODES,
  NODE_OPCODES,
} from '../../src/base/node-codes.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { ClientEngine } from '../../src/client/engine.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import { encodeCommand } from '../../src/key-value/command.ts';
import { encodeBuiltInQuery, SNAPSHOT_COMMAND } from '../../src/machine/built-in-query.ts';
import { parseAddress } from '../../src/network/address.ts';
import { nodeClientDeps, openClient } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { encodeReplyModeQuery } from '../../src/wire/early-reply.ts';
import { encodeEvidenceQuery } from '../../src/wire/evidence.ts';
import { encodeMinIndexQuery } from '../../src/wire/min-index-query.ts';
import { NEXT_NODE_KEY_QUERY } from '../../src/wire/next-key.ts';
import { encodeReadIndexQuery } from '../../src/wire/read-query.ts';
import { encodeReceiptQuery } from '../../src/wire/receipt.ts';
import { snapshotQueryCodec } from '../../src/wire/snapshot-query.ts';
import { CALLERS, failsWith, PATIENT, SoakCluster, type Operation } from './soak-cluster.ts';
import { sampled } from '../support/size.ts';

const VALUE = new Uint8Array(1_000);
const GET = encodeCommand({ type: 'get', key: utf8('key') });
const LOCAL = { ...PATIENT, consistency: 'local' } as const;
/** C8, C9: nodes keep waiting queries and subscriptions for ten seconds. */
const SUBSCRIPTION_MS = 11_000;
/** C14: a client keeps an abandoned request in its window for up to four seconds. */
const ABANDONED_MS = 5_000;

let cluster: SoakCluster;
let options: Awaited<ReturnType<typeof readCluster>>;
let clients: readonly TangaroaClient[];
let reader: TangaroaClient;
/** Sends queries that the client has no method for. */
let engine: ClientEngine;
let turn = 0;
const watches: AsyncIterator<unknown>[] = [];

const calling = (call: (client: TangaroaClient) => Promise<unknown>): Operation => ({
  run: (caller) => call(clients[caller % CALLERS]!),
});
const asking = (query: Uint8Array): Operation => ({
  run: () => engine.reads.ask(null, query, PATIENT),
});
/** Whether the call ends or is cancelled first is up to the nodes. */
const cancelled = (call: Promise<unknown>): Promise<unknown> =>
  call.catch(() => failsWith(call, 'aborted', 'timeout', 'unreachable', 'no-quorum'));

function aborted(call: (signal: AbortSignal) => Promise<unknown>): Promise<unknown> {
  const controller = new AbortController();
  setImmediate(() => controller.abort());
  return cancelled(call(controller.signal));
}

async function withNewClient(use: (client: TangaroaClient) => Promise<unknown>): Promise<void> {
  await using client = openClient(options);
  await use(client);
}

/** A new code fails the type check until it has a row here. */
const BY_CODE: Record<
  keyof typeof KEY_VALUE_OPCODES | keyof typeof RECENT_CHANGES_OPCODES | keyof typeof NODE_OPCODES,
  Operation
> = {
  put: calling((client) => client.put('key', VALUE)),
  get: calling((client) => client.get('key')),
  delete: calling((client) => client.delete('missing')),
  increment: calling((client) => client.increment('counter')),
  scan: calling((client) => client.scanPage({ prefix: 'key' })),
  transaction: calling((client) =>
    client.transaction({ if: [{ key: 'key', exists: true }], then: [{ type: 'get', key: 'key' }] }),
  ),
  changes: calling((client) => client.changes({ prefix: 'key' }).next()),
  peek: {
    ...calling(async (client) => {
      const feed = client.changes({ prefix: `followed/${turn++}` });
      await feed.next();
      const waiting = feed.next();
      await new Promise(setImmediate);
      await Promise.all([feed.return?.(), waiting]);
    }),
    lingerMs: SUBSCRIPTION_MS,
  },
  session: asking(encodeBuiltInQuery({ type: 'session' })),
  state: asking(encodeBuiltInQuery({ type: 'state' })),
  all: asking(encodeBuiltInQuery({ type: 'all', queries: [GET, GET] })),
  readIndex: asking(encodeReadIndexQuery(GET)),
  nextKey: asking(NEXT_NODE_KEY_QUERY),
  watch: {
    ...calling(async (client) => {
      const changes = client.watch(`watched/${turn++}`);
      await changes.next();
      const waiting = changes.next();
      await new Promise(setImmediate);
      await Promise.all([changes.return?.(), waiting]);
    }),
    lingerMs: SUBSCRIPTION_MS,
  },
  awaited: asking(encodeMinIndexQuery({ since: 1, query: GET })),
  replies: asking(encodeReplyModeQuery('early')),
  snapshot: asking(snapshotQueryCodec.encode({ type: 'about', index: 1 as LogIndex })),
  receipt: {
    run: () => {
      const request = { kind: 'request', client: engine.identity.client.id, count: 1 } as const;
      const numbers = { first: BigInt(++turn), acknowledged: 0n, commandsDigest: '00'.repeat(32) };
      return engine.reads.ask(
        null,
        encodeReceiptQuery({ ...request, ...numbers } as never),
        PATIENT,
      );
    },
  },
  evidence: asking(encodeEvidenceQuery('00'.repeat(32) as never)),
  status: calling((client) => client.statusAll(PATIENT)),
};

const OTHERS: Record<string, Operation> = {
  'a local get': calling((client) => client.get('key', LOCAL)),
  'a get of a value that needs several fragments': calling((client) => client.get('large', LOCAL)),
  'a put that expires': calling((client) => client.put(`brief/${turn++}`, 'v', { ttlMs: 1 })),
  // A watch pauses between its reads, so many run at once.
  'a put that a watch reports': {
    callers: 50,
    lingerMs: SUBSCRIPTION_MS,
    run: async (caller) => {
      const changes = (watches[caller] ??= reader.watch(`changing/${caller}`));
      await clients[caller % CALLERS]!.put(`changing/${caller}`, `${turn++}`);
      await changes.next();
    },
  },
  'a scan of one moment': {
    ...calling(async (client) => {
      const items = client.scan({}, { pageSize: 1, limit: 2 });
      while ((await items.next()).done !== true);
    }),
    lingerMs: SUBSCRIPTION_MS,
  },
  'a lock': calling(async (client) => (await client.lock(`lock/${turn++}`)).release()),
  'a refused put': { run: () => failsWith(reader.put('key', VALUE), 'forbidden') },
  'a failed increment': calling((client) => failsWith(client.increment('key'), 'wrong-type')),
  'an invalid query': asking(Uint8Array.of(0x7f, ...VALUE)),
  'an aborted get': {
    ...calling((client) => aborted((signal) => client.get('key', { signal }))),
    lingerMs: ABANDONED_MS,
  },
  'an aborted put': {
    ...calling((client) => aborted((signal) => client.put('key', VALUE, { signal }))),
    lingerMs: ABANDONED_MS,
  },
  'a query for an entry that never comes': {
    callers: 25,
    lingerMs: SUBSCRIPTION_MS,
    run: () => {
      const query = encodeMinIndexQuery({ since: 2 ** 40, query: GET });
      return cancelled(engine.reads.ask(null, query, { timeoutMs: 50 }));
    },
  },
  'a client that connects and reads': {
    run: () => withNewClient((client) => client.get('key', PATIENT)),
  },
  'a client that connects and writes': {
    run: () => withNewClient((client) => client.put('key', VALUE, PATIENT)),
  },
};

const WITHOUT_QUORUM: Record<string, Operation> = {
  // A read asks the voters only if its timeout is above half a second.
  'a get': {
    ...calling((client) =>
      failsWith(client.get('key', { timeoutMs: 600 }), 'timeout', 'no-quorum', 'unreachable'),
    ),
    callers: 50,
  },
  'a put': {
    ...calling((client) =>
      failsWith(client.put('key', 'v', { timeoutMs: 100 }), 'timeout', 'no-quorum', 'unreachable'),
    ),
    callers: 50,
  },
  // Strangers use up the budget of their address (L2), so this comes last.
  'a stranger that connects': {
    run: async () => {
      const { address } = cluster.files.genesis.configuration.members[0]!;
      // The node resets a connection that exceeds the budget.
      const socket = connect(parseAddress(address)!).on('error', () => undefined);
      await new Promise((closed) =>
        socket.end('GET / HTTP/1.1\r\n').resume().once('close', closed),
      );
    },
  },
};

describe.for([
  ['tangaroa', ['--encrypted']],
  ['raft', ['--election-timeout=3s']],
] as const)('%s', { timeout: 1_200_000 }, ([protocol, flags]) => {
  beforeAll(async () => {
    cluster = await SoakCluster.make(2, [`--protocol=${protocol}`, ...flags]);
    for (const id of cluster.files.nodes) cluster.startNode(id);
    const read = async (name: string) => ({
      ...(await readCluster(cluster.files.directory, name)),
      ...PATIENT,
    });
    options = await read('writer');
    clients = Array.from({ length: CALLERS }, () => openClient(options));
    reader = openClient(await read('reader'));
    engine = new ClientEngine(await read('admin'), nodeClientDeps());
    await clients[0]!.put('key', VALUE);
    await clients[0]!.put('large', new Uint8Array(70_000));
  });
  afterEach(() => Promise.all(watches.splice(0).map(async (each) => each.return?.())));
  afterAll(async () => {
    engine.close();
    await Promise.all([...clients, reader].map((client) => client.close()));
    await cluster[Symbol.asyncDispose]();
  });

  // The protocols share most of the code that serves clients.
  const rows = Object.entries({ ...BY_CODE, ...OTHERS });
  const isOfCore = ([name]: readonly [string, Operation]): boolean => ['put', 'get'].includes(name);
  const ofRaft = [
    ...rows.filter(isOfCore),
    ...sampled(
      2,
      rows.filter((row) => !isOfCore(row)),
    ),
  ];
  test.for(protocol === 'raft' ? ofRaft : rows)('%s', async ([, operation]) => {
    expect(await cluster.findGrowth(operation)).toEqual([]);
  });

  // Plain Raft signs nothing, and takes no snapshots.
  const signed: Record<string, Operation> = {
    'a get with a receipt': calling((client) => client.get('key', { receipt: true })),
    'an order for a snapshot': {
      run: () => engine.pipeline.send('snapshot', SNAPSHOT_COMMAND, PATIENT),
    },
  };
  test.for(protocol === 'raft' ? [] : Object.entries(signed))('%s', async ([, operation]) => {
    expect(await cluster.findGrowth(operation)).toEqual([]);
  });

  test.for(Object.entries(WITHOUT_QUORUM))('without a quorum: %s', async ([, operation]) => {
    await cluster.kill('node2');
    expect(await cluster.findGrowth(operation)).toEqual([]);
  });
});
