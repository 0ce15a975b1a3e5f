/** Begins the gRPC calls that arrive on HTTP/2 connections. */
import type { Socket } from 'node:net';
import { limits } from '../../../base/limits.ts';
import type { Http2Headers } from '../../http2/request.ts';
import type { Http2Stream } from '../../http2/stream.ts';
import { EtcdError, QUOTED_CHARACTERS_MAX } from '../errors.ts';
import type { RpcMethod } from '../messages/schema.ts';
import { GrpcCall, type GrpcCallDeps } from './call.ts';

export function isGrpc(headers: Http2Headers): boolean {
  return headers.get('content-type')?.startsWith('application/grpc') === true;
}

export class GrpcDispatcher {
  readonly #deps: GrpcCallDeps;
  readonly #methods: ReadonlyMap<string, RpcMethod>;

  constructor(methods: readonly RpcMethod[], deps: GrpcCallDeps) {
    this.#deps = deps;
    this.#methods = new Map(methods.map((method) => [method.path, method]));
  }

  /** The calls in progress on a connection, in gRPC and in JSON. */
  callsOf(socket: Socket): number {
    return this.#deps.calls.countOf(socket);
  }

  begin(stream: Http2Stream, headers: Http2Headers, socket: Socket): void {
    const call = new GrpcCall(stream, socket, this.#deps);
    const path = headers.get(':path') ?? '';
    const method = this.#methods.get(path);
    const encoding = headers.get('grpc-encoding') ?? 'identity';
    if (encoding !== 'identity') {
      const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding.slice(0, QUOTED_CHARACTERS_MAX)}"`;
      call.end(new EtcdError('UNIMPLEMENTED', text));
    } else if (method === undefined) {
      call.end(
        new EtcdError('UNIMPLEMENTED', `unknown method ${path.slice(0, QUOTED_CHARACTERS_MAX)}`),
      );
    } else {
      // The call does not get all headers, because it would keep them in memory while it lasts.
      void call.run(method, headers.get('grpc-timeout'), headers.get('hasleader') === 'true');
    }
  }

  refuse(stream: Http2Stream, socket: Socket): void {
    const text = `grpc: received metadata larger than max (${limits.http2HeadersBytesMax})`;
    new GrpcCall(stream, socket, this.#deps).end(new EtcdError('RESOURCE_EXHAUSTED', text));
  }
}
