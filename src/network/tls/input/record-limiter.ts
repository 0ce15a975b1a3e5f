/**
 * L2: bounds the TLS records that some sockets deliver together in one turn of the event loop. TLS decrypts a whole read
 * at once, even on a paused or destroyed socket, and a read can hold 2,800 records. So beyond the bound, none of these
 * sockets is read before the next turn.
 */
import type { Socket } from 'node:net';
import { limits } from '../../../base/limits.ts';
import { setImmediate } from '../../../platform/clock.ts';
import { interceptReads, onTlsMessage, skipReads } from '../../../platform/internals.ts';

/** A key update or a session ticket costs about as much as this many short records. */
export const RECORDS_PER_MESSAGE = 8;

/** The count restarts only once it has reached this, so that quiet links need no callback for each turn. */
const QUIET_RECORDS = 256;

export class TlsRecordLimiter {
  readonly #sockets = new Set<Socket>();
  #records = 0;

  add(socket: Socket): void {
    this.#sockets.add(socket.once('close', () => this.delete(socket)));
    const push = interceptReads(socket, (chunk): boolean => {
      this.#count(socket, 1);
      return push(chunk);
    });
    onTlsMessage(socket, () => this.#count(socket, RECORDS_PER_MESSAGE));
  }

  delete(socket: Socket): void {
    this.#sockets.delete(socket);
  }

  #count(source: Socket, records: number): void {
    if (!this.#sockets.has(source) || this.#records >= limits.turnRecords) return;
    const wasQuiet = this.#records < QUIET_RECORDS;
    this.#records += records;
    if (wasQuiet && this.#records >= QUIET_RECORDS) setImmediate(() => (this.#records = 0));
    if (this.#records < limits.turnRecords) return;
    const restarts = [...this.#sockets].map((socket) => skipReads(socket));
    setImmediate(() => restarts.forEach((restart) => restart()));
  }
}
