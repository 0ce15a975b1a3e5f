/**
 * An etcd client that holds one lease after another, each with a key. It renews each lease for a while, and then
 * revokes it or lets it expire.
 */
import { utf8 } from '../../../../src/base/bytes.ts';
import { toProtoInt64 } from '../../../../src/etcd/api/messages/numbers.ts';
import { tryEtcdCall, type SimEtcdClientDeps } from './checked-call.ts';
import type { SimEtcdServer } from './server.ts';
import { WORKLOAD_KEY_PREFIX, ETCD_RETRY_MS } from './workload-client.ts';

const SECOND_MS = 1_000;
const SECONDS = { min: 2, max: 4 } as const;

export class EtcdLeaseHolder {
  readonly name: string;
  readonly #deps: SimEtcdClientDeps;
  #lease: bigint;
  #isPaused = false;

  /** `lease` is the first lease id. Later leases get the following ids. */
  constructor(name: string, lease: bigint, deps: SimEtcdClientDeps) {
    this.name = name;
    this.#lease = lease;
    this.#deps = deps;
  }

  pause(): void {
    this.#isPaused = true;
  }

  async run(): Promise<void> {
    const { sleep, servers, random } = this.#deps;
    while (!this.#isPaused) {
      await sleep(ETCD_RETRY_MS);
      const all = servers();
      if (all.length > 0) await tryEtcdCall(this.#hold(random.pick(all), this.#lease++));
    }
  }

  async #hold(server: SimEtcdServer, lease: bigint): Promise<void> {
    const { random, sleep, answers } = this.#deps;
    const ID = toProtoInt64(lease);
    const seconds = random.between(SECONDS.min, SECONDS.max);
    await server.call('Lease.leaseGrant', { ID, TTL: seconds });
    const key = utf8(`${WORKLOAD_KEY_PREFIX}-${this.name}`);
    await server.call('KV.put', { key, value: utf8(`${this.name}-${lease}`), lease: ID });
    while (!this.#isPaused) {
      // Sometimes the client renews late, perhaps just as its lease expires.
      const pauseMs = (random.chance(1, 5) ? seconds + random.below(3) : seconds / 2) * SECOND_MS;
      await sleep(pauseMs);
      if (!(await this.#renew(server, ID))) return;
      if (!random.chance(1, 8)) continue;
      answers.history.revokes(lease);
      await server.call('Lease.leaseRevoke', { ID });
      return;
    }
  }

  /** Returns whether the lease still exists. */
  async #renew(server: SimEtcdServer, ID: ReturnType<typeof toProtoInt64>): Promise<boolean> {
    let seconds = 0;
    const stream = server.stream('Lease.leaseKeepAlive', { ID }, ({ TTL }) => {
      seconds = TTL.toNumber();
      return Promise.resolve();
    });
    await stream.ended;
    return seconds > 0;
  }
}
