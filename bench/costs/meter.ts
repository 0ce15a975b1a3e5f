/** Executes entries and queries on a state machine with LevelDB, and adds up what a node charges for them (L2). */
import process from 'node:process';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { limits } from '../../src/base/limits.ts';
import type { MachineDatabase } from '../../src/machine/database.ts';
import { EntryExecutor } from '../../src/machine/executor.ts';
import type { EntryToExecute } from '../../src/machine/machine.ts';
import type { RawMachine } from '../../src/machine/raw.ts';
import { WORK_COST_US } from '../../src/replica/work.ts';
import type { RawLevelDb } from '../../src/storage/leveldb/safe-level.ts';
import { ALICE, entryAt, sha256 } from '../../scripts/lib/fixtures/machine.ts';

export interface Cost {
  cpuUs: number;
  /** The heap and the buffers that an entry holds when it is written, or that a query leaves behind. */
  heldBytes: number;
  chargedUs: number;
}

/** A role with a prefix, so that each key is checked. `keyOf` makes keys for it. */
const ROLE = 'compactor,writer:k';
const RUNS = 4;

export const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));

/** Keys differ only at their ends, which makes them slowest to compare. */
export const keyOf = (at: number, bytes = 8): string =>
  String(at).padStart(6, '0').padStart(bytes, 'k');

export const chunksOf = <T>(items: readonly T[], size: number): T[][] =>
  times(Math.ceil(items.length / size), (at) => items.slice(at * size, (at + 1) * size));

let collect: (() => void) | undefined;

function liveBytes(): number {
  if (collect === undefined) setFlagsFromString('--expose-gc');
  collect ??= runInNewContext('gc') as () => void;
  // The second collection waits until the first has freed its buffers.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

export class CostMeter {
  /** Replaces these fields of each entry. */
  entry: Partial<EntryToExecute> = { limits: [{ prefix: 'k', bytes: 2 ** 40 }] };
  readonly #executor: EntryExecutor;
  #sequence = 1n;
  #chargedUs = 0;
  /** While a cost is measured, this takes the place of each write, so that all runs find the same state. */
  #insteadOfWrite: (() => void) | null = null;

  constructor(level: RawLevelDb, machine: RawMachine) {
    const inner: MachineDatabase = level;
    const scanOptions = { highWaterMarkBytes: limits.scanBatchBytes };
    const database: MachineDatabase = {
      open: () => inner.open(),
      close: () => inner.close(),
      snapshot: () => inner.snapshot(),
      getSync: (key, options) => inner.getSync(key, options),
      iterator: (range) => inner.iterator({ ...range, ...scanOptions }),
      batch: () => {
        const [batch, instead] = [level.batch(), this.#insteadOfWrite];
        if (instead !== null) batch.write = () => batch.close().then(instead);
        return batch;
      },
    };
    this.#executor = new EntryExecutor({
      database,
      digest: sha256,
      machine,
      queryLimit: undefined,
    });
  }

  /** Executes an entry with these requests, and returns the result of its first command. */
  async order(
    requests: readonly (readonly Uint8Array[])[],
    method: 'apply' | 'execute' = 'apply',
  ): Promise<Uint8Array> {
    const numbered = requests.map((commands) => {
      const first = this.#sequence;
      this.#sequence += BigInt(commands.length);
      const bytes = commands.reduce((sum, { length }) => sum + length, 0);
      this.#chargedUs += WORK_COST_US.request + bytes * WORK_COST_US.byteOrdered;
      const digest = first.toString(16).padStart(64, '0');
      return { client: ALICE, role: ROLE, first, acknowledged: first - 1n, digest, commands };
    });
    const entry = entryAt(this.#executor.executed.index + 1, numbered);
    const outcomes = await this.#executor[method]({ ...entry, isMetered: true, ...this.entry });
    for (const { work } of outcomes ?? []) this.#chargedUs += work * WORK_COST_US.operation;
    return outcomes?.[0]?.results?.[0] ?? new Uint8Array();
  }

  async ask(query: Uint8Array): Promise<Uint8Array> {
    const { result, work } = await this.#executor.query(query, { id: ALICE, role: ROLE });
    this.#chargedUs +=
      WORK_COST_US.frame +
      query.length * WORK_COST_US.byteRead +
      work * WORK_COST_US.operation +
      result.length * WORK_COST_US.byteAnswered;
    return result;
  }

  /** The fastest run counts, because noise only adds time. Two more runs measure the memory. */
  async measure(work: () => Promise<unknown>): Promise<Cost> {
    this.#insteadOfWrite = () => undefined;
    let cpuUs = Infinity;
    for (let run = 0; run < RUNS; run++) {
      this.#reset();
      const began = process.cpuUsage();
      await work();
      const { user, system } = process.cpuUsage(began);
      cpuUs = Math.min(cpuUs, user + system);
    }
    // V8 sometimes frees an earlier run's writes only during a sample, which is then too low.
    const heldBytes = Math.max(0, await this.#sampleMemory(work), await this.#sampleMemory(work));
    return { cpuUs, heldBytes, chargedUs: this.#chargedUs };
  }

  async #sampleMemory(work: () => Promise<unknown>): Promise<number> {
    this.#reset();
    await setImmediate();
    const before = liveBytes();
    let atWrite: number | undefined;
    this.#insteadOfWrite = () => (atWrite = liveBytes());
    await work();
    return (atWrite ?? liveBytes()) - before;
  }

  #reset(): void {
    this.#executor.reopen();
    this.#chargedUs = 0;
  }
}
