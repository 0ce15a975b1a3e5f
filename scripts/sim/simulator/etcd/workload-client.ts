/** An etcd client that makes random calls, one after another, at random servers. */
import { utf8 } from '../../../../src/base/bytes.ts';
import type { EtcdCompare, PutOperation } from '../../../../src/etcd/machine/transaction-layout.ts';
import { NO_LEASE, type KeySelector } from '../../../../src/etcd/machine/write.ts';
import type {
  EtcdModelTxn,
  EtcdModelRange,
  EtcdModelResponse,
  EtcdModelOperation,
} from '../checkers/etcd-model.ts';
import { callEtcdAndCheck, tryEtcdCall, type SimEtcdClientDeps } from './checked-call.ts';
import type { SimEtcdServer } from './server.ts';
import { singleEtcdKey, keysWithPrefix } from './messages.ts';

const KEYS = 6;
export const WORKLOAD_KEY_PREFIX = 'k';
export const ALL_WORKLOAD_KEYS: KeySelector = keysWithPrefix(WORKLOAD_KEY_PREFIX);
/** The size of a large value. Three such values do not fit into one page of a response. */
const LARGE_BYTES = 400_000;
const LARGE_KEYS = 3;
const EARLY_CANCEL_MS_MAX = 100;
/** The pause before a retry, as in real client libraries. */
export const ETCD_RETRY_MS = 200;

export interface EtcdWorkloadProfile {
  readonly thinkMsMax: number;
  readonly hasLargeValues: boolean;
  /**
   * Whether every server must answer a call at the end of the run. False if the network stays slow, because calls then
   * time out.
   */
  readonly insists: boolean;
}

export class EtcdWorkloadClient {
  readonly name: string;
  readonly #profile: EtcdWorkloadProfile;
  readonly #deps: SimEtcdClientDeps;
  /**
   * The last value that this client saw for each key. Transactions compare against it, so that some comparisons
   * succeed.
   */
  readonly #lastSeen = new Map<string, string>();
  #values = 0;
  #isPaused = false;
  answered = 0;

  constructor(name: string, profile: EtcdWorkloadProfile, deps: SimEtcdClientDeps) {
    this.name = name;
    this.#profile = profile;
    this.#deps = deps;
  }

  pause(): void {
    this.#isPaused = true;
  }

  async run(): Promise<void> {
    const { random, servers, sleep } = this.#deps;
    while (!this.#isPaused) {
      await sleep(random.below(2 * this.#profile.thinkMsMax));
      const all = servers();
      if (all.length > 0 && (await tryEtcdCall(this.#act(random.pick(all))))) this.answered++;
    }
    if (this.#profile.insists)
      for (const { name } of servers()) await this.#retryUntilAnswered(name);
  }

  async #retryUntilAnswered(name: string): Promise<void> {
    for (;;) {
      const server = this.#deps.servers().find((each) => each.name === name);
      const list = { type: 'range', keys: ALL_WORKLOAD_KEYS, limit: 0 } as const;
      // Stop if the server is gone because its node was removed.
      if (server === undefined || (await tryEtcdCall(this.#call(server, list)))) return;
      await this.#deps.sleep(ETCD_RETRY_MS);
    }
  }

  #act(server: SimEtcdServer): Promise<unknown> {
    const { random, answers } = this.#deps;
    const isSerializable = random.chance(1, 3);
    const dice = random.below(41);
    if (dice === 0) return this.#compact(server);
    if (dice < 13) return this.#call(server, this.#put());
    if (dice < 16) return this.#call(server, this.#deletion());
    if (dice < 19) return this.#call(server, this.#range(), { isSerializable });
    // The header must have the newest revision, even when the call reads an older one.
    if (dice < 21) return this.#call(server, this.#range(), { revision: this.#recent() });
    // Ask for the highest revision that any client has seen, which this server may not have reached yet.
    if (dice < 25)
      return this.#call(server, this.#range(), {
        isSerializable: true,
        revision: answers.highestRevision,
      });
    if (dice < 29) return this.#list(server, isSerializable);
    if (dice < 35)
      return this.#call(
        server,
        this.#transaction(() => this.#range()),
        { isSerializable },
      );
    return this.#call(
      server,
      this.#transaction(() => this.#any()),
    );
  }

  async #call(
    at: SimEtcdServer,
    step: EtcdModelOperation,
    options: { readonly isSerializable?: boolean; readonly revision?: number } = {},
  ): Promise<{ readonly header: number; readonly shown: EtcdModelResponse }> {
    const { random, answers, sleep } = this.#deps;
    const timeout = random.chance(1, 20)
      ? { deadline: sleep(random.below(EARLY_CANCEL_MS_MAX)) }
      : {};
    const answer = await callEtcdAndCheck(
      { who: this.name, at, step, ...options, ...timeout },
      answers,
    );
    this.#remember(answer.shown);
    return answer;
  }

  #remember(shown: EtcdModelResponse): void {
    if (shown.type === 'transaction') for (const each of shown.shown) this.#remember(each);
    if (shown.type !== 'range') return;
    for (const { key, value } of shown.items) if (value !== null) this.#lastSeen.set(key, value);
  }

  /** Lists all keys in pages, which are all read at the revision of the first page. */
  async #list(server: SimEtcdServer, isSerializable: boolean): Promise<void> {
    const { random, sleep } = this.#deps;
    let from = WORKLOAD_KEY_PREFIX;
    let named: { readonly revision: number } | Record<string, never> = {};
    for (;;) {
      const range = {
        type: 'range',
        keys: keysWithPrefix(WORKLOAD_KEY_PREFIX, from),
        limit: 2,
      } as const;
      const { header, shown } = await this.#call(server, range, { isSerializable, ...named });
      if (shown.type !== 'range' || shown.count <= shown.items.length) return;
      named = { revision: named.revision ?? header };
      from = `${shown.items.at(-1)?.key}\0`;
      if (random.chance(1, 3)) await sleep(random.below(300));
    }
  }

