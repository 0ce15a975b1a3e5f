/**
 * L2: bounds the frames that `ws` parses in one turn of the event loop. It parses a whole read at once, which may be
 * 10,000 empty pings, and every socket is read before a pause applies. So `ws` gets only the first frames of such a read,
 * and the rest waits in its socket.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { limits } from '../base/limits.ts';
import { setImmediate } from '../platform/clock.ts';
import { dropWaitingReads, interceptData, parsesSocketData } from '../platform/internals.ts';

/** The frames that some connections may have together in one turn. */
export class FrameBudget {
  #left: number = limits.turnFrames;

  /** The count restarts only when it reaches its bound, so that quiet links need no callback for each turn. */
  take(): boolean {
    if (this.#left === 0) return false;
    if (--this.#left === 0) setImmediate(() => (this.#left = limits.turnFrames));
    return true;
  }
}

export interface FrameTurnHandlers {
  readonly budget: () => FrameBudget | undefined;
  /** Called when the wait for a turn is over. Reading continues unless the WebSocket is then paused. */
  readonly onTurn?: () => void;
}

/**
 * Must be called before `ws` has read a frame. Each connection gets a few frames beyond its budget, so that no sender can
 * starve another.
 */
export function parseInTurns(
  ws: Pick<WebSocket, 'isPaused' | 'on' | 'terminate'>,
  socket: Socket,
  { budget, onTurn }: FrameTurnHandlers,
): void {
  const frames = new FrameScanner();
  let ownLeft: number = limits.turnFramesPerConnection;
  let isWaiting = false;
  const take = (): boolean => !isWaiting && (budget()?.take() === true || ownLeft-- > 0);
  const beginTurn = (): void => {
    isWaiting = false;
    ownLeft = limits.turnFramesPerConnection;
    onTurn?.();
    if (!ws.isPaused) socket.resume();
  };
  // The scanner fails closed: if `ws` finds a frame that it has missed, the budget no longer holds.
  const onParsed = (): void => {
    if (--frames.unparsed < 0 && parsesSocketData(ws)) ws.terminate();
  };
  for (const event of ['message', 'ping', 'pong']) ws.on(event, onParsed);
  // `ws` would parse all that waits when the socket fails. The protocol repeats what is lost (M3, C4).
  socket.prependListener('close', () => dropWaitingReads(socket));
  interceptData(socket, (chunk) => {
    // A read counts as a frame, because each TLS record of one byte is a read.
    const length = take() ? frames.advance(chunk, take) : 0;
    if (length === chunk.length) return chunk;
    socket.pause().unshift(chunk.subarray(length));
    if (!isWaiting) setImmediate(beginTurn);
    isWaiting = true;
    return length === 0 ? null : chunk.subarray(0, length);
  });
}

/** Finds where frames begin (RFC 6455, 5.2), including control frames and fragments. `ws` validates them. */
class FrameScanner {
  /** The messages and control frames whose last frame has begun, and which `ws` has not yet delivered. */
  unparsed = 0;
  #headerRead = 0;
  #lengthBytes = 0;
  #length = 0;
  #maskBytes = 0;
  /** The bytes of the current frame's mask and payload that are still to come. */
  #restBytes = 0;

  /** Returns how many bytes precede the first frame that `mayBegin` refuses. It is not asked for the first byte. */
  advance(chunk: Uint8Array, mayBegin: () => boolean): number {
    for (let at = 0; ; at++) {
      const skipped = Math.min(this.#restBytes, chunk.length - at);
      this.#restBytes -= skipped;
      at += skipped;
      if (at === chunk.length || (at > 0 && this.#headerRead === 0 && !mayBegin())) return at;
      this.#readHeader(chunk[at] as number);
    }
  }

  #readHeader(byte: number): void {
    const position = this.#headerRead++;
    // The first bit is FIN.
    if (position === 0) return void (this.unparsed += byte >> 7);
    if (position === 1) {
      const length = byte & 0x7f;
      this.#maskBytes = byte > 0x7f ? 4 : 0;
      this.#lengthBytes = length === 127 ? 8 : length === 126 ? 2 : 0;
      this.#length = this.#lengthBytes === 0 ? length : 0;
    } else this.#length = 256 * this.#length + byte;
    if (position <= this.#lengthBytes) return;
    this.#restBytes = this.#maskBytes + this.#length;
    this.#headerRead = 0;
  }
}
