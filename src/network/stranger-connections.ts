/**
 * L2: the unauthenticated connections of an HTTP port. When there are too many, the address that has most loses its
 * oldest one. No newcomer is refused, because the callers of these ports do not pace their dials as our clients do.
 */
import type { Socket } from 'node:net';
import { SharedBudget } from '../base/shared-budget.ts';
import { sourceAddressOf } from './address.ts';

export class StrangerConnections {
  readonly #budget: SharedBudget<string, Socket>;

  constructor(connectionsMax: number) {
    this.#budget = new SharedBudget(connectionsMax, (socket) => socket.destroy());
  }

  /** Counts a connection until it closes. Returns a function to call once it has authenticated. */
  admit(socket: Socket): () => void {
    const address = sourceAddressOf(socket.remoteAddress);
    const release = (): void => this.#budget.delete(address, socket);
    socket.once('close', release);
    this.#budget.charge(address, socket, 1);
    return release;
  }
}
