/**
 * An etcd client over gRPC. Messages are objects as in etcd's gateway, but keys and values are strings, and headers
 * have only their revision.
 */
import { constants, type SecureClientSessionOptions } from 'node:http2';
import { assert } from '../../../src/base/assert.ts';
import { messageFromJson } from '../../../src/etcd/api/messages/from-json.ts';
import { messageToJson } from '../../../src/etcd/api/messages/json.ts';
import { loadRpcMethods, type RpcMethod } from '../../../src/etcd/api/messages/schema.ts';
import { GrpcClient, grpcFrame, type GrpcStatus } from './grpc-client.ts';

/** The name of a method: `Range`, or `Health.Watch` for services that are not etcd's own. */
function nameOf({ name, service }: RpcMethod): string {
  const own = name.split('.').at(-1) ?? '';
  return service === 'Health' ? `${service}.${own}` : own;
}

const METHODS: ReadonlyMap<string, RpcMethod> = new Map(
  loadRpcMethods().map((method) => [nameOf(method), method]),
);

const TEXTS: readonly string[] = ['key', 'value', 'range_end', 'name', 'keys'];
const IDS: readonly string[] = ['cluster_id', 'member_id', 'raft_term'];

/** Applies `change` to each string in the message that represents bytes. */
function convert(value: unknown, change: (text: string) => string, isText = false): unknown {
  if (Array.isArray(value)) return value.map((item: unknown) => convert(item, change, isText));
  if (Buffer.isBuffer(value)) return value.toString('base64');
  if (typeof value === 'string') return isText ? change(value) : value;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !IDS.includes(name))
      // The names of members are real strings, not bytes.
      .map(([name, field]) => [
        name,
        name === 'members' ? field : convert(field, change, TEXTS.includes(name)),
      ]),
  );
}

export const toWire = (message: object): object =>
  convert(message, (text) => Buffer.from(text).toString('base64')) as object;
export const fromWire = (json: unknown): unknown =>
  convert(json, (text) => Buffer.from(text, 'base64').toString());

export interface EtcdTestStream {
  send(request: object): void;
  /** Returns the next answer, or the end of the stream. */
  next(): Promise<unknown>;
  /** Reads nothing more from the connection, until `resume`. */
  pause(): void;
  resume(): void;
  /** Ends the requests. */
  end(): void;
  cancel(): void;
}

export class EtcdClient {
  readonly client: GrpcClient;

  constructor(authority: string, tls?: SecureClientSessionOptions) {
    this.client = new GrpcClient(authority, tls);
  }

  /** Returns the answer to a unary call, or its error. */
  async call(
    name: string,
    request: object = {},
    headers: Record<string, string> = {},
  ): Promise<unknown> {
    const { path, encode, decode } = methodOf(name);
    return decode(await this.client.call(path, encode(request), headers));
  }

  put(key: string, value: string, more: object = {}): Promise<unknown> {
    return this.call('Put', { key, value, ...more });
  }

  stream(name: string, headers: Record<string, string> = {}): EtcdTestStream {
    const { path, encode, decode } = methodOf(name);
    const stream = this.client.open(path, headers);
    const { http } = stream;
    return {
      send: (request) => void http.write(grpcFrame(encode(request))),
      next: async () => decode(await stream.next()),
      pause: () => void http.pause(),
      resume: () => void http.resume(),
      end: () => void http.end(),
      cancel: () => http.close(constants.NGHTTP2_CANCEL),
    };
  }
}

/** Finds the codecs for the requests and answers of a method. */
export function methodOf(name: string) {
  const method = METHODS.get(name);
  assert(method !== undefined, `a method ${name}`);
  const { path, request, response } = method;
  return {
    path,
    encode: (json: object) =>
      request.encode(messageFromJson(request, JSON.stringify(toWire(json)))).finish(),
    decode: (answer: Buffer | GrpcStatus) =>
      Buffer.isBuffer(answer) ? fromWire(messageToJson(response, response.decode(answer))) : answer,
  };
}
