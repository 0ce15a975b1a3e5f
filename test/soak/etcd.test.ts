/**
 * Repeats each method of the etcd API alone, at a node and at a gateway, and each route of their HTTP ports.
 *
 * @module-tag long
 */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, assert, beforeAll, describe, expect, test, vi } from 'vitest';
import { loadRpcMethods, type RpcMethod } from '../../src/etcd/api/messages/schema.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import {
  GrpcClient,
  grpcFrame,
  type GrpcMetadata,
  type GrpcStream,
} from '../etcd/api/grpc-client.ts';
import { CALLERS, PATIENT, SoakCluster, type Operation } from './soak-cluster.ts';
import { IS_FULL_SIZE, sampled } from '../support/size.ts';

vi.setConfig({ testTimeout: 1_200_000 });

const METHODS = new Map(loadRpcMethods().map((each) => [`${each.service}.${each.call}`, each]));
const CODES = {
  deadlineExceeded: 4,
  notFound: 5,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  unavailable: 14,
};
const [key, value] = [Buffer.from('key'), Buffer.alloc(1_000)];
const [LEASE, OTHER_LEASE] = [1, 2];

let cluster: SoakCluster;
let ports: Readonly<Record<'node' | 'gateway' | 'admin', number>>;
let port: number;
let grpc: GrpcClient;
let turn = 100;

/** The fields of responses that later requests need. */
interface Response {
  readonly header: { readonly revision: unknown };
  readonly leader: object;
  readonly key: Uint8Array;
  readonly watch_id: unknown;
}

const methodOf = (name: string): RpcMethod => METHODS.get(name) ?? assert.fail(name);
const encode = (name: string, message: object): Uint8Array =>
  methodOf(name).request.encode(message).finish();

function decode(name: string, answer: unknown): Response {
  assert(
    Buffer.isBuffer(answer),
    `${name} has failed: ${JSON.stringify(Buffer.isBuffer(answer) || answer)}`,
  );
  return methodOf(name).response.decode(answer) as unknown as Response;
}

async function call(name: string, message: object = {}, client = grpc): Promise<Response> {
  return decode(name, await client.call(methodOf(name).path, encode(name, message)));
}

async function refused(
  codes: readonly number[],
  name: string,
  message: object,
  headers?: GrpcMetadata,
): Promise<void> {
  const answer = await grpc.call(methodOf(name).path, encode(name, message), headers);
  assert(!Buffer.isBuffer(answer), `${name} has succeeded`);
  assert.include(codes, answer.code, `${name}: ${answer.details}`);
}

/** Sends a message on a stream, and waits for the next answer. */
async function exchange(name: string, stream: GrpcStream, message: object): Promise<Response> {
  const frame = grpcFrame(encode(name, message));
  if (methodOf(name).requestStream) stream.http.write(frame);
  else stream.http.end(frame);
  return decode(name, await stream.next());
}

/** Opens a stream, and cancels it after its first answer. */
async function visit(name: string, message: object): Promise<void> {
  const stream = grpc.open(methodOf(name).path);
  await exchange(name, stream, message);
  stream.http.destroy();
}

const streams = new Map<string, GrpcStream>();

/** The one stream of this method and caller that stays open. */
function streamOf(name: string, caller: number): GrpcStream {
  const stream = streams.get(`${name} ${caller}`) ?? grpc.open(methodOf(name).path);
  streams.set(`${name} ${caller}`, stream);
  return stream;
}

async function http(at: number, path: string, body?: object): Promise<IncomingMessage> {
  const method = body === undefined ? 'GET' : 'POST';
  const sent = request({ host: '127.0.0.1', port: at, path, method, agent: false });
  const answered = once(sent.end(body && JSON.stringify(body)), 'response');
  return (await answered)[0] as IncomingMessage;
}

/** Reads the answer, or the beginning of an endless one. */
async function load(at: number, path: string, body?: object): Promise<void> {
  const response = await http(at, path, body);
  if (['/events', '/v3/watch'].includes(path)) response.destroy();
  else await text(response);
  assert.equal(response.statusCode, 200, path);
}

const nameOf = (prefix: string, caller: number): Buffer => Buffer.from(`${prefix}${caller}`);
const campaign = (name: Buffer): Promise<Response> =>
  call('Election.campaign', { name, lease: LEASE, value });
const ELECTION = Buffer.from('election');
let leader: object;

