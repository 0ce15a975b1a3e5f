/** @module-tag long */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { earlierRunSection } from '../../bench/reports/earlier-run.ts';
import { readBenchResult } from '../../bench/run/result.ts';
import { closedLoopWorkload, makeWorkload } from '../../bench/workloads.ts';
import { resultOf, rowOf, textOf } from './results.ts';

describe('--compare', () => {
  const load = closedLoopWorkload('put', 4, 200);
  const runOf = (factors: readonly number[], workload = load) => ({
    ...resultOf('scale'),
    rows: [rowOf('raft:1', 'plain Raft', workload, factors)],
  });

  test.for([
    [[1, 1.01, 1.02], [2, 2.02, 2.04], 'better'],
    [[1, 1.01, 1.02], [0.9, 0.91, 0.92], 'WORSE'],
    [[1, 1.2, 1.4], [0.7, 0.8, 0.95, 1.5], ''],
    [[1], [0.5], ''],
  ] as const)('rates of %j, and then %j, are marked %j', ([before, now, mark]) => {
    const { table } = earlierRunSection(runOf(before), runOf(now));
    expect(table?.rows.find(([figure]) => figure === 'ops/s')?.at(-1)).toBe(mark);
  });

  test.for([
    { clients: 4 },
    { keys: 7 },
    { delayMs: 5 },
    { distribution: 'zipfian' },
    { valueBytes: 9 },
  ] as const)('a row with %j is not paired with one without, and is named', (conditions) => {
    const other = makeWorkload({ ...load, ...conditions });
    const { table, text } = earlierRunSection(runOf([1, 1]), runOf([2, 2], other));
    expect(other.label).not.toBe(load.label);
    expect(table?.rows).toEqual([]);
    expect(text).toContain(other.label);
  });
});

test('a result of 0.4.0 is shown, with the number of clients that its labels lacked', () => {
  const result = readBenchResult(
    fileURLToPath(new URL('../fixtures/bench/result-0.4.0.json', import.meta.url)),
  );
  expect(textOf(result)).toContain('put 200 B, 4 in flight, 4 clients');
  expect(earlierRunSection(result, result).table?.rows.map(([name]) => name)).toContain('ops/s');
  const rows = result.rows.map((row) => ({
    ...row,
    rounds: row.rounds.map((round) => ({ ...round, isWarm: true })),
  }));
  expect(earlierRunSection(result, { ...result, rows }).text).toContain('fixed warm-up');
});

test('a stored row names no more clients than it had operations in flight', ({
  onTestFinished,
}) => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-bench-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'result.json');
  const rows = [
    rowOf('raft:1', 'plain Raft', { ...closedLoopWorkload('put', 4, 200), clients: 64 }),
  ];
  writeFileSync(file, JSON.stringify({ ...resultOf('scale'), rows }));
  expect(readBenchResult(file).rows[0]?.workload.label).toBe('put 200 B, 4 in flight, 4 clients');
});
