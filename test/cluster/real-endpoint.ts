/** Connects the simulator's etcd clients to a real etcd API server, over gRPC and JSON. */
import {
  loadRpcMethods,
  type ProtoMessage,
  type RpcMethod,
} from '../../src/etcd/api/messages/schema.ts';
import { EtcdError } from '../../src/etcd/api/errors.ts';
import { messageFromJson } from '../../src/etcd/api/messages/from-json.ts';
import { messageToJson } from '../../src/etcd/api/messages/json.ts';
import { GRPC_STATUS } from '../../src/etcd/api/status.ts';
import type { ObservedEtcdServer } from '../../scripts/sim/simulator/checkers/etcd-answers.ts';
import type { EtcdHistoryChecker } from '../../scripts/sim/simulator/checkers/etcd-history.ts';
import type { EtcdModelItem } from '../../scripts/sim/simulator/checkers/etcd-model.ts';
import type { SimEtcdServer, SimEtcdStream } from '../../scripts/sim/simulator/etcd/server.ts';
import { grpcFrame, GrpcClient, type GrpcStatus } from '../etcd/api/grpc-client.ts';

type Served = ObservedEtcdServer & Pick<SimEtcdServer, 'call' | 'stream'>;

const METHODS: ReadonlyMap<string, RpcMethod> = new Map(
  loadRpcMethods().map((method) => [`${method.service}.${method.call}`, method]),
);

/** Errors after which a client knows that nothing was executed. */
const SURE: readonly number[] = [
  GRPC_STATUS.INVALID_ARGUMENT,
  GRPC_STATUS.OUT_OF_RANGE,
  GRPC_STATUS.NOT_FOUND,
];

function errorOf({ code, details }: GrpcStatus): EtcdError {
  const names = Object.entries(GRPC_STATUS) as [keyof typeof GRPC_STATUS, number][];
  const [status] = names.find(([, each]) => each === code) ?? ['UNKNOWN'];
  return new EtcdError(status, details, !SURE.includes(code));
}

export class RealEtcdEndpoint implements Served {
  readonly name: string;
  readonly mayReplaceState = false;
  highestRevision = 1;
  readonly #address: string;
  readonly #grpc: GrpcClient;
  readonly #history: EtcdHistoryChecker;
  #calls = 0;

  constructor(name: string, address: string, history: EtcdHistoryChecker) {
    this.name = name;
    this.#address = address;
    this.#grpc = new GrpcClient(`http://${address}`);
    this.#history = history;
  }

  readonly call = (async (name: string, request: ProtoMessage, patience?: Promise<void>) => {
    const { model } = this.#history;
    // From now on, the server may refuse these revisions.
    if (name === 'KV.compact')
      model.compacted = Math.max(model.compacted, Number(request['revision']));
    const method = METHODS.get(name) as RpcMethod;
    const left = patience?.then(() => ({
      code: GRPC_STATUS.CANCELLED,
      details: 'the program left',
    }));
    const answer =
      this.#calls++ % 3 === 0 ? this.#post(method, request) : this.#send(method, request);
    const found = await (left === undefined ? answer : Promise.race([answer, left]));
    if ('code' in found && 'details' in found) throw errorOf(found as GrpcStatus);
    return found;
  }) as unknown as SimEtcdServer['call'];

  async #send(
    { path, request, response }: RpcMethod,
    message: ProtoMessage,
  ): Promise<ProtoMessage | GrpcStatus> {
    const answer = await this.#grpc.call(path, request.encode(message).finish());
    return Buffer.isBuffer(answer) ? response.decode(answer) : answer;
  }

  async #post(
    { http, request, response }: RpcMethod,
    message: ProtoMessage,
  ): Promise<ProtoMessage | GrpcStatus> {
    const body = JSON.stringify(messageToJson(request, message));
    const url = `http://${this.#address}/v3${http[0]}`;
    const answer = await fetch(url, { method: 'POST', body });
    const text = await answer.text();
    if (answer.ok) return messageFromJson(response, text);
    const { code, message: details } = JSON.parse(text) as { code: number; message: string };
    return { code, details };
  }

  readonly stream = ((
    name: string,
    request: ProtoMessage,
    hear: (message: unknown) => Promise<void>,
  ) => {
    const { path, request: asked, response } = METHODS.get(name) as RpcMethod;
    const stream = this.#grpc.open(path);
    stream.http.write(grpcFrame(asked.encode(request).finish()));
    const run = async (): Promise<void> => {
      for (;;) {
        const heard = await stream.next();
        if (!Buffer.isBuffer(heard)) throw errorOf(heard);
        await hear(response.decode(heard));
      }
    };
    return { ended: run(), end: () => stream.http.close() } satisfies SimEtcdStream;
  }) as unknown as SimEtcdServer['stream'];

  close(): void {
    this.#grpc.close();
  }
}

/** Records the order of all writes, from the complete revisions that a trusted watch has received. */
export function recordWriteOrder(
  history: EtcdHistoryChecker,
  items: readonly EtcdModelItem[],
): void {
  const { model } = history;
  const last = items.at(-1)?.modified ?? 0;
  while (model.revision < last) {
    const events = items.filter(({ modified }) => modified === model.revision + 1);
    const state = new Map(model.newest);
    for (const item of events)
      if (item.value === null) state.delete(item.key);
      else state.set(item.key, item);
    model.states.push(state);
    model.events.push(events);
    history.onRevision(model.revision);
  }
}