/** A method that is missing here must be unimplemented. One that removes something first makes it. */
const BY_METHOD: Record<string, Operation['run']> = {
  'KV.range': () => call('KV.range', { key }),
  'KV.put': () => call('KV.put', { key, value, prev_kv: true }),
  'KV.deleteRange': () => call('KV.deleteRange', { key: Buffer.from('missing') }),
  'KV.txn': () => call('KV.txn', { compare: [{ key }], failure: [{ request_range: { key } }] }),
  'KV.compact': async () => {
    const { revision } = (await call('KV.put', { key, value })).header;
    // Another caller may have compacted further.
    await grpc.call(methodOf('KV.compact').path, encode('KV.compact', { revision }));
    await refused([CODES.outOfRange], 'KV.compact', { revision });
  },
  'Watch.watch': () => visit('Watch.watch', { create_request: { key: nameOf('watched', turn++) } }),
  'Lease.leaseGrant': () => call('Lease.leaseGrant', { TTL: 1 }),
  'Lease.leaseRevoke': async () => {
    const ID = turn++;
    await call('Lease.leaseGrant', { ID, TTL: 600 });
    await call('Lease.leaseRevoke', { ID });
  },
  'Lease.leaseKeepAlive': (caller) =>
    exchange('Lease.leaseKeepAlive', streamOf('Lease.leaseKeepAlive', caller), { ID: LEASE }),
  'Lease.leaseTimeToLive': () => call('Lease.leaseTimeToLive', { ID: LEASE, keys: true }),
  'Lease.leaseLeases': () => call('Lease.leaseLeases'),
  'Cluster.memberList': () => call('Cluster.memberList', { linearizable: true }),
  'Maintenance.alarm': () => call('Maintenance.alarm'),
  'Maintenance.status': () => call('Maintenance.status'),
  'Maintenance.defragment': () => call('Maintenance.defragment'),
  'Auth.authenticate': () => refused([CODES.failedPrecondition], 'Auth.authenticate', {}),
  'Auth.authDisable': () => call('Auth.authDisable'),
  'Auth.authStatus': () => call('Auth.authStatus'),
  'Auth.userList': () => call('Auth.userList'),
  'Auth.roleList': () => call('Auth.roleList'),
  'Lock.lock': (caller) => call('Lock.lock', { name: nameOf('held', caller), lease: LEASE }),
  'Lock.unlock': async (caller) => {
    const lock = await call('Lock.lock', { name: nameOf('lock', caller), lease: LEASE });
    await call('Lock.unlock', { key: lock.key });
  },
  'Election.campaign': () => campaign(ELECTION),
  'Election.proclaim': () => call('Election.proclaim', { leader, value }),
  'Election.leader': () => call('Election.leader', { name: ELECTION }),
  'Election.observe': () => visit('Election.observe', { name: ELECTION }),
  'Election.resign': async (caller) =>
    call('Election.resign', { leader: (await campaign(nameOf('resigning', caller))).leader }),
  'Health.check': () => call('Health.check'),
  'Health.watch': () => visit('Health.watch', {}),
};
/** These are unimplemented, or find no user or role. */
const REFUSED = [...METHODS.keys()].filter((name) => !(name in BY_METHOD));
const TIMED_OUT = [CODES.deadlineExceeded, CODES.unavailable];
const BRIEF = { 'grpc-timeout': '20m' };

