/** A database that counts the bytes that are read from it, and samples how many of them stay in memory. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { limits } from '../../../src/base/limits.ts';
import type { DatabaseIterator, MachineDatabase } from '../../../src/machine/database.ts';
import { memoryDatabase } from '../../../scripts/lib/fixtures/machine.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

function liveBytes(): number {
  // The second collection waits until the first has freed its buffers.
  collect();
  collect();
  return process.memoryUsage().arrayBuffers;
}

export interface Usage {
  readonly read: number;
  readonly held: number;
}

/** An execution is stopped after this many bytes, which exceed every limit. */
const READ_BYTES_MAX = 2 * limits.commandReadBytesMax;
/** A sample is expensive, so it is taken only after each time that this much has been read. */
const SAMPLE_BYTES = 3 * limits.entryReadBytesMax;

class Stopped extends Error {}

export class MeasuredDatabase implements MachineDatabase {
  readonly #inner: MachineDatabase = memoryDatabase();
  #usage: { read: number; held: number; nextSample: number } | null = null;
  #baseline = 0;

  open = () => this.#inner.open();
  close = () => this.#inner.close();
  batch = () => this.#inner.batch();
  snapshot = () => this.#inner.snapshot();

  /** Must be called once the state is built. */
  calibrate(): void {
    this.#baseline = liveBytes();
  }

  async measure(work: () => Promise<unknown>): Promise<Usage> {
    const usage = { read: 0, held: 0, nextSample: SAMPLE_BYTES };
    this.#usage = usage;
    try {
      await work();
    } catch (error) {
      if (!(error instanceof Stopped)) throw error;
    }
    this.#usage = null;
    return { read: usage.read, held: usage.held };
  }

  /** Returns a copy, as LevelDB does. */
  #read(record: Uint8Array): Uint8Array {
    const usage = this.#usage;
    if (usage === null) return record;
    usage.read += record.length;
    if (usage.read > READ_BYTES_MAX) throw new Stopped();
    if (usage.read >= usage.nextSample) {
      usage.held = Math.max(usage.held, liveBytes() - this.#baseline);
      usage.nextSample += SAMPLE_BYTES;
    }
    return new Uint8Array(record);
  }

  getSync: MachineDatabase['getSync'] = (key, options) => {
    const record = this.#inner.getSync(key, options);
    return record && this.#read(record);
  };

  /** Ends each batch after `scanBatchBytes`, as LevelDB does. */
  iterator(range: Parameters<MachineDatabase['iterator']>[0]): DatabaseIterator {
    const inner = this.#inner.iterator(range);
    let ahead: (readonly [Uint8Array, Uint8Array])[] = [];
    return {
      nextv: async (size) => {
        if (ahead.length === 0) ahead = [...(await inner.nextv(size))];
        let [count, bytes] = [0, 0];
        for (const [key, record] of ahead) {
          if (count === size || bytes > limits.scanBatchBytes) break;
          bytes += key.length + record.length;
          count++;
        }
        return ahead.splice(0, count).map(([key, record]) => [this.#read(key), this.#read(record)]);
      },
      close: () => inner.close(),
    };
  }
}
