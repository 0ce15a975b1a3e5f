/** etcd's Lock and Election services. One class implements both, because their method names do not overlap. */
import type { Write } from '../../machine/write.ts';
import { checkEnd, type Caller, type Exchange } from '../calls.ts';
import { EtcdError } from '../errors.ts';
import type { Headers } from '../headers.ts';
import { checkKey, checkValue } from '../kv/check.ts';
import { keyValue } from '../kv/key-value.ts';
import { int64 } from '../messages/numbers.ts';
import type { Received, Sent } from '../messages/types.ts';
import { unopenedIn } from '../state/sealing.ts';
import { nextWrite } from './next-write.ts';
import { placesIn, Queues, type Place, type QueueDeps } from './queue.ts';

const NO_VALUE = new Uint8Array();

export interface RecipeDeps extends QueueDeps {
  readonly headers: Headers;
}

export class Recipes {
  readonly #deps: RecipeDeps;
  readonly #queues: Queues;

  constructor(deps: RecipeDeps) {
    this.#deps = deps;
    this.#queues = new Queues(deps);
  }

  async lock(request: Received<'LockRequest'>, caller: Caller): Promise<Sent<'LockResponse'>> {
    const place = await this.#queues.join(request, NO_VALUE, caller);
    const revision = await this.#queues.wait(request.name, place, caller);
    return { header: this.#deps.headers.of(revision), key: place.key };
  }

  async unlock(
    { key }: Received<'UnlockRequest'>,
    caller: Caller,
  ): Promise<Sent<'UnlockResponse'>> {
    checkKey(key);
    const keys = { isRange: false, key } as const;
    const command = { type: 'delete-some', keys } as const;
    const { revision } = await this.#deps.cluster.execute(command, caller);
    return { header: this.#deps.headers.of(revision) };
  }

  async campaign(
    request: Received<'CampaignRequest'>,
    caller: Caller,
  ): Promise<Sent<'CampaignResponse'>> {
    const { name, value } = request;
    const place = await this.#queues.join(request, value, caller);
    await this.#queues.wait(name, place, caller);
    const { key, created, lease } = place;
    const leader = { name, key, rev: created, lease: int64(lease) };
    return { header: this.#deps.headers.of(created), leader };
  }

  async proclaim(
    { leader, value }: Received<'ProclaimRequest'>,
    caller: Caller,
  ): Promise<Sent<'ProclaimResponse'>> {
    const place = placeOf(leader);
    checkValue(value);
    const { key, lease } = place;
    const put = { type: 'put', key, value, lease } as const;
    const { hasChanged, revision } = await this.#queues.write(place, put, caller);
    if (!hasChanged) throw new EtcdError('UNKNOWN', 'election: not leader');
    return { header: this.#deps.headers.of(revision) };
  }

  async resign(
    { leader }: Received<'ResignRequest'>,
    caller: Caller,
  ): Promise<Sent<'ResignResponse'>> {
    const { revision } = await this.#queues.leave(placeOf(leader), caller);
    return { header: this.#deps.headers.of(revision) };
  }

  async leader({ name }: Received<'LeaderRequest'>): Promise<Sent<'LeaderResponse'>> {
    const { revision, first } = await this.#queues.first(name);
    if (first === null) throw new EtcdError('UNKNOWN', 'election: no leader');
    return { header: this.#deps.headers.of(revision), kv: leaderIn(first) };
  }

  /** Reports each leader and each of its values. A slow client misses some of them. */
  async observe(
    exchange: Exchange<Received<'LeaderRequest'>, Sent<'LeaderResponse'>>,
  ): Promise<void> {
    const { requests, send, signal } = exchange;
    for await (const { name } of requests) {
      let told = 0;
      while (!signal.aborted) {
        const { revision, first } = await this.#queues.first(name);
        if (first !== null && first.revision !== told) {
          told = first.revision;
          await send({ header: this.#deps.headers.of(revision), kv: leaderIn(first) });
        }
        const wanted = { keys: placesIn(name), skipsPuts: false };
        await nextWrite(this.#deps, wanted, revision + 1, signal);
      }
    }
    checkEnd(exchange);
  }
}

/** @throws EtcdError if the value is sealed, and cannot be opened here (W21) */
function leaderIn(first: Write): Sent<'KeyValue'> {
  const unopened = unopenedIn(first);
  if (unopened !== null) throw unopened;
  return keyValue(first);
}

function placeOf(leader: Received<'LeaderKey'> | null): Place {
  if (leader === null) throw new EtcdError('UNKNOWN', '"leader" field must be provided');
  const { key, rev, lease } = leader;
  checkKey(key);
  return { key, created: rev.toNumber(), lease: lease.toBigInt() };
}
