/** The port of the etcd API: frames of HTTP/2 (RFC 9113) in any order, with gRPC calls and JSON in them. */
import { duplexPair } from 'node:stream';
import type { Socket } from 'node:net';
import { GrpcDispatcher } from '../../../src/etcd/api/grpc/calls.ts';
import { ActiveCalls } from '../../../src/etcd/api/active-calls.ts';
import { loadRpcMethods } from '../../../src/etcd/api/messages/schema.ts';
import { AccessControl } from '../../../src/etcd/api/net/access.ts';
import { JsonApi } from '../../../src/etcd/api/net/json-api.ts';
import { Http2Server } from '../../../src/etcd/api/net/http2.ts';
import { RequireLeaderGuard } from '../../../src/etcd/api/net/leader-guard.ts';
import type { HttpProtocolServer } from '../../../src/etcd/api/net/listener.ts';
import { MemoryPools } from '../../../src/etcd/api/pool.ts';
import { CommitIndexReader } from '../../../src/etcd/api/state/commit-index.ts';
import { MemoryNode } from '../../lib/fixtures/etcd-memory-node.ts';
import { UncaughtErrorCollector } from '../oracles.ts';
import { decodeSteps, encodeSteps, type FuzzStep } from '../steps.ts';
import { FuzzInvariantError, type FuzzTarget, type FuzzVerdict } from '../target.ts';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
const TYPE = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
const END_STREAM = 1;
const END_HEADERS = 4;
const TYPES = 10;
/** How many turns of the event loop a connection needs to answer. */
const TURNS = 12;

/** Encodes a frame as a step: its type, its stream, and its flags before its payload. */
function step(kind: number, who: number, flags: number, payload: Uint8Array): FuzzStep {
  return { kind, who, bytes: Uint8Array.from([flags, ...payload]) };
}

function frameOf({ kind, who, bytes }: FuzzStep): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(Math.max(0, bytes.length - 1), 0, 3);
  header[3] = kind % TYPES;
  header[4] = bytes[0] ?? 0;
  header.writeUInt32BE(who, 5);
  return Buffer.concat([header, bytes.subarray(1)]);
}

/** Literals without an index (RFC 7541, 6.2.2). */
function headersOf(path: string, more: Readonly<Record<string, string>> = {}): Buffer {
  const headers = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': 'x',
    'content-type': 'application/grpc',
    ...more,
  };
  return Buffer.concat(
    Object.entries(headers).flatMap(([name, value]) => [
      Buffer.of(0, name.length),
      Buffer.from(name),
      Buffer.of(value.length),
      Buffer.from(value),
    ]),
  );
}

const SETTINGS = step(TYPE.settings, 0, 0, new Uint8Array());
const MESSAGE = Uint8Array.from([0, 0, 0, 0, 0]);

function call(path: string, message: Uint8Array = MESSAGE, more = {}): readonly FuzzStep[] {
  return [
    SETTINGS,
    step(TYPE.headers, 1, END_HEADERS, headersOf(path, more)),
    step(TYPE.data, 1, END_STREAM, message),
  ];
}

const CHECK = call('/grpc.health.v1.Health/Check');
const WATCH = call('/grpc.health.v1.Health/Watch');
const SEEDS: readonly (readonly FuzzStep[])[] = [
  CHECK,
  [...WATCH, step(TYPE.reset, 1, 0, Buffer.of(0, 0, 0, 8))],
  [...CHECK.slice(0, 2), step(TYPE.reset, 3, 0, Buffer.of(0, 0, 0, 8))],
  [SETTINGS, step(TYPE.ping, 0, 0, Buffer.alloc(8)), ...CHECK.slice(1)],
  [...WATCH, step(TYPE.windowUpdate, 1, 0, Buffer.of(0, 0, 0, 9))],
  call('/grpc.health.v1.Health/Check', MESSAGE.subarray(0, 3)),
  call('/grpc.health.v1.Health/Check', Uint8Array.from([1, 0, 0, 0, 0])),
  call('/grpc.health.v1.Health/Check', MESSAGE, { 'grpc-timeout': '1n' }),
  call('/grpc.health.v1.Health/Check', MESSAGE, { 'grpc-encoding': 'gzip' }),
  call('/no/Method'),
  call('/v3/lock/lock', Buffer.from('{"name":"bA=="}'), { 'content-type': 'application/json' }),
  call('/v3/watch', Buffer.from('{"create_request":{}}'), { 'content-type': 'text/plain' }),
];

class Serving {
  readonly uncaught = new UncaughtErrorCollector();
  readonly #http2: HttpProtocolServer;
  readonly #access: AccessControl;

  constructor(http2: HttpProtocolServer, access: AccessControl) {
    this.#http2 = http2;
    this.#access = access;
  }

  static async start(): Promise<Serving> {
    const node = await MemoryNode.open();
    const status = { status: 1 };
    const health = {
      check: () => Promise.resolve(status),
      watch: ({ send }: { readonly send: (one: object) => Promise<void> }) => send(status),
    };
    const guard = new RequireLeaderGuard(new CommitIndexReader(node.client));
    const access = new AccessControl({
      ownRole: () => 'writer',
      roleOf: null,
      mayUseLease: () => Promise.resolve(true),
    });
    const parts = { guard, pools: new MemoryPools(), calls: new ActiveCalls(), access };
    const deps = { ...parts, log: () => undefined, services: { Health: health } };
    const methods = loadRpcMethods();
    const jsonApi = new JsonApi(methods, { ...deps, pages: new Map() });
    const grpc = new GrpcDispatcher(methods, deps);
    return new Serving(new Http2Server({ grpc, jsonApi, log: deps.log }), access);
  }

  /** Returns the types of the frames that answer these steps. */
  async hear(steps: readonly FuzzStep[]): Promise<readonly number[]> {
    const [near, far] = duplexPair();
    const heard: Buffer[] = [];
    near.on('data', (chunk: Buffer) => void heard.push(chunk)).on('error', () => undefined);
    const socket = far as unknown as Socket;
    this.#access.enter(socket);
    this.#http2.accept(socket);
    near.write(Buffer.concat([PREFACE, ...steps.map(frameOf)]));
    for (let turn = 0; turn < TURNS; turn++) await new Promise((resolve) => setImmediate(resolve));
    near.destroy();
    far.destroy();
    const bytes = Buffer.concat(heard);
    const types: number[] = [];
    for (let at = 0; at + 9 <= bytes.length; at += 9 + bytes.readUIntBE(at, 3))
      types.push(bytes[at + 3] ?? 0);
    return types;
  }

  close(): void {
    this.uncaught.stop();
    this.#http2.close();
  }
}

let serving: Promise<Serving> | null = null;

export const grpcFramesTarget: FuzzTarget = {
  name: 'grpc-frames',
  takes: 'a connection to the etcd port: HTTP/2 frames in any order',
  holds: 'nothing is thrown, and the next connection is served',
  shape: 'steps',
  seeds: () => SEEDS.map(encodeSteps),
  run: async (input): Promise<FuzzVerdict> => {
    const server = await (serving ??= Serving.start());
    const types = await server.hear(decodeSteps(input));
    const next = await server.hear(CHECK);
    if (!next.includes(TYPE.data))
      throw new FuzzInvariantError('the next connection is not served');
    server.uncaught.check();
    return [...new Set(types)].join(' ');
  },
  close: async () => (await serving)?.close(),
};
