/** etcd's Lease service. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { mayAccess, singleKeyRange } from '../../../base/role.ts';
import { LEASE_TTL_MAX } from '../../machine/command.ts';
import type { EtcdAnswerOfType } from '../../machine/query.ts';
import { NO_LEASE } from '../../machine/write.ts';
import type { EtcdCaller, CallStream } from '../calls.ts';
import { asEtcdError, etcdError } from '../errors.ts';
import type { ResponseHeaderBuilder } from '../headers.ts';
import { GRPC_STATUS } from '../status.ts';
import { toProtoInt64 } from '../messages/numbers.ts';
import type { InboundProto, OutboundProto } from '../messages/types.ts';
import type { CommandProposer } from '../state/proposer.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import type { ServerClock } from '../state/clock.ts';
import type { LeaseExpirer } from './expirer.ts';
import { grantLease } from './permission.ts';

const TTL_SECONDS_MIN = 2;
const CONCURRENT_RENEWALS_MAX = 64;

type KeepAliveRequest = InboundProto<'LeaseKeepAliveRequest'>;
type KeepAliveResponse = OutboundProto<'LeaseKeepAliveResponse'>;

export interface LeaseServiceDeps {
  readonly state: EtcdStateReader;
  readonly cluster: CommandProposer;
  readonly headers: ResponseHeaderBuilder;
  readonly countdown: LeaseExpirer;
  readonly time: ServerClock;
}

export class LeaseService {
  readonly #deps: LeaseServiceDeps;

  constructor(deps: LeaseServiceDeps) {
    this.#deps = deps;
  }

  async leaseGrant(
    request: InboundProto<'LeaseGrantRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'LeaseGrantResponse'>> {
    const requested = request.TTL.toNumber();
    if (requested > LEASE_TTL_MAX) throw etcdError('ttl-too-large');
    const ttl = Math.max(requested, TTL_SECONDS_MIN);
    const lease = request.ID.toBigInt() || randomLeaseId();
    const { revision } = await grantLease({ lease, ttl }, caller, this.#deps.cluster);
    return { header: this.#deps.headers.of(revision), ID: toProtoInt64(lease), TTL: ttl };
  }

  async leaseRevoke(
    { ID }: InboundProto<'LeaseRevokeRequest'>,
    caller: EtcdCaller,
  ): Promise<OutboundProto<'LeaseRevokeResponse'>> {
    const lease = ID.toBigInt();
    if (lease === NO_LEASE) throw etcdError('lease-not-found');
    const revision = await this.#deps.countdown.end(lease, null, caller);
    return { header: this.#deps.headers.of(revision) };
  }

  /** One stream may renew many leases. The renewals run concurrently, and are answered in the order of the requests. */
  async leaseKeepAlive(
    { requests, send }: CallStream<KeepAliveRequest, KeepAliveResponse>,
    caller: EtcdCaller,
  ): Promise<void> {
    const renew = (request: KeepAliveRequest): Promise<KeepAliveResponse> =>
      this.#renew(request, caller);
    const answers = Readable.from(requests).map(renew, { concurrency: CONCURRENT_RENEWALS_MAX });
    for await (const answer of answers as AsyncIterable<KeepAliveResponse>) await send(answer);
  }

  /**
   * Renews a lease through the log. The response gives the TTL minus the whole seconds that the command took (W6), but
   * at least 1. A TTL of 0 would mean that the lease does not exist, and the client would stop renewing it.
   */
  async #renew({ ID }: KeepAliveRequest, caller: EtcdCaller): Promise<KeepAliveResponse> {
    const { state, cluster, headers, time } = this.#deps;
    const lease = ID.toBigInt();
    const beganMs = time.now();
    try {
      if (lease === NO_LEASE) throw etcdError('lease-not-found');
      const { revision, steps } = await cluster.execute({ type: 'renew', lease }, caller);
      const seconds = Math.floor((time.now() - beganMs) / 1_000);
      return { header: headers.of(revision), ID, TTL: Math.max(1, (steps[0] ?? 0) - seconds) };
    } catch (error) {
      if (asEtcdError(error)?.code !== GRPC_STATUS.NOT_FOUND) throw error;
      const { revision } = await state.ask({ type: 'state' }, 'newest');
      return { header: headers.of(revision), ID, TTL: 0 };
    }
  }

  async leaseTimeToLive(
    { ID, keys: withKeys }: InboundProto<'LeaseTimeToLiveRequest'>,
    { role }: Pick<EtcdCaller, 'role'>,
  ): Promise<OutboundProto<'LeaseTimeToLiveResponse'>> {
    const { state, headers, countdown } = this.#deps;
    const view = state.view('newest');
    const query = { type: 'lease', lease: ID.toBigInt() } as const;
    const { found, revision, ...first } = await view.ask({ ...query, from: null });
    const header = headers.of(revision);
    if (found === null || found.hasEnded) return { header, ID, TTL: -1 };
    const left = { header, ID, TTL: countdown.remainingTtl(found), grantedTTL: found.ttl };
    if (!withKeys) return left;
    const keys = [...first.keys];
    for (let from = first.next; from !== null;) {
      const more: EtcdAnswerOfType<'lease'> = await view.ask({ ...query, from });
      for (const key of more.keys) keys.push(key);
      from = more.next;
    }
    // Checks each key, because another client may have attached keys outside the lease's prefix, which the caller may
    // not read.
    if (!keys.every((key) => mayAccess(role, 'read', singleKeyRange(key))))
      throw etcdError('forbidden');
    return { ...left, keys };
  }

  async leaseLeases(): Promise<OutboundProto<'LeaseLeasesResponse'>> {
    const { headers, countdown } = this.#deps;
    const { revision, leases: all } = await countdown.all('newest');
    const leases = all.filter(({ hasEnded }) => !hasEnded);
    return {
      header: headers.of(revision),
      leases: leases.map(({ lease }) => ({ ID: toProtoInt64(lease) })),
    };
  }
}

/** Returns a random id. It is positive, because clients write ids in hexadecimal and compare them with 0. */
export function randomLeaseId(): bigint {
  return randomBytes(8).readBigUInt64BE() >> 1n || 1n;
}