  /** Compacts up to a recent revision, which other clients may still be reading. */
  async #compact(server: SimEtcdServer): Promise<void> {
    const revision = this.#recent();
    await server.call('KV.compact', { revision, physical: this.#deps.random.chance(1, 2) });
  }

  /** Picks one of the last ten revisions that clients have seen. */
  #recent(): number {
    const { random, answers } = this.#deps;
    return Math.max(1, answers.highestRevision - random.below(10));
  }

  #key(): string {
    return `${WORKLOAD_KEY_PREFIX}${this.#deps.random.below(KEYS)}`;
  }

  /** Picks a single key, or the range from a random key to the last one. */
  #some(): KeySelector {
    return this.#deps.random.chance(2, 3)
      ? singleEtcdKey(this.#key())
      : keysWithPrefix(WORKLOAD_KEY_PREFIX, this.#key());
  }

  #range(): EtcdModelRange {
    return { type: 'range', keys: this.#some(), limit: this.#deps.random.pick([0, 0, 2]) };
  }

  #put(): PutOperation & { readonly isCurious: boolean } {
    const { random } = this.#deps;
    const isLarge = this.#profile.hasLargeValues && random.chance(1, 8);
    const key = isLarge ? `${WORKLOAD_KEY_PREFIX}-large-${random.below(LARGE_KEYS)}` : this.#key();
    const text = `${this.name}-${++this.#values} `;
    const value = utf8(isLarge ? text.padEnd(LARGE_BYTES, '.') : text);
    return { type: 'put', key: utf8(key), value, lease: NO_LEASE, isCurious: random.chance(1, 4) };
  }

  #deletion(): EtcdModelOperation {
    return { type: 'delete', keys: this.#some(), isCurious: this.#deps.random.chance(1, 4) };
  }

  #any(): EtcdModelOperation {
    return this.#deps.random.chance(1, 2) ? this.#put() : this.#range();
  }

  /** Builds a random transaction that compares one key's value. Its branches may contain nested transactions. */
  #transaction(operation: () => EtcdModelOperation): EtcdModelTxn {
    const { random } = this.#deps;
    const key = this.#key();
    const value = utf8(this.#lastSeen.get(key) ?? '');
    const relation = random.pick(['equal', 'not-equal'] as const);
    const compares: readonly EtcdCompare[] = [
      { target: 'value', keys: singleEtcdKey(key), relation, value },
    ];
    const nested = (): EtcdModelOperation =>
      random.chance(1, 4)
        ? { type: 'transaction', compares, then: [operation()], else: [operation()] }
        : operation();
    const branch = (): readonly EtcdModelOperation[] => [operation(), nested()];
    return { type: 'transaction', compares, then: branch(), else: branch() };
  }
}
