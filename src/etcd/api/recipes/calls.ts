/** etcd's Lock and Election services. One class implements both, because their method names do not overlap. */
import type { KeyWrite } from '../../machine/write.ts';
import { throwIfServerEndedStream, type EtcdCaller, type CallStream } from '../calls.ts';
import { EtcdError } from '../errors.ts';
import type { ResponseHeaderBuilder } from '../headers.ts';
import { checkEtcdKey, checkValueSize } from '../kv/check.ts';
import { toKeyValue } from '../kv/key-value.ts';
import { toProtoInt64 } from '../messages/numbers.ts';
import type { InboundProto, OutboundProto } from '../messages/types.ts';
import { singleValueErrorOf } from '../state/sealing.ts';
import { LockQueues, type LockQueueEntry, type LockQueueDeps } from './queue.ts';

const NO_VALUE = new Uint8Array();

export interface LockElectionDeps extends LockQueueDeps {
  readonly headers: ResponseHeaderBuilder;
}

export class LockElectionService {
  readonly #deps: LockElectionDeps;
  readonly #queues: LockQueues;

  constructor(deps: LockElectionDeps) {
    this.#deps = deps;
    this.#queues = new LockQueues(deps);
  }

  async lock(
    request: InboundProto<'LockRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'LockResponse'>> {
    const { entry, revision } = await this.#queues.acquire(request, NO_VALUE, caller);
    return { header: this.#deps.headers.of(revision), key: entry.key };
  }

  async unlock(
    { key }: InboundProto<'UnlockRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'UnlockResponse'>> {
    checkEtcdKey(key);
    const keys = { isRange: false, key } as const;
    const command = { type: 'delete-some', keys } as const;
    const { revision } = await this.#deps.cluster.execute(command, caller);
    return { header: this.#deps.headers.of(revision) };
  }

  async campaign(
    request: InboundProto<'CampaignRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'CampaignResponse'>> {
    const { name, value } = request;
    const { entry } = await this.#queues.acquire(request, value, caller);
    const { key, created, lease } = entry;
    const leader = { name, key, rev: created, lease: toProtoInt64(lease) };
    return { header: this.#deps.headers.of(created), leader };
  }

  async proclaim(
    { leader, value }: InboundProto<'ProclaimRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'ProclaimResponse'>> {
    const entry = toQueueEntry(leader);
    checkValueSize(value);
    const { key, lease } = entry;
    const put = { type: 'put', key, value, lease } as const;
    const { hasChanged, revision } = await this.#queues.write(entry, put, caller);
    if (!hasChanged) throw new EtcdError('UNKNOWN', 'election: not leader');
    return { header: this.#deps.headers.of(revision) };
  }

  async resign(
    { leader }: InboundProto<'ResignRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'ResignResponse'>> {
    const { revision } = await this.#queues.leave(toQueueEntry(leader), caller);
    return { header: this.#deps.headers.of(revision) };
  }

  async leader(
    { name }: InboundProto<'LeaderRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'LeaderResponse'>> {
    const { revision, first } = await this.#queues.first(name, caller);
    if (first === null) throw new EtcdError('UNKNOWN', 'election: no leader');
    return { header: this.#deps.headers.of(revision), kv: leaderIn(first) };
  }

  /** Streams the current leader and its value whenever either changes. A slow client may miss some changes. */
  async observe(
    exchange: CallStream<InboundProto<'LeaderRequest'>, OutboundProto<'LeaderResponse'>>,
    caller: EtcdCaller,
  ): Promise<void> {
    const { requests, send, signal } = exchange;
    for await (const { name } of requests)
      await this.#queues.observe(name, caller, signal, (first, revision) =>
        send({ header: this.#deps.headers.of(revision), kv: leaderIn(first) }),
      );
    throwIfServerEndedStream(exchange);
  }
}

/** @throws EtcdError if the value is sealed, and cannot be opened here (W21) */
function leaderIn(first: KeyWrite): OutboundProto<'KeyValue'> {
  const unopened = singleValueErrorOf(first);
  if (unopened !== null) throw unopened;
  return toKeyValue(first);
}

function toQueueEntry(leader: InboundProto<'LeaderKey'> | null): LockQueueEntry {
  if (leader === null) throw new EtcdError('UNKNOWN', '"leader" field must be provided');
  const { key, rev, lease } = leader;
  checkEtcdKey(key);
  // Rounding could take the revision beyond 64 bits. No key has such a revision, nor the one that replaces it.
  const created = Math.min(rev.toNumber(), Number.MAX_SAFE_INTEGER);
  return { key, created, lease: lease.toBigInt() };
}
