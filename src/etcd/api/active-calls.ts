/** Tracks the calls in progress, to limit their number (W17) and to end them when the server stops (W20). */
import { limits } from '../../base/limits.ts';
import { etcdError, type EtcdError } from './errors.ts';
import type { RpcMethod } from './messages/schema.ts';

/** W23: this many more calls may renew leases when others have reached the limit. */
const RENEWAL_CALLS_RESERVE = 256;
/** When the server stops, a new stream has this long to send its first request. */
const STREAM_GRACE_MS = 100;

export interface ActiveCall {
  readonly connection: object;
  /**
   * If the call is a stream, ends it once it has answered the requests that have arrived. A unary call is not affected.
   */
  stop(): void;
  end(error: EtcdError): void;
}

export class ActiveCalls {
  readonly #calls = new Set<ActiveCall>();
  readonly #countByConnection = new WeakMap<object, number>();
  #isStopping = false;
  #onIdle: () => void = () => undefined;

  countOf(connection: object): number {
    return this.#countByConnection.get(connection) ?? 0;
  }

  /** @throws EtcdError if there are too many calls */
  enter(call: ActiveCall, method: Pick<RpcMethod, 'call'>): void {
    const reserve = method.call === 'leaseKeepAlive' ? RENEWAL_CALLS_RESERVE : 0;
    if (this.#calls.size >= limits.apiCallsMax + reserve) throw etcdError('busy');
    this.#calls.add(call);
    this.#countByConnection.set(call.connection, this.countOf(call.connection) + 1);
    if (this.#isStopping) setTimeout(() => call.stop(), STREAM_GRACE_MS);
  }

  /** Called when the call's work is done, and the caller has received the response or stopped waiting. */
  leave(call: ActiveCall): void {
    this.#calls.delete(call);
    this.#countByConnection.set(call.connection, this.countOf(call.connection) - 1);
    if (this.#calls.size === 0) this.#onIdle();
  }

  /** W20: ends all streaming calls, which would otherwise stay open until their callers close them. */
  stop(): void {
    this.#isStopping = true;
    for (const call of this.#calls) setTimeout(() => call.stop(), STREAM_GRACE_MS);
  }

  end(): void {
    for (const call of this.#calls) call.end(etcdError('stopped'));
  }

  async idle(): Promise<void> {
    if (this.#calls.size > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }
}
