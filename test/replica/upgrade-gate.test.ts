/** A9: when a node begins to propose metered entries, and when it requires them. */
import { expect, test } from 'vitest';
import type { Term } from '../../src/consensus/model/ids.ts';
import { MeteringGate } from '../../src/replica/upgrade-gate.ts';

const HOUR_MS = 3_600_000;

/** The gate of n1. `upgraded` lists the peers that announce metering. */
function gateWith(upgraded: readonly string[]) {
  const world = {
    nowMs: 0,
    hasMeteredEntries: false,
    applied: { index: 5 },
    warnings: [] as string[],
  };
  const peers = ['n2', 'n3', 'n4'].map(
    (id) =>
      [
        id,
        {
          connected: true,
          lastHeardMs: 0,
          knows: new Set(upgraded.includes(id) ? ['metering'] : []),
        },
      ] as const,
  );
  const gate = new MeteringGate({
    self: 'n1',
    epochs: { configuration: { epoch: 0, voters: ['n1', 'n2', 'n3', 'n4'] } },
    links: { peers: () => new Map(peers) },
    clock: { now: () => ({ monotonicMs: world.nowMs }) },
    log: (_level: string, _code: string, text: string) => world.warnings.push(text),
    machine: world,
  } as unknown as ConstructorParameters<typeof MeteringGate>[0]);
  const stageAt = (nowMs: number) => {
    world.nowMs = nowMs;
    return gate.stage(1 as Term);
  };
  return { world, peers, stageAt };
}

test.for([
  [
    ['n2', 'n3', 'n4'],
    ['allowed', 'allowed', 'allowed', 'overdue'],
  ],
  [
    ['n2', 'n3'],
    ['off', 'off', 'allowed', 'overdue'],
  ],
  [['n2'], ['off', 'off', 'off', 'off']],
] as const)('A9: with %j upgraded, the stages of one long term are %j', ([upgraded, stages]) => {
  expect([0, HOUR_MS - 1, HOUR_MS, 2.1 * HOUR_MS].map(gateWith(upgraded).stageAt)).toEqual(stages);
});

test('A9: a node names the peer that it waits for, and requires metering after the first metered entry', () => {
  const { world, stageAt } = gateWith(['n2', 'n3']);
  expect([0, 60_000, 120_000].map(stageAt)).toEqual(['off', 'off', 'off']);
  expect(world.warnings).toEqual([expect.stringContaining('start or upgrade n4')]);
  world.hasMeteredEntries = true;
  expect(stageAt(120_000)).toBe('required');
});

test('A9: time without an upgraded quorum does not count against the leader', () => {
  const { peers, stageAt } = gateWith(['n2', 'n3']);
  expect([0, HOUR_MS].map(stageAt)).toEqual(['off', 'allowed']);
  const down = peers.splice(0, 1);
  expect(stageAt(5 * HOUR_MS)).toBe('allowed');
  peers.push(...down);
  expect([6 * HOUR_MS, 7 * HOUR_MS].map(stageAt)).toEqual(['allowed', 'overdue']);
});

test('A9: a node does not wait for a removed peer', () => {
  const { peers, stageAt } = gateWith(['n2', 'n3']);
  Object.assign(peers[2]![1], { isRemoved: true });
  expect(stageAt(0)).toBe('allowed');
});
