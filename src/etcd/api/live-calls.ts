/** The calls that a server has accepted: how many there may be (W17), and how they end when it stops (W20). */
import { limits } from '../../base/limits.ts';
import { etcdError, type EtcdError } from './errors.ts';

/** How long a stream that has just begun may still send its first request when the server stops. */
const BEGIN_MS = 100;

export interface LiveCall {
  /** Lets a stream end once it has answered the requests that have arrived. Other calls go on. */
  stop(): void;
  end(error: EtcdError): void;
}

export class LiveCalls {
  readonly #calls = new Set<LiveCall>();
  #isStopping = false;
  #rest: () => void = () => undefined;

  /** Called when a call begins. @throws EtcdError if there are too many */
  enter(call: LiveCall): void {
    if (this.#calls.size >= limits.apiCallsMax) throw etcdError('busy');
    this.#calls.add(call);
    if (this.#isStopping) setTimeout(() => call.stop(), BEGIN_MS);
  }

  /** Called when the program has its answer, or waits no longer, and the work for the call is done. */
  leave(call: LiveCall): void {
    this.#calls.delete(call);
    if (this.#calls.size === 0) this.#rest();
  }

  /** W20: ends the streams, which would last until their callers end them. */
  stop(): void {
    this.#isStopping = true;
    for (const call of this.#calls) setTimeout(() => call.stop(), BEGIN_MS);
  }

  /** Ends all calls that are left. */
  end(): void {
    for (const call of this.#calls) call.end(etcdError('stopped'));
  }

  /** Resolves when no call is left. */
  async idle(): Promise<void> {
    if (this.#calls.size > 0) await new Promise<void>((resolve) => (this.#rest = resolve));
  }
}
