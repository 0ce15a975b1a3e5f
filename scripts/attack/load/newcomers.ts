/**
 * An honest client that opens new connections every second during each attack. A flooded node must not keep new clients
 * out (L2).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { TangaroaClient } from '../../../src/client/client.ts';
import { nodeClientDeps, createNodeTransport } from '../../../src/network/client-transport.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import { HAS_LOOPBACK_NETWORK } from '../../lib/host/loopback.ts';

const EVERY_MS = 1_000;
/** Long enough for a few refused attempts during a flood of unauthenticated connections. */
const TIMEOUT_MS = 10_000;

export class NewClientProbe {
  readonly #genesis: Genesis;
  readonly #secretKey: Uint8Array;
  readonly #over = new AbortController();
  readonly #failures: string[] = [];
  #attempts = 0;

  constructor(genesis: Genesis, secretKey: Uint8Array) {
    this.#genesis = genesis;
    this.#secretKey = secretKey;
  }

  /** Why clients got no answer. */
  get turnedAway(): readonly string[] {
    return this.#failures;
  }

  /** Connects clients until `end` is called. Resolves when the last one has an answer or has timed out. */
  async run(): Promise<void> {
    const { signal } = this.#over;
    while (!signal.aborted) {
      await this.#connect();
      await sleep(EVERY_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  end(): void {
    this.#over.abort();
  }

  /**
   * Each attempt uses a new local address, from which no client has authenticated yet. On Linux, all of 127.0.0.0/8 is
   * loopback.
   */
  #address(): string | undefined {
    return HAS_LOOPBACK_NETWORK ? `127.77.${this.#attempts++ & 255}.1` : undefined;
  }

  async #connect(): Promise<void> {
    const [genesis, secretKey] = [this.#genesis, this.#secretKey];
    const deps = { ...nodeClientDeps(), transport: createNodeTransport(this.#address()) };
    await using client = new TangaroaClient({ genesis, secretKey, timeoutMs: TIMEOUT_MS }, deps);
    try {
      await client.get('whoever-comes', { consistency: 'local' });
    } catch (error) {
      this.#failures.push(error instanceof Error ? error.message : String(error));
    }
  }
}
