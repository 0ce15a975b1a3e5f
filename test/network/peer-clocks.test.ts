import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { Clock } from '../../src/replica/ports.ts';
import { systemClock } from '../../src/platform/clock.ts';
import { until } from '../support/wait.ts';
import { useNetworkFixture, type NetworkFixture, type NetworkTestNode } from './harness.ts';
import { LOOPBACK } from '../../scripts/lib/fixtures/handshakes.ts';

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

/** A clock that is `ms` ahead of the system's, with timers that run fifty times as often. */
function clockAhead(ms: number): Clock {
  return {
    ...systemClock,
    now: () => ({ monotonicMs: performance.now(), wallMs: Date.now() + ms }),
    every: (intervalMs, callback) => systemClock.every(intervalMs / 50, callback),
  };
}

const aboutClocks = (node: NetworkTestNode): string[] =>
  node.log.filter((line) => line.includes('clock-differs'));

test('N2: a wrong clock is logged once by its own node and by the others', async () => {
  const alpha = await stage.node('alpha', LOOPBACK, clockAhead(0));
  const beta = await stage.node('beta', LOOPBACK, clockAhead(-3_600_000));
  const gamma = await stage.node('gamma', LOOPBACK, clockAhead(2_000));
  const nodes = [alpha, beta, gamma];
  await until(() =>
    nodes.every((node) => aboutClocks(node).some((line) => line.includes('behind'))),
  );
  const text =
    /beta's clock is 60 min behind those of (?:alpha and gamma|gamma and alpha), according to each/u;
  for (const node of nodes) {
    const lines = aboutClocks(node).filter((line) => line.includes('behind'));
    expect(lines).toEqual([expect.stringMatching(text)]);
    expect(lines[0]?.includes("this node's clock is wrong")).toBe(node === beta);
  }
  const announcedMs = performance.now() + beta.links.announcedClocks().get('alpha' as NodeId)!;
  expect(Math.abs(announcedMs - Date.now())).toBeLessThan(60_000);
});
