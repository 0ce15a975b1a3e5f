/**
 * A closed-loop load client: it keeps a fixed number of operations in flight. Most are writes. It also reads, scans and
 * runs transactions, so that the nodes' code for those is warm before the attack.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { equalBytes } from '../../../src/base/bytes.ts';
import type { Value } from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { ClientWriteLog } from './write-log.ts';
import { loadRecordKey, loadRecordValue } from './write-log.ts';
import { sendWarmUpOperations } from './warm-up.ts';

/** The pause after a failed operation, so that a cluster that is down is not flooded. */
const REST_MS = 50;
/**
 * Each cycle of this many operations has one linearizable read of an acknowledged value, one scan and one transaction.
 */
const CYCLE = 16;
const SCANNED = 8;
/** The time allowed for one operation, longer than any change of leader. */
const OPTIONS = { timeoutMs: 20_000 } as const;

export interface CompletedOperation {
  /** `performance.now()` at the end of the operation, and its duration. */
  readonly atMs: number;
  readonly tookMs: number;
}

export class LoadClient {
  readonly name: string;
  readonly #client: TangaroaClient;
  readonly #inFlight: number;
  readonly done: CompletedOperation[] = [];
  /** When operations failed. */
  readonly failedAtMs: number[] = [];
  /** When the client accepted reads whose value differed from the written one. */
  readonly liedToAtMs: number[] = [];
  lastFailure = '';
  readonly #unacknowledged = new Set<number>();
  #issued = 0;
  #acknowledged = -1;
  #isOver = false;

  constructor(name: string, client: TangaroaClient, inFlight: number) {
    this.name = name;
    this.#client = client;
    this.#inFlight = inFlight;
  }

  get ledger(): ClientWriteLog {
    return {
      client: this.name,
      issued: this.#issued,
      unacknowledged: [...this.#unacknowledged],
    };
  }

  /** When this resolves, the cluster has a leader and knows this client. */
  async first(): Promise<void> {
    await this.#put();
  }

  /** Sends operations of every kind and size before the measurement. They are neither measured nor audited. */
  warmUp(): Promise<void> {
    return sendWarmUpOperations(this.#client, `day/${this.name}`);
  }

  /** Sends operations until `end` is called. Resolves when none is in flight. */
  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.#inFlight }, () => this.#loop()));
  }

  end(): void {
    this.#isOver = true;
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #loop(): Promise<void> {
    for (let count = 1; !this.#isOver; count++) {
      const sentMs = performance.now();
      try {
        await this.#operate(count % CYCLE);
        const atMs = performance.now();
        this.done.push({ atMs, tookMs: atMs - sentMs });
      } catch (error) {
        this.failedAtMs.push(performance.now());
        this.lastFailure = error instanceof Error ? error.message : String(error);
        await sleep(REST_MS);
      }
    }
  }

  #operate(place: number): Promise<void> {
    if (this.#acknowledged < 0) return this.#put();
    if (place === 0) return this.#read(this.#acknowledged);
    if (place === 5) return this.#scan(this.#acknowledged);
    return place === 10 ? this.#transact(this.#acknowledged) : this.#put();
  }

  #put(): Promise<void> {
    return this.#write(async (key, value) => {
      await this.#client.put(key, value, OPTIONS);
    });
  }

  /** Writes the next record if it is new, and reads another. */
  #transact(known: number): Promise<void> {
    return this.#write(async (key, value) => {
      const { succeeded, results } = await this.#client.transaction(
        {
          compares: [{ type: 'exists', key, exists: false }],
          then: [
            { type: 'put', key, value },
            { type: 'get', key: loadRecordKey(this.name, known) },
          ],
        },
        OPTIONS,
      );
      const [, got] = results;
      this.#check(known, succeeded && got?.type === 'get' ? got.value : null);
    });
  }

  async #write(send: (key: string, value: Uint8Array) => Promise<void>): Promise<void> {
    const number = this.#issued++;
    this.#unacknowledged.add(number);
    await send(loadRecordKey(this.name, number), loadRecordValue(this.name, number));
    this.#unacknowledged.delete(number);
    this.#acknowledged = number;
  }

  async #read(known: number): Promise<void> {
    const { value } = await this.#client.get(loadRecordKey(this.name, known), OPTIONS);
    this.#check(known, value);
  }

  async #scan(known: number): Promise<void> {
    const range = { start: loadRecordKey(this.name, known) };
    const { items } = await this.#client.scanPage(range, { ...OPTIONS, limit: SCANNED });
    this.#check(known, items[0]?.value ?? null);
  }

  /** Checks that a read returned the acknowledged value. */
  #check(known: number, value: Value | null): void {
    const isTrue =
      value instanceof Uint8Array && equalBytes(value, loadRecordValue(this.name, known));
    if (!isTrue) this.liedToAtMs.push(performance.now());
  }
}
