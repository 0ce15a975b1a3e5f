/**
 * Watches one key after another, and changes it (C9). Each change waits until the watch has reported the one before, so
 * the model knows the only true next answer of the watch.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import type { KeyValueCommand } from '../../../src/key-value/command.ts';
import { KeyValueModel } from '../../sim/simulator/checkers/model.ts';
import { sendAndCheck } from './client.ts';
import type { TimeInterval } from './figures.ts';
import type { ClientHistory, LoadAnswer } from './history.ts';
import { datedOperations, loadRecordKey } from './workload.ts';

/** Long enough for a watch to see the value first, and short enough for several turns in each attack. */
const TTL_MS = 400;
const REST_MS = 100;

export class LoadWatcher {
  /** From each answer that showed a change until the watch reported it, or the load ended. */
  readonly waits: TimeInterval[] = [];
  readonly #client: TangaroaClient;
  readonly #history: ClientHistory;
  readonly #over = new AbortController();

  constructor(client: TangaroaClient, history: ClientHistory) {
    this.#client = client;
    this.#history = history;
  }

  /** Runs until `end` is called. A turn ends at its first failure, like a sequence of the workload. */
  async run(): Promise<void> {
    for (let turn = 0; !this.#over.signal.aborted; turn++) {
      await this.#watch(loadRecordKey('watched', turn)).catch((error: unknown) => {
        if (!(error instanceof TangaroaError)) throw error;
      });
      await sleep(REST_MS);
    }
  }

  end(): void {
    this.#over.abort();
  }

  async #watch(name: string): Promise<void> {
    const key = utf8(name);
    const model = new KeyValueModel();
    const get = { type: 'get', key } as const;
    const send = (command: KeyValueCommand): Promise<LoadAnswer> =>
      sendAndCheck(this.#client, command, model, this.#history);
    const expiresAtMs = Date.now() + TTL_MS;
    await send({ type: 'put', key, value: utf8('expires'), expiresAtMs });
    const watch = this.#client.watch(key, { signal: this.#over.signal });
    /** The watch already waits when `change` begins. Returns false if `change` does, because nothing has changed. */
    const expectReport = async (change: () => Promise<unknown>): Promise<boolean> => {
      const [pending, next] = [this.#history.begin(model, get), watch.next()];
      // It may fail before it is awaited, or be abandoned.
      next.catch(() => undefined);
      if ((await change()) === false) return false;
      const fromMs = performance.now();
      const reported = await next.finally(() =>
        this.waits.push({ fromMs, toMs: performance.now() }),
      );
      pending.answered(reported.value as LoadAnswer);
      return true;
    };
    const exists = (): boolean => model.cells.has(toHex(key));
    /** The value outlives its time only if the leader's clock is behind (N1), which a dated write reveals. */
    const expire = async (): Promise<boolean> => {
      await sleep(Math.max(0, expiresAtMs + REST_MS - Date.now()));
      await send(get);
      if (!exists()) return true;
      await send({
        type: 'transaction',
        compares: [],
        then: datedOperations(`${name}/time`),
        else: [],
      });
      await send(get);
      return !exists();
    };
    try {
      await expectReport(() => Promise.resolve());
      if (exists() && !(await expectReport(expire))) return;
      await expectReport(() => send({ type: 'put', key, value: utf8('written') }));
      await expectReport(() => send({ type: 'delete', key }));
    } finally {
      await watch.return?.();
    }
  }
}
