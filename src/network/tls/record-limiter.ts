/**
 * L2: bounds the TLS records that some sockets deliver together in one turn of the event loop. TLS decrypts a whole read
 * at once, even on a paused socket, and a read can hold 2,800 records. So beyond the bound, none of these sockets is read
 * before the next turn.
 */
import type { Socket } from 'node:net';
import { limits } from '../../base/limits.ts';
import { setImmediate } from '../../platform/clock.ts';
import { interceptReads, skipReads } from '../../platform/internals.ts';

export class TlsRecordLimiter {
  readonly #sockets = new Set<Socket>();
  #records = 0;

  add(socket: Socket): void {
    this.#sockets.add(socket.once('close', () => this.delete(socket)));
    const push = interceptReads(socket, (chunk): boolean => {
      if (this.#sockets.has(socket)) this.#count();
      return push(chunk);
    });
  }

  delete(socket: Socket): void {
    this.#sockets.delete(socket);
  }

  #count(): void {
    if (this.#records++ === 0) setImmediate(() => (this.#records = 0));
    if (this.#records !== limits.turnRecords) return;
    const restarts = [...this.#sockets].map((socket) => skipReads(socket));
    setImmediate(() => restarts.forEach((restart) => restart()));
  }
}
