/**
 * Tracks the unsent responses of a watch stream. If the caller reads nothing, the memory pool (`pool.ts`) may end the
 * call.
 */
import type { CallStream } from '../calls.ts';
import type { InboundProto, OutboundProto } from '../messages/types.ts';

/** A stream with this many queued bytes gets no more events. */
const WAITING_BYTES_MAX = 1_048_576;

export type WatchCallStream = CallStream<
  InboundProto<'WatchRequest'>,
  OutboundProto<'WatchResponse'>
>;

export class WatchOutbox {
  readonly #send: WatchCallStream['send'];
  #bytes = 0;
  /** Called when the outbox is no longer full. */
  onDrain: () => void = () => undefined;

  constructor(send: WatchCallStream['send']) {
    this.#send = send;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isFull(): boolean {
    return this.#bytes >= WAITING_BYTES_MAX;
  }

  /** Sends a response after all earlier ones, and resolves when it is sent. `bytes` is its approximate size. */
  async send(response: Parameters<WatchCallStream['send']>[0], bytes = 0): Promise<void> {
    this.#bytes += bytes;
    await this.#send(response);
    const wasFull = this.isFull;
    this.#bytes -= bytes;
    if (wasFull && !this.isFull) this.onDrain();
  }
}
