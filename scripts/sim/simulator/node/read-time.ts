/**
 * A7: makes reads of the state take simulated time, in proportion to their bytes. A process does nothing else in that
 * time. Every read of a command counts, as if no cache had the record.
 */
import type { RawMachine, RawQueryContext, RawStoreReader } from '../../../../src/machine/raw.ts';
import { timeScale } from '../calm/parameters.ts';
import type { SimProcessIoDeps } from './process-ports.ts';
import type { ProcessPause } from './pause.ts';

/** About what LevelDB reads, if its files are in memory. */
const BYTES_PER_MS = 1_048_576;

export function withReadTime(
  machine: RawMachine,
  { world, watch }: Pick<SimProcessIoDeps, 'world' | 'watch'>,
  pause: ProcessPause,
): RawMachine {
  const { scheduler, history, protocol } = world;
  let busyUntilMs = 0;
  let isBlocked = false;
  /** The entry or the batch of queries that has read last, and its time so far. */
  let last: { readonly job: unknown; tookMs: number } = { job: null, tookMs: 0 };
  const blockWhileBusy = (): void => {
    const leftMs = Math.floor(busyUntilMs - scheduler.nowMs);
    isBlocked = leftMs > 0;
    if (!isBlocked) return pause.end('reading', scheduler);
    pause.begin('reading');
    scheduler.after(leftMs, blockWhileBusy);
  };
  const spend = (job: unknown, bytes: number): void => {
    const ms = (timeScale(history.configuration.parameters) * bytes) / BYTES_PER_MS;
    if (last.job !== job) last = { job, tookMs: 0 };
    last.tookMs += ms;
    busyUntilMs = Math.max(busyUntilMs, scheduler.nowMs) + ms;
    if (!isBlocked) blockWhileBusy();
    if (watch.isWatched) protocol.checkers.notify('readState', watch.id, last.tookMs);
  };
  const timed = <C extends RawQueryContext>(context: C, job: unknown): C =>
    override<C, RawQueryContext>(context, {
      state: countingReads(context.state, (bytes) => spend(job, bytes)),
    });
  return override<RawMachine, RawMachine>(machine, {
    apply: (command, context) => machine.apply(command, timed(context, context.index)),
    // The queries of a batch share their budget.
    query: (query, context) => machine.query(query, timed(context, context.budget)),
  });
}

function countingReads(store: RawStoreReader, count: (bytes: number) => void): RawStoreReader {
  const counted = (record: Uint8Array | null): Uint8Array | null => {
    if (record !== null) count(record.length);
    return record;
  };
  return override<RawStoreReader, RawStoreReader>(store, {
    get: (key) => counted(store.get(key)),
    find: (key) => counted(store.find(key)),
    async *scan(start, end) {
      for await (const row of store.scan(start, end)) {
        count(row[1].length);
        yield row;
      }
    },
  });
}

/** Returns a view of `target` in which some members are replaced. Its other methods keep their private fields. */
function override<T extends Base, Base extends object>(target: T, members: Partial<Base>): T {
  return new Proxy(target, {
    get: (_, name) => {
      const member: unknown = Reflect.get(name in members ? members : target, name);
      return typeof member === 'function' ? (member.bind(target) as unknown) : member;
    },
  });
}
