/** Sums the recent charges for execution (L2) by client, so that `tangaroa why` can name the cause of a backlog. */
import type { ClientId } from '../../consensus/model/ids.ts';
import type { ExecutionReport } from '../../wire/report.ts';

const HALF_LIFE_MS = 2_000;
/** Readers of a report ignore further clients. */
const CLIENTS_MAX = 8;

export class ExecutionShares {
  /** Microseconds. The key null stands for repeated and void requests, which no client is charged for. */
  readonly #charges = new Map<ClientId | null, number>();
  #decayedMs = 0;

  add(client: ClientId | null, us: number, nowMs: number): void {
    const halfLives = (nowMs - this.#decayedMs) / HALF_LIFE_MS;
    if (halfLives >= 1) {
      for (const [key, sum] of this.#charges) this.#charges.set(key, sum / 2 ** halfLives);
      this.#decayedMs = nowMs;
    }
    this.#charges.set(client, (this.#charges.get(client) ?? 0) + us);
  }

  report(): ExecutionReport {
    const charges = [...this.#charges].sort(([, a], [, b]) => b - a);
    const totalUs = charges.reduce((sum, [, us]) => sum + us, 0);
    const percentOf = (us: number): number => Math.round((100 * us) / Math.max(1, totalUs));
    const clients = charges.flatMap(([client, us]) =>
      client === null ? [] : [{ client, percent: percentOf(us) }],
    );
    return {
      clients: clients.slice(0, CLIENTS_MAX),
      skippedPercent: percentOf(this.#charges.get(null) ?? 0),
    };
  }
}
