/**
 * An etcd client that takes a lock or campaigns, again and again. Like a client library that rotates its endpoints, it
 * retries a failed call at any server, with the same lease. It revokes the lease only where W25 allows a key to stay.
 */
import { assert } from '../../../../src/base/assert.ts';
import { utf8 } from '../../../../src/base/bytes.ts';
import { isEtcdError } from '../../../../src/etcd/api/errors.ts';
import { toProtoInt64 } from '../../../../src/etcd/api/messages/numbers.ts';
import type { EtcdLockChecker } from '../checkers/etcd-locks.ts';
import { toAbbreviatedText } from '../checkers/etcd-model.ts';
import { headerRevision, tryEtcdCall, type SimEtcdClientDeps } from './checked-call.ts';
import type { SimEtcdServer } from './server.ts';
import { ETCD_RETRY_MS } from './workload-client.ts';

const NAME = 'lock';
/** Such a lease outlasts the run, so its expiry cannot hide that a waiter was forgotten. */
export const ENDLESS_TTL_SECONDS = 86_400;
const SHORT_TTL_SECONDS = 2;
const DEADLINES_MS_MAX = [10, 100, 1_000];
const IMPATIENT_CALLS_MAX = 3;
const PAUSES_MS_MAX = [10, 300, 1_000];

interface Acquired {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly release: (at: SimEtcdServer) => Promise<unknown>;
}

/** What a program has done with one lease. */
interface Contention {
  /** The server of each call for the lock. */
  readonly servers: SimEtcdServer[];
  outcome: 'failed' | 'granted' | 'released';
}

export class EtcdLockClient {
  readonly name: string;
  readonly #checker: EtcdLockChecker;
  readonly #deps: SimEtcdClientDeps;
  #lease: bigint;
  #isPaused = false;

  /** Its leases get the ids after `lease`. */
  constructor(name: string, lease: bigint, checker: EtcdLockChecker, deps: SimEtcdClientDeps) {
    this.name = name;
    this.#lease = lease;
    this.#checker = checker;
    this.#deps = deps;
  }

  pause(): void {
    this.#isPaused = true;
  }

  /** Never resolves if a patient call does not get the lock, which fails the run's liveness check. */
  async run(): Promise<void> {
    const { random } = this.#deps;
    while (!this.#isPaused) {
      const ID = toProtoInt64(++this.#lease);
      const TTL = random.chance(1, 4) ? SHORT_TTL_SECONDS : ENDLESS_TTL_SECONDS;
      if (await this.#try((at) => at.call('Lease.leaseGrant', { ID, TTL }))) {
        const contention: Contention = { servers: [], outcome: 'failed' };
        await this.#contend(contention);
        await this.#leave(this.#lease, contention);
      }
      await this.#sleepUpTo(PAUSES_MS_MAX);
    }
  }

  async #leave(lease: bigint, { servers, outcome }: Contention): Promise<void> {
    const hasFailedOnce = outcome === 'failed' && servers.length === 1;
    if (outcome !== 'released' && !hasFailedOnce) return this.#revoke(lease);
    const how = hasFailedOnce ? 'has failed in its only call' : 'has released it';
    this.#checker.expectNoKey(lease, `${this.name} ${how}`);
    // A server that crashes removes no key.
    void Promise.race(servers.map(({ closed }) => closed)).then(() => this.#revoke(lease));
  }

  #revoke(lease: bigint): Promise<void> {
    this.#deps.answers.history.revokes(lease);
    return this.#retry((at) => at.call('Lease.leaseRevoke', { ID: toProtoInt64(lease) }));
  }

  /** Makes a few calls with deadlines. Then it gives up, or waits for as long as its lease lives. */
  async #contend(contention: Contention): Promise<void> {
    const { random } = this.#deps;
    const acquire = random.pick([lock, campaign]);
    const take = async (at: SimEtcdServer, deadline?: Promise<void>): Promise<void> => {
      contention.servers.push(at);
      const isReleased = await this.#hold(at, await acquire(at, this.#lease, deadline));
      contention.outcome = isReleased ? 'released' : 'granted';
    };
    for (let calls = random.between(0, IMPATIENT_CALLS_MAX); calls > 0; calls--)
      if (await this.#try((at) => take(at, this.#sleepUpTo(DEADLINES_MS_MAX)))) return;
    if (random.chance(1, 5)) return this.#sleepUpTo(PAUSES_MS_MAX);
    return this.#retry(take);
  }

  async #hold(at: SimEtcdServer, { key, revision, release }: Acquired): Promise<boolean> {
    const who = `${this.name} at ${at.name}`;
    const grant = { who, name: NAME, key: toAbbreviatedText(key), lease: this.#lease, revision };
    const onRelease = this.#checker.granted(grant);
    await this.#sleepUpTo(PAUSES_MS_MAX);
    onRelease();
    return this.#try(release);
  }

  /** Repeats a call until it succeeds, or the lease has ended. */
  async #retry(call: (at: SimEtcdServer) => Promise<unknown>): Promise<void> {
    const unlessEnded = (error: unknown): void => {
      if (!isEtcdError(error, 'lease-not-found')) throw error;
    };
    while (!(await this.#try((at) => call(at).catch(unlessEnded))))
      await this.#deps.sleep(ETCD_RETRY_MS);
  }

  #try(call: (at: SimEtcdServer) => Promise<unknown>): Promise<boolean> {
    return tryEtcdCall(call(this.#deps.random.pick(this.#deps.servers())));
  }

  #sleepUpTo(boundsMs: readonly number[]): Promise<void> {
    const { random, sleep } = this.#deps;
    return sleep(random.below(random.pick(boundsMs)));
  }
}

async function lock(at: SimEtcdServer, lease: bigint, deadline?: Promise<void>): Promise<Acquired> {
  const request = { name: utf8(NAME), lease: toProtoInt64(lease) };
  const response = await at.call('Lock.lock', request, deadline);
  const { key } = response;
  return {
    key,
    revision: headerRevision(response),
    release: (other) => other.call('Lock.unlock', { key }),
  };
}

async function campaign(
  at: SimEtcdServer,
  lease: bigint,
  deadline?: Promise<void>,
): Promise<Acquired> {
  const request = { name: utf8(NAME), lease: toProtoInt64(lease) };
  const response = await at.call('Election.campaign', request, deadline);
  const { leader } = response;
  assert(leader !== null, 'a campaign returns its key');
  return {
    key: leader.key,
    revision: headerRevision(response),
    release: (other) => other.call('Election.resign', { leader }),
  };
}
