/**
 * L2: the frames of clients that are not decoded yet. A large request for which the core has no space is _held_ here,
 * and the node stops reading before the queues overflow. A refusal would cost more, because the client would send the
 * request again and again, and the node would hash each copy.
 */
import { FairQueue } from '../../base/fair-queue.ts';
import { limits } from '../../base/limits.ts';
import type { ClientId } from '../../consensus/model/ids.ts';
import { requestBytesOf } from '../../wire/client.ts';
import type { ClientConnection } from '../ports.ts';
import type { ClientFairScheduler } from './client-scheduler.ts';

/** A smaller request is never held, because a refusal and a copy cost little. */
const LARGE_BYTES = 8_192;
/** Hashing this many bytes takes about as long as verifying a frame's signature. */
const SIGNATURE_COST_BYTES = 8_192;
/** Reading stops at this fraction of a bound, which leaves space for the frames that are nearly read. */
const HIGH_WATER = 0.75;
/** A frame up to this size can arrive in two reads of a socket, before the network could hold it back as an upload. */
const UPLOAD_BYTES_MIN = 131_072;
/** Uploads may always queue this much, which is more than three keys can take. */
const UPLOADS_RESERVE_BYTES: number = limits.inboxBytesMax / 2;

export interface ReceivedFrame {
  readonly from: ClientConnection;
  readonly frame: Uint8Array;
}

interface HeldFrame extends ReceivedFrame {
  readonly untilMs: number;
}

export interface ClientInboxDeps {
  readonly scheduler: Pick<ClientFairScheduler, 'isTurnOver'>;
  readonly mayServe: (client: ClientId) => boolean;
  /** S4: whether a request of this size should wait for space in the core. */
  readonly shouldHold: (client: ClientId, bytes: number) => boolean;
  readonly serve: (received: ReceivedFrame) => void;
  /** Called for a frame that found its queue full. Its client will send it again. */
  readonly onDropped: () => void;
  readonly nowMs: () => number;
}

export class ClientInbox {
  readonly #deps: ClientInboxDeps;
  readonly #arrived: FairQueue<ClientId, ReceivedFrame>;
  /** Held requests, and the later frames of their connections, which keep their order (C4). */
  readonly #held: FairQueue<ClientId, HeldFrame>;
  /** The number of held frames, by `connectionKeyOf`. */
  readonly #heldCounts = new Map<string, number>();
  /** The bytes of the uploads in both queues, by client and in total. */
  readonly #uploadBytesOf = new Map<ClientId, number>();
  #uploadBytes = 0;

