/**
 * Follows and scans a few keys while it writes them (C18, C19). It is their only writer, so its acknowledged writes are
 * their whole history. The audit of the logs checks that the committed entries have exactly these writes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '../../../src/base/bytes.ts';
import type { ChangeBatch, Item } from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import type { KeyValueOperation } from '../../../src/key-value/command.ts';
import { FeedHistory } from '../../sim/simulator/checkers/feed-history.ts';
import { KeyValueModel } from '../../sim/simulator/checkers/model.ts';
import { sendAndCheck } from './client.ts';
import type { TimeInterval } from './figures.ts';
import { isClusterAnswer, type ClientHistory } from './history.ts';

const REST_MS = 200;
const PAGE_ITEMS = 2;

export class LoadFeed {
  /** From the answer to the last write of a turn until the feed had yielded it, or the load ended. */
  readonly waits: TimeInterval[] = [];
  readonly #writer: TangaroaClient;
  readonly #reader: TangaroaClient;
  readonly #history: ClientHistory;
  readonly #over = new AbortController();

  constructor(writer: TangaroaClient, reader: TangaroaClient, history: ClientHistory) {
    this.#writer = writer;
    this.#reader = reader;
    this.#history = history;
  }

  /** Runs until `end` is called. Each turn has keys of its own, and ends at its first failure. */
  async run(): Promise<void> {
    for (let turn = 0; !this.#over.signal.aborted; turn++) {
      await this.#takeTurn(`fed/${turn}/`).catch((error: unknown) => {
        if (!(error instanceof TangaroaError)) throw error;
      });
      await sleep(REST_MS);
    }
  }

  end(): void {
    this.#over.abort();
  }

  async #takeTurn(prefix: string): Promise<void> {
    const { signal } = this.#over;
    const [model, truth] = [new KeyValueModel(), new FeedHistory(utf8(prefix))];
    let values = 0;
    /** Puts each lower-case name, and deletes each upper-case one. */
    const write = async (...names: readonly string[]): Promise<void> => {
      const then = names.map((name): KeyValueOperation => {
        const key = utf8(prefix + name.toLowerCase());
        const isPut = name === name.toLowerCase();
        return isPut ? { type: 'put', key, value: utf8(`${values++}`) } : { type: 'delete', key };
      });
      const command = { type: 'transaction', compares: [], then, else: [] } as const;
      const { index } = await sendAndCheck(this.#writer, command, model, this.#history);
      truth.add(Number(index), 0, model.written);
    };
    await write('a', 'b', 'c', 'd');
    const feed = this.#reader.changes({ prefix }, { signal });
    const nextBatch = async (): Promise<ChangeBatch> =>
      (await this.#read('a feed', feed.next())).value as ChangeBatch;
    try {
      let after = Number((await nextBatch()).index);
      const scan = this.#reader.scan({ prefix }, { pageSize: PAGE_ITEMS, signal });
      const items: Item[] = [];
      const index = truth.lastIndex;
      try {
        for (let next = await this.#read('a scan', scan.next()); next.done !== true;) {
          if (items.push(next.value) === 1) await write('a', 'C', 'd', 'e');
          next = await this.#read('a scan', scan.next());
        }
      } finally {
        await scan.return?.();
      }
      const fault = truth.checkState({ items, index, isExact: true });
      this.#report(fault && `a scan ${fault}`);
      await write('a', 'a', 'B');
      const fromMs = performance.now();
      try {
        while (after < truth.lastIndex) {
          const batch = await nextBatch();
          this.#report(truth.checkBatch(after, Number(batch.index), batch.changes));
          after = Number(batch.index);
        }
      } finally {
        this.waits.push({ fromMs, toMs: performance.now() });
      }
    } finally {
      await feed.return?.();
    }
  }

  /** No read of this load has an error as its true answer, because its history is less than a minute old. */
  async #read<T>(what: string, read: Promise<T>): Promise<T> {
    try {
      return await read;
    } catch (error) {
      if (error instanceof TangaroaError && isClusterAnswer(error) && error.code !== 'aborted')
        this.#report(`${what}: the error ${error.code}`);
      throw error;
    }
  }

  #report(fault: string | null): void {
    this.#history.addSharedFindings(1, fault === null ? [] : [fault]);
  }
}
