/**
 * L2: the frames that wait for a client's socket. The socket gets one fragment at a time, because TLS would keep two
 * further copies of everything that it is given, and would keep buffers of that size afterwards.
 */
import { limits } from '../base/limits.ts';

/** The largest frame then has as many fragments as clients of all releases accept. */
export const FRAGMENT_BYTES: number = limits.frameBytesMax / limits.fragmentsMax;
/** The memory that a waiting frame takes besides its bytes. */
const FRAME_OVERHEAD_BYTES = 256;
/** Nodes tell the kinds of pongs apart by their length, and no other kind has this one. */
const RECEIPT_BYTES = 4;

export interface FragmentSocket {
  /** While this is true, the queue writes nothing. The socket's owner calls `flush` when it becomes false. */
  readonly isFull: () => boolean;
  readonly write: (fragment: Uint8Array, isLast: boolean) => void;
  readonly ping: (payload: Uint8Array) => void;
}

interface WaitingFrame {
  readonly bytes: Uint8Array;
  readonly answerId: string | undefined;
  readonly queuedMs: number;
  next: WaitingFrame | null;
}

export class SendQueue {
  readonly #socket: FragmentSocket;
  readonly #nowMs: () => number;
  #first: WaitingFrame | null = null;
  #last: WaitingFrame | null = null;
  /** How many bytes of the first frame the socket has taken. */
  #offset = 0;
  #bytes = 0;
  #onEmpty: (() => void)[] = [];
  /**
   * C4: the large answers that the client may not have yet, oldest first. Each has the number of the ping that follows
   * it, or Infinity while it is queued. The pong shows that the answer has passed all buffers on its way.
   */
  readonly #inTransit = new Map<string, number>();
  #pings = 0;

  constructor(socket: FragmentSocket, nowMs: () => number) {
    this.#socket = socket;
    this.#nowMs = nowMs;
  }

  /** The memory that the frames take. A frame stays whole until its last fragment is written. */
  get bytes(): number {
    return this.#bytes;
  }

  get unsentBytes(): number {
    return this.#bytes - this.#offset;
  }

  /** How long the first frame has waited; 0 if there is none. */
  get delayMs(): number {
    return this.#first === null ? 0 : this.#nowMs() - this.#first.queuedMs;
  }

  /** `answerId` is the same for all answers to the copies of one query or request. */
  push(bytes: Uint8Array, answerId?: string): void {
    const frame = {
      bytes,
      answerId: bytes.length > FRAGMENT_BYTES ? answerId : undefined,
      queuedMs: this.#nowMs(),
      next: null,
    };
    if (frame.answerId !== undefined) this.#track(frame.answerId);
    if (this.#last === null) this.#first = frame;
    else this.#last.next = frame;
    this.#last = frame;
    this.#bytes += costOf(frame);
    this.flush();
  }

  #track(answerId: string): void {
    this.#inTransit.set(answerId, Infinity);
    const [oldest = ''] = this.#inTransit.keys();
    if (this.#inTransit.size > limits.readsPerClientMax) this.#inTransit.delete(oldest);
  }

  /** Writes fragments until the socket is full. */
  flush(): void {
    for (let frame = this.#first; frame !== null; frame = this.#first) {
      if (this.#socket.isFull()) return;
      const start = this.#offset;
      this.#offset += FRAGMENT_BYTES;
      const isLast = this.#offset >= frame.bytes.length;
      const isWhole = isLast && start === 0;
      this.#socket.write(isWhole ? frame.bytes : frame.bytes.subarray(start, this.#offset), isLast);
      if (isLast) this.#finish(frame);
    }
    if (this.#onEmpty.length > 0) for (const callback of this.#onEmpty.splice(0)) callback();
  }

  #finish(frame: WaitingFrame): void {
    this.#offset = 0;
    this.#bytes -= costOf(frame);
    this.#first = frame.next;
    if (this.#first === null) this.#last = null;
    if (frame.answerId === undefined || !this.#inTransit.has(frame.answerId)) return;
    this.#inTransit.set(frame.answerId, ++this.#pings);
    this.#ping();
  }

  /** Calls `callback` once, when the socket has taken all frames. The queue must not be empty. */
  whenEmpty(callback: () => void): void {
    this.#onEmpty.push(callback);
  }

  /** Drops all frames but the first, which may have begun. */
  dropWaiting(): void {
    if (this.#first === null) return;
    for (let frame = this.#first.next; frame !== null; frame = frame.next)
      if (frame.answerId !== undefined) this.#inTransit.delete(frame.answerId);
    this.#first.next = null;
    this.#last = this.#first;
    this.#bytes = costOf(this.#first);
  }

  /** Frees all frames, after the connection has ended. */
  clear(): void {
    this.#first = this.#last = null;
    this.#bytes = this.#offset = 0;
    this.#onEmpty = [];
    this.#inTransit.clear();
  }

  /** Whether a large answer is still on its way. If it has left, this pings again, because a pong may have been lost. */
  isInTransit(answerId: string): boolean {
    if (!this.#inTransit.has(answerId)) return false;
    if (this.#first === null && !this.#socket.isFull()) this.#ping();
    return true;
  }

  #ping(): void {
    const payload = new Uint8Array(RECEIPT_BYTES);
    new DataView(payload.buffer).setUint32(0, this.#pings);
    this.#socket.ping(payload);
  }

  onPong(payload: Uint8Array): void {
    if (payload.length !== RECEIPT_BYTES) return;
    const received = new DataView(payload.buffer, payload.byteOffset).getUint32(0);
    for (const [answerId, ping] of this.#inTransit)
      if (ping <= received) this.#inTransit.delete(answerId);
  }
}

function costOf({ bytes }: WaitingFrame): number {
  return bytes.length + FRAME_OVERHEAD_BYTES;
}