const OTHERS: Record<string, Operation['run']> = {
  'the methods that always fail': () =>
    refused([CODES.unimplemented, CODES.failedPrecondition], REFUSED[turn++ % REFUSED.length]!, {}),
  'a serializable list': () =>
    call('KV.range', { key, range_end: Buffer.of(0), limit: 2, serializable: true }),
  'a refused put': () => refused([CODES.notFound], 'KV.put', { key, value, lease: 99 }),
  'a lock that times out': (caller) =>
    refused(TIMED_OUT, 'Lock.lock', { name: nameOf('held', caller), lease: OTHER_LEASE }, BRIEF),
  'a cancelled range': async () => {
    const { http: stream } = grpc.open(methodOf('KV.range').path);
    await new Promise<void>((sent) => stream.end(grpcFrame(encode('KV.range', { key })), sent));
    stream.destroy();
    await call('Health.check');
  },
  'a watch that is created and cancelled on one stream': async (caller) => {
    const stream = streamOf('Watch.watch', caller);
    const create = { create_request: { key: nameOf('watched', turn++), progress_notify: true } };
    const { watch_id } = await exchange('Watch.watch', stream, create);
    await exchange('Watch.watch', stream, { cancel_request: { watch_id } });
  },
  'a put that a watch reports': async (caller) => {
    const isNew = !streams.has(`Watch.watch ${-1 - caller}`);
    const [stream, own] = [streamOf('Watch.watch', -1 - caller), nameOf('changing', caller)];
    if (isNew) await exchange('Watch.watch', stream, { create_request: { key: own } });
    await call('KV.put', { key: own, value });
    decode('Watch.watch', await stream.next());
  },
  'a connection that comes and goes': async () => {
    const client = new GrpcClient(`http://127.0.0.1:${port}`);
    await call('KV.range', { key }, client);
    client.close();
  },
  'a range as JSON': () => load(port, '/v3/kv/range', { key: 'a2V5' }),
  'a watch as JSON': () => load(port, '/v3/watch', { create_request: { key: 'a2V5' } }),
  ...Object.fromEntries(
    ['/version', '/health', '/metrics', '/livez', '/readyz'].map((path) => [
      path,
      () => load(port, path),
    ]),
  ),
};

beforeAll(async () => {
  cluster = await SoakCluster.make(1, ['--service=etcd']);
  const [node = 0, gateway = 0, admin = 0] = await findFreePorts('127.0.0.1', 3);
  ports = { node, gateway, admin };
  cluster.startNode('node1', `--etcd=${node}`, `--admin=${admin}`);
  const flags = [`--cluster=${cluster.files.directory}`, '--key=writer', `--etcd=${gateway}`];
  cluster.spawn('gateway', ['gateway', ...flags]);
  const poll = { timeout: PATIENT.timeoutMs, interval: 200 };
  for (const each of [node, gateway, admin]) await vi.waitFor(() => load(each, '/readyz'), poll);
  grpc = new GrpcClient(`http://127.0.0.1:${node}`);
  await call('KV.put', { key, value });
  for (const ID of [LEASE, OTHER_LEASE]) await call('Lease.leaseGrant', { ID, TTL: 86_400 });
  ({ leader } = await campaign(ELECTION));
  for (let caller = 0; caller < CALLERS; caller++) await BY_METHOD['Lock.lock']!(caller);
});
afterAll(async () => {
  grpc.close();
  await cluster[Symbol.asyncDispose]();
});

test('each route of the admin port', async () => {
  // The answer for an unknown path lists all others.
  const routes = (await text(await http(ports.admin, '/unknown'))).match(/\/\w*/gu) ?? [];
  expect(routes).toContain('/events');
  for (const route of routes) {
    const growth = await cluster.findGrowth({ run: () => load(ports.admin, route), callers: 4 });
    expect.soft(growth, route).toEqual([]);
  }
});

const ROWS = Object.entries({ ...BY_METHOD, ...OTHERS });
/** Nodes and gateways share the API's code. So each row runs at one of them, and only at the full size at both. */
const AT_GATEWAY = sampled(ROWS.length / 2, ROWS);
const AT_NODE = ROWS.filter((row) => IS_FULL_SIZE || !AT_GATEWAY.includes(row));

describe.for(['node', 'gateway'] as const)('at the %s', (server) => {
  beforeAll(() => {
    grpc.close();
    streams.clear();
    port = ports[server];
    grpc = new GrpcClient(`http://127.0.0.1:${port}`);
  });

  test.for(server === 'node' ? AT_NODE : AT_GATEWAY)('%s', async ([name, run]) => {
    // A lease expires within a few seconds.
    const lingerMs = name === 'Lease.leaseGrant' ? 5_000 : 0;
    expect(await cluster.findGrowth({ run, lingerMs })).toEqual([]);
  });
});

test.for(['KV.range', 'KV.put'])('%s at a gateway without a quorum', async (name) => {
  await cluster.kill('node1');
  grpc.close();
  grpc = new GrpcClient(`http://127.0.0.1:${ports.gateway}`);
  const run = (): Promise<void> => refused(TIMED_OUT, name, { key }, BRIEF);
  // The gateway gives up its own calls after seven seconds.
  expect(await cluster.findGrowth({ run, lingerMs: 8_000 })).toEqual([]);
});
