/**
 * An etcd client that lists keys, and then watches them from that revision. When its stream ends, it resumes at any
 * server.
 */
import type { OutboundProto } from '../../../../src/etcd/api/messages/types.ts';
import { EtcdWatchChecker } from '../checkers/etcd-watches.ts';
import {
  callEtcdAndCheck,
  headerRevision,
  tryEtcdCall,
  type SimEtcdClientDeps,
} from './checked-call.ts';
import type { SimEtcdServer, EtcdMethodResponse, SimEtcdStream } from './server.ts';
import { toEtcdKeyRange, toEtcdModelEvent } from './messages.ts';
import { ALL_WORKLOAD_KEYS, ETCD_RETRY_MS } from './workload-client.ts';

/** The longest time that the client sometimes takes to consume a response. */
const SLOW_MS = 1_000;
const PROGRESS_INTERVAL_MS_MAX = 1_000;

export class EtcdWatchClient {
  readonly name: string;
  readonly #deps: SimEtcdClientDeps;
  #checker: EtcdWatchChecker | null = null;

  constructor(name: string, deps: SimEtcdClientDeps) {
    this.name = name;
    this.#deps = deps;
  }

  /** The revision up to which the client has received all events. */
  get receivedRevision(): number {
    return (this.#checker?.next ?? 1) - 1;
  }

  async run(): Promise<never> {
    const { servers, sleep, random } = this.#deps;
    for (;;) {
      const all = servers();
      if (all.length > 0) await tryEtcdCall(this.#watch(random.pick(all)));
      await sleep(ETCD_RETRY_MS);
    }
  }

  async #watch(at: SimEtcdServer): Promise<void> {
    const { answers, random, sleep } = this.#deps;
    const list = {
      who: this.name,
      at,
      step: { type: 'range', keys: ALL_WORKLOAD_KEYS, limit: 0 },
    } as const;
    const from = this.#checker?.next ?? (await callEtcdAndCheck(list, answers)).header + 1;
    const checker = new EtcdWatchChecker(
      { who: this.name, at, keys: ALL_WORKLOAD_KEYS, from },
      answers,
    );
    this.#checker = checker;
    const create_request = {
      ...toEtcdKeyRange(ALL_WORKLOAD_KEYS),
      start_revision: from,
      progress_notify: true,
    };
    const onResponse = async (response: EtcdMethodResponse<'Watch.watch'>): Promise<void> => {
      if (response.canceled) {
        // The server cancelled the watch, so the client may have missed changes and must list the keys again.
        checker.ends(response.compact_revision.toNumber());
        this.#checker = null;
        stream.end();
      } else if (!response.created)
        checker.received(response.events.map(toEtcdModelEvent), headerRevision(response));
      if (random.chance(1, 10)) await sleep(random.below(SLOW_MS));
    };
    const stream: SimEtcdStream = at.stream(
      'Watch.watch',
      { create_request },
      onResponse,
      this.#progressRequests(),
    );
    await stream.ended;
  }

  async *#progressRequests(): AsyncGenerator<OutboundProto<'WatchRequest'>, never> {
    const { random, sleep } = this.#deps;
    for (;;) {
      await sleep(random.below(PROGRESS_INTERVAL_MS_MAX));
      yield { progress_request: {} };
    }
  }
}