  constructor(deps: ClientInboxDeps) {
    this.#deps = deps;
    const bounds = { laneBytesMax: limits.clientQueueBytesMax, bytesMax: limits.inboxBytesMax };
    const onDropped = (dropped: ReceivedFrame): void => {
      this.#countUpload(dropped, -1);
      deps.onDropped();
    };
    this.#arrived = new FairQueue(bounds, onDropped);
    this.#held = new FairQueue(bounds, (dropped) => {
      this.#countHeld(dropped.from, -1);
      onDropped(dropped);
    });
  }

  get length(): number {
    return this.#arrived.length + this.#held.length;
  }

  get bytes(): number {
    return this.#arrived.bytes + this.#held.bytes;
  }

  get isReady(): boolean {
    return this.#arrived.hasFor(this.#deps.mayServe) || this.#held.hasFor(this.#mayRelease);
  }

  /** Whether to stop reading from all connections of the client. A client with little queued is always read. */
  isFull(client: ClientId): boolean {
    const bytesMax = this.#isNearlyFull
      ? limits.inboxBytesMax / limits.clientsMax
      : HIGH_WATER * limits.clientQueueBytesMax;
    return this.#bytesOf(client) >= bytesMax;
  }

  /**
   * Whether to read a large frame of the client. Few keys cannot fill the inbox, because each gets space for two.
   * Smaller frames alone stop no upload: they do not wait their turn with the uploads, and so would starve them.
   */
  acceptsUpload(client: ClientId): boolean {
    if ((this.#uploadBytesOf.get(client) ?? 0) >= limits.requestBytesMax) return false;
    return !this.#isNearlyFull || this.#uploadBytes < UPLOADS_RESERVE_BYTES;
  }

  #countUpload({ from: { client }, frame }: ReceivedFrame, sign: 1 | -1): void {
    if (frame.length <= UPLOAD_BYTES_MIN) return;
    this.#uploadBytes += sign * frame.length;
    addTo(this.#uploadBytesOf, client, sign * frame.length);
  }

  get #isNearlyFull(): boolean {
    return this.bytes >= HIGH_WATER * limits.inboxBytesMax;
  }

  #bytesOf(client: ClientId): number {
    return this.#arrived.bytesOf(client) + this.#held.bytesOf(client);
  }

  push(from: ClientConnection, frame: Uint8Array): void {
    const received = { from, frame };
    this.#countUpload(received, 1);
    this.#arrived.push(from.client, received, frame.length);
  }

  /** Does one turn's work. Each queue has its own budget, so that neither starves the other. */
  drain(): void {
    const { scheduler, mayServe, serve } = this.#deps;
    for (let bytes = 0; bytes < limits.turnBytes && !scheduler.isTurnOver;) {
      const next = this.#arrived.take(mayServe);
      if (next === null) break;
      if (this.#holdIfNeeded(next.item)) continue;
      bytes += next.bytes;
      this.#countUpload(next.item, -1);
      serve(next.item);
    }
    for (let bytes = 0; bytes < limits.turnBytes;) {
      const next = this.#held.take(this.#mayRelease);
      if (next === null) break;
      this.#countHeld(next.item.from, -1);
      bytes += next.bytes + SIGNATURE_COST_BYTES;
      this.#countUpload(next.item, -1);
      serve(next.item);
    }
  }

  /** A new large request takes its turn behind those that are held. */
  #holdIfNeeded({ from, frame }: ReceivedFrame): boolean {
    const { shouldHold, nowMs } = this.#deps;
    const isHeld =
      this.#held.length === 0
        ? isLargeRequest(frame) && shouldHold(from.client, requestBytesOf(frame))
        : isLargeRequest(frame) || this.#heldCounts.has(connectionKeyOf(from));
    if (!isHeld) return false;
    this.#countHeld(from, 1);
    const untilMs = nowMs() + limits.heldRequestMs;
    this.#held.push(from.client, { from, frame, untilMs }, frame.length);
    return true;
  }

  readonly #mayRelease = (client: ClientId, { frame, untilMs }: HeldFrame): boolean => {
    const { mayServe, shouldHold, nowMs } = this.#deps;
    if (!mayServe(client)) return false;
    return (
      !isLargeRequest(frame) || !shouldHold(client, requestBytesOf(frame)) || nowMs() >= untilMs
    );
  };

  #countHeld(from: ClientConnection, delta: 1 | -1): void {
    addTo(this.#heldCounts, connectionKeyOf(from), delta);
  }

  drop(ended: ClientConnection): void {
    for (const queue of [this.#arrived, this.#held])
      queue.drop(ended.client, (queued) => {
        const isDropped = queued.from.connection === ended.connection;
        if (isDropped) this.#countUpload(queued, -1);
        return isDropped;
      });
    this.#heldCounts.delete(connectionKeyOf(ended));
  }

  clear(): void {
    this.#arrived.clear();
    this.#held.clear();
    this.#heldCounts.clear();
    this.#uploadBytesOf.clear();
    this.#uploadBytes = 0;
  }
}

export function connectionKeyOf({ client, connection }: ClientConnection): string {
  return `${client} ${connection}`;
}

function addTo<Key>(sums: Map<Key, number>, key: Key, delta: number): void {
  const sum = (sums.get(key) ?? 0) + delta;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}

function isLargeRequest(frame: Uint8Array): boolean {
  return requestBytesOf(frame) > LARGE_BYTES;
}
