/**
 * Tracks the unsent responses of a watch stream. If the caller reads nothing, the memory pool (`pool.ts`) may end the
 * call.
 */
import type { CallStream } from '../calls.ts';
import { EtcdError, etcdErrorMessage } from '../errors.ts';
import type { InboundProto, OutboundProto } from '../messages/types.ts';
import type { MemoryPool } from '../pool.ts';
import { ETCD_SERVER_SIZES } from '../sizes.ts';

/** The memory of a reply that waits to be sent. Nearly all of it is promises and callbacks. */
const REPLY_BYTES = 1_024;

export type WatchCallStream = CallStream<
  InboundProto<'WatchRequest'>,
  OutboundProto<'WatchResponse'>
>;

export type WatchMessage = Parameters<WatchCallStream['send']>[0];

export class WatchOutbox {
  readonly #send: WatchCallStream['send'];
  readonly #bytesMax: number;
  #bytes = 0;
  #replyBytes = 0;
  #lastReply: Promise<void> = Promise.resolve();
  /** While a long response is being sent: resolves when all responses up to now have been passed on. Otherwise null. */
  #queue: Promise<unknown> | null = null;
  /** Once the stream has ended or failed, nothing more is sent. */
  isClosed = false;
  /** Called if a long response cannot be completed. The stream must end, because its watch has missed events. */
  onFailure: (error: unknown) => void = () => undefined;
  /** Called when the outbox is no longer full. */
  onDrain: () => void = () => undefined;

  constructor(send: WatchCallStream['send'], bytesMax: number = ETCD_SERVER_SIZES.outboxBytesMax) {
    this.#send = send;
    this.#bytesMax = bytesMax;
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
    this.#lastReply = this.#sendInOrder(response).finally(() => charge(-REPLY_BYTES));
  }

  /** W17: resolves when the stream may read its next request. A caller that takes no replies gets no further ones. */
  async whenReady(pool: MemoryPool): Promise<void> {
    if (this.#replyBytes >= this.#bytesMax || !pool.hasCapacity) await this.#lastReply;
  }

  /** Sends a response after all earlier ones, and resolves when it is sent. `bytes` is its approximate size. */
  async send(response: WatchMessage, bytes = 0): Promise<void> {
    this.#bytes += bytes;
    await this.#sendInOrder(response);
    this.#release(bytes);
  }

  /** W17: reserves memory, and then reads and sends the responses one by one. The outbox is full meanwhile. */
  sendLong(responses: AsyncIterable<WatchMessage>, pool: MemoryPool): void {
    this.#bytes += this.#bytesMax;
    void this.#enqueue(() => this.#sendAll(responses, pool).catch(this.onFailure)).then(() =>
      this.#release(this.#bytesMax),
    );
  }

  /** Resolves once the transport has got all responses. */
  async whenPassedOn(): Promise<void> {
    while (this.#queue !== null) await this.#queue;
  }

  async #sendAll(responses: AsyncIterable<WatchMessage>, pool: MemoryPool): Promise<void> {
    const memory = pool.open(() => undefined);
    try {
      await memory.takeLong();
      if (this.isClosed) return;
      for await (const response of responses) {
        if (this.isClosed) return;
        await this.#send(response);
      }
    } catch (error) {
      this.isClosed = true;
      // After this status, client libraries resume their watches.
      throw new EtcdError(
        'UNAVAILABLE',
        `etcdserver: cannot read the events of a watch: ${etcdErrorMessage(error)}`,
      );
    } finally {
      memory.close();
    }
  }

  #sendInOrder(response: WatchMessage): Promise<void> {
    const send = (): Promise<void> => (this.isClosed ? Promise.resolve() : this.#send(response));
    if (this.#queue === null) return send();
    return new Promise((resolve) => void this.#enqueue(() => resolve(send())));
  }

  #enqueue(work: () => unknown): Promise<unknown> {
    const done: Promise<unknown> = Promise.resolve(this.#queue)
      .then(work)
      .finally(() => {
        if (this.#queue === done) this.#queue = null;
      });
    this.#queue = done;
    return done;
  }

  #release(bytes: number): void {
    const wasFull = this.isFull;
    this.#bytes -= bytes;
    if (wasFull && !this.isFull) this.onDrain();
  }
}
