/**
 * Tracks the unsent responses of a watch stream. If the caller reads nothing, the memory pool (`pool.ts`) may end the
 * call.
 */
import type { CallStream } from '../calls.ts';
import type { InboundProto, OutboundProto } from '../messages/types.ts';
import type { MemoryPool } from '../pool.ts';
import { ETCD_SERVER_SIZES } from '../sizes.ts';

/** The memory of a reply that waits to be sent. Nearly all of it is promises and callbacks. */
const REPLY_BYTES = 1_024;

export type WatchCallStream = CallStream<
  InboundProto<'WatchRequest'>,
  OutboundProto<'WatchResponse'>
>;

export class WatchOutbox {
  readonly #send: WatchCallStream['send'];
  readonly #bytesMax: number;
  #bytes = 0;
  #replyBytes = 0;
  #lastReply: Promise<void> = Promise.resolve();
  /** Called when the outbox is no longer full. */
  onDrain: () => void = () => undefined;

  constructor(send: WatchCallStream['send'], bytesMax: number = ETCD_SERVER_SIZES.outboxBytesMax) {
    this.#send = send;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  /** Sends the reply to a request of the stream, and charges `pool` until it is sent. */
  reply(response: OutboundProto<'WatchResponse'>, pool: MemoryPool): void {
    const charge = (bytes: number): void => {
      this.#replyBytes += bytes;
      pool.add(bytes);
    };
    charge(REPLY_BYTES);
    this.#lastReply = this.#send(response).finally(() => charge(-REPLY_BYTES));
  }

  /** W17: resolves when the stream may read its next request. A caller that takes no replies gets no further ones. */
  async whenReady(pool: MemoryPool): Promise<void> {
    if (this.#replyBytes >= this.#bytesMax || !pool.hasCapacity) await this.#lastReply;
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
