/** Measures how the cost of an operation grows when two of its dimensions grow together. */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RawMachine } from '../../src/machine/raw.ts';
import { loadLevelDb } from '../../src/storage/leveldb/lock.ts';
import { CostMeter, type Cost } from './meter.ts';

export const SCALES = [1, 2, 4] as const;

export interface CostOperation<D extends string = string> {
  /** Each dimension, and its size at scale 1. */
  sizes: Readonly<Record<D, number>>;
  /** Builds the state, and returns the work to measure. That throws if it gets an unexpected result. */
  prepare(sizes: Readonly<Record<D, number>>, meter: CostMeter): Promise<() => Promise<unknown>>;
}

export function operation<D extends string>(
  sizes: CostOperation<D>['sizes'],
  prepare: CostOperation<NoInfer<D>>['prepare'],
): CostOperation {
  return { sizes, prepare };
}

export interface CostService {
  name: string;
  machine: () => RawMachine;
  operations: Readonly<Record<string, CostOperation>>;
}

export interface CostGrowth {
  service: string;
  operation: string;
  /** The dimensions that grew, with their sizes at scale 1. */
  grown: Readonly<Record<string, number>>;
  /** One for each of `SCALES`. */
  costs: readonly Cost[];
}

export type CostRow = Omit<CostGrowth, 'costs'> & {
  measure: (directory: string, scales?: readonly number[]) => Promise<Cost[]>;
};

function pairsOf<T>(items: readonly T[]): (readonly T[])[] {
  if (items.length < 2) return [items];
  return items.flatMap((first, at) => items.slice(at + 1).map((second) => [first, second]));
}

/** A row for each operation and each pair of its dimensions. */
export function costRows({ name: service, machine, operations }: CostService): CostRow[] {
  return Object.entries(operations).flatMap(([name, one]) =>
    pairsOf(Object.entries(one.sizes)).map((pair) => ({
      service,
      operation: name,
      grown: Object.fromEntries(pair),
      measure: async (directory, scales = SCALES) => {
        const costs: Cost[] = [];
        for (const scale of scales) {
          const sizes = { ...one.sizes };
          for (const [dimension, size] of pair) sizes[dimension] = scale * size;
          costs.push(await measureCost({ ...one, sizes }, machine(), directory));
        }
        return costs;
      },
    })),
  );
}

async function measureCost(one: CostOperation, machine: RawMachine, parent: string): Promise<Cost> {
  const directory = await mkdtemp(join(parent, 'state-'));
  const Level = await loadLevelDb();
  // The memtable holds the whole state, so that no compaction runs during a measurement.
  const options = { keyEncoding: 'view', valueEncoding: 'view', writeBufferSize: 2 ** 28 };
  const level = new Level<Uint8Array, Uint8Array>(directory, options);
  try {
    await level.open();
    const meter = new CostMeter(level, machine);
    return await meter.measure(await one.prepare(one.sizes, meter));
  } finally {
    await level.close();
    await rm(directory, { recursive: true });
  }
}

/** A product of two dimensions grows 4 times as fast as their sum. The threshold lies halfway, on a log scale. */
export const EXCESS_GROWTH_MAX = 2;
/** Smaller figures are mostly noise, so they count as this much. */
const NOISE = { cpuUs: 2_000, heldBytes: 1_048_576 } as const;

/** How many times as fast as the charge a cost has grown, from the smallest scale to the largest. */
export function excessGrowth({ costs }: CostGrowth, of: keyof typeof NOISE): number {
  const [first, last] = [costs[0], costs.at(-1)] as [Cost, Cost];
  const growth = Math.max(last[of], NOISE[of]) / Math.max(first[of], NOISE[of]);
  return growth / (last.chargedUs / first.chargedUs);
}

export function outgrowsCharge(growth: CostGrowth): boolean {
  const excess = Math.max(excessGrowth(growth, 'cpuUs'), excessGrowth(growth, 'heldBytes'));
  return excess > EXCESS_GROWTH_MAX;
}
