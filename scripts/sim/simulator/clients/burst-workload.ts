/**
 * The main load of a seed: bursts of concurrent calls of the client library, with drawn sizes, timeouts and aborts. Some
 * bursts exceed the window (C14).
 */
import { fromUtf8, utf8 } from '../../../../src/base/bytes.ts';
import type { Random } from '../../../../src/base/random.ts';
import type { TangaroaClient } from '../../../../src/client/client.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import type { CallOptions } from '../../../../src/client/ports.ts';
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import { logUniform } from '../calm/parameters.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { BURST_KEYS, BURST_PREFIX } from '../checkers/read-values.ts';
import type { SimClientEnvironment } from './environment.ts';

/** Longer than any run, so a call with this timeout must be answered. */
export const PATIENT_MS = 3_600_000;
/** Stored values stay small, because seeds take a snapshot every few entries. Comparisons carry the large ones. */
const STORED_BYTES_MAX = 300;
/** Large bursts take most of a run's time, so a program makes only so many. */
const LARGE_BURSTS_MAX = 2;
const MISSING = { value: null, revision: 0n } as const;

export interface BurstWorkloadDeps {
  readonly world: SimClientEnvironment;
  readonly library: TangaroaClient;
  /** Increments or reads a counter, and checks the result. */
  readonly useCounter: (options: CallOptions) => Promise<void>;
  readonly tally: (event: string) => void;
}

export class BurstWorkload {
  readonly #id: ClientId;
  readonly #deps: BurstWorkloadDeps;
  readonly #random: Random;
  readonly #callsMax: number;
  readonly #impatientOfEight: number;
  #largeBursts = 0;
  #values = 0;
  /** The bytes of the values of all writes in progress. */
  #pendingBytes = 0;

  constructor(id: ClientId, deps: BurstWorkloadDeps) {
    this.#id = id;
    this.#deps = deps;
    this.#random = deps.world.random.fork();
    this.#callsMax = this.#random.pick([2, 6, 16]);
    this.#impatientOfEight = this.#random.pick([0, 1, 4]);
  }

  /** Makes one burst, and returns how many of its calls were answered. */
  async run(): Promise<number> {
    const random = this.#random;
    const isLarge = this.#largeBursts < LARGE_BURSTS_MAX && random.chance(1, 5);
    if (isLarge) this.#largeBursts++;
    const count = isLarge ? logUniform(random, 10, 200) : logUniform(random, 1, this.#callsMax);
    const bytesMax = isLarge ? Math.ceil(1_000_000 / count) : STORED_BYTES_MAX;
    const spreadMs = random.pick([0, 0, 30, 300]);
    const timeoutMs = logUniform(random, 10, 3_000);
    const calls = Array.from({ length: count }, async () => {
      const delayMs = random.between(0, spreadMs);
      await new Promise<void>((begin) => this.#deps.world.scheduler.after(delayMs, begin));
      return this.#attempt(bytesMax, timeoutMs);
    });
    return (await Promise.all(calls)).filter(Boolean).length;
  }

  /** Returns whether the call was answered. It may fail only once its caller has given up. */
  async #attempt(bytesMax: number, shortMs: number): Promise<boolean> {
    const { world, tally } = this.#deps;
    const isImpatient = this.#random.chance(this.#impatientOfEight, 8);
    const aborts = isImpatient && this.#random.chance(1, 3);
    const givesUpMs = world.scheduler.nowMs + (isImpatient ? shortMs : Infinity);
    const controller = aborts ? new AbortController() : undefined;
    if (controller) world.scheduler.after(shortMs, () => controller.abort());
    const timeoutMs = isImpatient && !aborts ? shortMs : PATIENT_MS;
    try {
      await this.#call(bytesMax, { timeoutMs, signal: controller?.signal });
      return true;
    } catch (error) {
      if (!(error instanceof TangaroaError)) throw error;
      if (world.scheduler.nowMs < givesUpMs || !error.retryable)
        throw new InvariantViolation('answers', `a call fails: ${error.message}`);
      tally(aborts ? 'calls aborted' : 'calls timed out');
      return false;
    }
  }

  async #call(bytesMax: number, options: CallOptions): Promise<void> {
    const { world, library, useCounter } = this.#deps;
    const key = this.#random.pick(BURST_KEYS);
    const check = world.checkers.requests.shown.reads(key);
    switch (this.#random.pick(['counter', 'get', 'scan', 'put', 'transaction'] as const)) {
      case 'counter':
        return useCounter(options);
      case 'get':
        return check(await world.checkers.outcomes.trackRead(this.#id, library.get(key, options)));
      case 'scan':
        return this.#scan(options);
      case 'put': {
        const put = this.#put(key);
        const call = world.checkers.outcomes.track(
          this.#id,
          put,
          library.put(key, put.value, options),
        );
        return check({ ...(await this.#write(put.value.length, call)), value: put.value });
      }
      case 'transaction':
        return this.#transaction(key, this.#random.between(1, bytesMax), options);
    }
  }

  /** A put of a value that no other call writes. */
  #put(key: string): { type: 'put'; key: Uint8Array; value: Uint8Array } {
    const name = `${this.#id.slice(0, 8)} ${++this.#values}`;
    const value = utf8(name.padEnd(logUniform(this.#random, 1, STORED_BYTES_MAX)));
    return { type: 'put', key: utf8(key), value };
  }

  async #scan(options: CallOptions): Promise<void> {
    const { world, library } = this.#deps;
    const check = world.checkers.requests.shown.readsTogether(BURST_KEYS);
    const page = await world.checkers.outcomes.trackRead(
      this.#id,
      library.scanPage({ prefix: BURST_PREFIX }, options),
    );
    check(
      page,
      BURST_KEYS.map((key) => page.items.find((item) => fromUtf8(item.key) === key) ?? MISSING),
    );
  }

  /** Compares a key with a value that it never has, puts or deletes it, and reads it back. */
  async #transaction(name: string, bytes: number, options: CallOptions): Promise<void> {
    const { world, library } = this.#deps;
    const check = world.checkers.requests.shown.reads(name, 'transaction');
    const put = this.#put(name);
    const { key } = put;
    const relation = this.#random.pick(['equal', 'not-equal'] as const);
    const get = { type: 'get', key } as const;
    const transaction = {
      compares: [{ type: 'value', key, relation, value: new Uint8Array(bytes) }],
      then: [put, get],
      else: [{ type: 'delete', key }, get],
    } as const;
    const command = { type: 'transaction', ...transaction } as const;
    const call = world.checkers.outcomes.track(
      this.#id,
      command,
      library.transaction(transaction, options),
    );
    const answer = await this.#write(bytes, call);
    const [, read] = answer.results;
    if (read?.type !== 'get' || answer.succeeded !== (relation === 'not-equal'))
      throw new InvariantViolation(
        'answers',
        `a transaction on ${name} gets the results of another branch or call`,
      );
    check({ ...answer, ...read });
  }

  /** Counts what the window does to a write, so that a run shows whether it has tested C14. */
  async #write<T>(bytes: number, call: Promise<T>): Promise<T> {
    const { library, tally } = this.#deps;
    if (this.#pendingBytes >= library.windowBytes) tally('writes behind a full window');
    this.#pendingBytes += bytes;
    try {
      return await call;
    } catch (error) {
      if (
        error instanceof TangaroaError &&
        error.code === 'timeout' &&
        error.outcome === 'not-applied'
      )
        tally('writes expired unsent');
      throw error;
    } finally {
      this.#pendingBytes -= bytes;
    }
  }
}
