/** Connects the simulator's etcd clients to a real etcd API server, over gRPC and JSON. */
import type { Message, Method } from '../../src/etcd/api/messages/schema.ts';
import { loadMethods } from '../../src/etcd/api/messages/schema.ts';
import { EtcdError } from '../../src/etcd/api/errors.ts';
import { fromJson } from '../../src/etcd/api/messages/from-json.ts';
import { toJson } from '../../src/etcd/api/messages/json.ts';
import { STATUS } from '../../src/etcd/api/status.ts';
import type { EtcdHistory } from '../../src/tools/simulator/checkers/etcd-history.ts';
import type { Item } from '../../src/tools/simulator/checkers/etcd-model.ts';
import type { Endpoint, Stream } from '../../src/tools/simulator/etcd/endpoint.ts';
import { frame, GrpcClient, type Status } from '../etcd/api/grpc-client.ts';

type Served = Pick<Endpoint, 'name' | 'told' | 'mayReplaceState' | 'call' | 'stream'>;

const METHODS: ReadonlyMap<string, Method> = new Map(
  loadMethods().map((method) => [`${method.service}.${method.call}`, method]),
);

/** Errors after which a client knows that nothing was executed. */
const SURE: readonly number[] = [STATUS.INVALID_ARGUMENT, STATUS.OUT_OF_RANGE, STATUS.NOT_FOUND];

function errorOf({ code, details }: Status): EtcdError {
  const names = Object.entries(STATUS) as [keyof typeof STATUS, number][];
  const [status] = names.find(([, each]) => each === code) ?? ['UNKNOWN'];
  return new EtcdError(status, details, !SURE.includes(code));
}

export class RealEndpoint implements Served {
  readonly name: string;
  readonly mayReplaceState = false;
  told = 1;
  readonly #address: string;
  readonly #grpc: GrpcClient;
  readonly #history: EtcdHistory;
  #calls = 0;

  constructor(name: string, address: string, history: EtcdHistory) {
    this.name = name;
    this.#address = address;
    this.#grpc = new GrpcClient(`http://${address}`);
    this.#history = history;
  }

  readonly call = (async (name: string, request: Message, patience?: Promise<void>) => {
    const { model } = this.#history;
    // From now on, the server may refuse these revisions.
    if (name === 'KV.compact')
      model.compacted = Math.max(model.compacted, Number(request['revision']));
    const method = METHODS.get(name) as Method;
    const left = patience?.then(() => ({ code: STATUS.CANCELLED, details: 'the program left' }));
    const answer =
      this.#calls++ % 3 === 0 ? this.#post(method, request) : this.#send(method, request);
    const found = await (left === undefined ? answer : Promise.race([answer, left]));
    if ('code' in found && 'details' in found) throw errorOf(found as Status);
    return found;
  }) as unknown as Endpoint['call'];

  async #send({ path, request, response }: Method, message: Message): Promise<Message | Status> {
    const answer = await this.#grpc.call(path, request.encode(message).finish());
    return Buffer.isBuffer(answer) ? response.decode(answer) : answer;
  }

  async #post({ http, request, response }: Method, message: Message): Promise<Message | Status> {
    const body = JSON.stringify(toJson(request, message));
    const url = `http://${this.#address}/v3${http[0]}`;
    const answer = await fetch(url, { method: 'POST', body });
    const text = await answer.text();
    if (answer.ok) return fromJson(response, text);
    const { code, message: details } = JSON.parse(text) as { code: number; message: string };
    return { code, details };
  }

  readonly stream = ((
    name: string,
    request: Message,
    hear: (message: unknown) => Promise<void>,
  ) => {
    const { path, request: asked, response } = METHODS.get(name) as Method;
    const stream = this.#grpc.open(path);
    stream.http.write(frame(asked.encode(request).finish()));
    const run = async (): Promise<void> => {
      for (;;) {
        const heard = await stream.next();
        if (!Buffer.isBuffer(heard)) throw errorOf(heard);
        await hear(response.decode(heard));
      }
    };
    return { ended: run(), end: () => stream.http.close() } satisfies Stream;
  }) as unknown as Endpoint['stream'];

  close(): void {
    this.#grpc.close();
  }
}

/** Records the order of all writes, from the complete revisions that a trusted watch has received. */
export function learn(history: EtcdHistory, items: readonly Item[]): void {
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
    history.reached(model.revision);
  }
}
