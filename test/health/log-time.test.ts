import { expect, test } from 'vitest';
import { diagnoseLogClockSkew } from '../../src/health/log-time.ts';
import { NODES, viewOf } from './reports.ts';

const clockMs = Date.parse('2026-03-01T09:00:00Z');
const causeOf = (...aheadMs: readonly number[]) =>
  diagnoseLogClockSkew(
    viewOf(
      Object.fromEntries(
        NODES.map((id, at) => [id, { timeMs: clockMs + (aheadMs[at] ?? 0), rest: { clockMs } }]),
      ),
    ),
  );

test('N1: the log counts as ahead if f+1 nodes say so, by more than the allowed drift', () => {
  expect(causeOf(86_400_000, 86_400_000)?.text).toContain('until 2026-03-02 09:00:00 UTC');
  expect(causeOf(86_400_000)).toBeNull();
  expect(causeOf(10_000, 10_000, 10_000, 10_000)).toBeNull();
});
