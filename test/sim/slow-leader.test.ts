/**
 * S1, S5, C11 in virtual time: slow leaders are replaced within their bounds, and others stay.
 *
 * @module-tag long
 */
import { describe, expect, test } from 'vitest';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { TraitorPlan } from '../../scripts/adversary/random-plans.ts';
import { reconfigurationPlanWith } from './faultless-cluster.ts';
import {
  transmissionTime,
  senderDelay,
  HOP_MS,
  requestDelay,
  queueingDelay,
  throttlingDelay,
  TimedCluster,
  type FrameDelay,
  type FrameHop,
} from './timed-cluster.ts';
import { sampled, sized } from '../support/size.ts';

const LONG = { tags: 'long' };
const { requestTimeoutMs } = DEFAULT_PARAMETERS;
/** At least twice as long as the replacement of a slow leader may take. */
const STABLE_MS = sized(15_000, 60_000);
const N1 = 'n1' as NodeId;
/** Just before the request timeout. */
const STALL_MS = 1_100;
const untilStallEnds = ({ sentMs }: FrameHop): number => STALL_MS - (sentMs % STALL_MS);

type Fault = (cluster: TimedCluster) => void;
const by =
  (make: () => FrameDelay): Fault =>
  (cluster) =>
    void (cluster.delay = make());

const FAULTS: readonly (readonly [string, Fault, boundMs: number, cause: string])[] = [
  ['stalls', by(() => requestDelay([N1], untilStallEnds)), 3_000, 'ordering'],
  ['delays everything by 50 ms', by(() => senderDelay(N1, 50)), 3_000, 'ping'],
  ['delays everything by 200 ms', by(() => senderDelay(N1, 200)), 3_000, 'ping'],
  ['delays everything by 500 ms', by(() => senderDelay(N1, 500)), 3_000, 'ping'],
  ['is stopped for 90 ms of 100', by(() => throttlingDelay(() => N1, 100, 10)), 7_000, 'ping'],
  ['is stopped for 270 ms of 300', by(() => throttlingDelay(() => N1, 300, 30)), 7_000, 'ping'],
  ['syncs for up to 200 ms', ({ world }) => void (world.node(N1).syncMsMax = 200), 7_000, 'disk'],
];

const OF_EACH_CAUSE = ['ordering', 'ping', 'disk'].flatMap((cause) =>
  sampled(
    1,
    FAULTS.filter((fault) => fault[3] === cause),
  ),
);

describe.each([
  [1, 200, OF_EACH_CAUSE],
  [64, 100, sampled(1, FAULTS)],
])('S5 with %i clients', (clients, windowMs, faults) => {
  for (const [name, fault, boundMs, cause] of faults)
    test(`a leader that ${name} is replaced within ${boundMs} ms`, async () => {
      const cluster = await new TimedCluster({ clients }).start();
      await cluster.run(windowMs);
      const before = await cluster.measure(windowMs);
      fault(cluster);
      const tookMs = await cluster.run(boundMs, () => cluster.elections > 0);
      const findings = cluster.findings;
      await cluster.run(300);
      // C4, C10: clients that rely on the old leader's replies need a few of its delays to switch to another voter.
      let after = await cluster.measure(windowMs);
      const untilMs = cluster.nowMs + 2_000;
      while (after.perSecond < 0.8 * before.perSecond && cluster.nowMs < untilMs)
        after = await cluster.measure(windowMs);
      expect(tookMs).toBeLessThan(boundMs - 100);
      expect(findings).toContain(`n1 ${cause}`);
      expect(cluster.elections).toBe(1);
      expect(after.perSecond).toBeGreaterThanOrEqual(0.8 * before.perSecond);
      // S3: the next failover is as quick as this one.
      expect(cluster.states.map(({ backoff }) => backoff)).toEqual([0, 0, 0, 0]);
    });

  test('S1: writes pause for less than 200 ms when the leader is killed', async () => {
    const cluster = await new TimedCluster({ clients }).start();
    await cluster.run(windowMs);
    cluster.kill(N1);
    expect((await cluster.measure(250)).pauseMs).toBeLessThan(200);
    expect(cluster.elections).toBe(1);
  });
});

test('S1, S5: a leader whose disk hangs is replaced, although it sends heartbeats', async () => {
  const cluster = await new TimedCluster().start();
  await cluster.run(200);
  cluster.world.node(N1).syncMsMax = 3_600_000;
  await cluster.run(3_000, () => cluster.elections > 0);
  expect(cluster.elections).toBe(1);
});

describe('S5, C11: malicious leaders', () => {
  async function meanUnder(delay: FrameDelay, clients = 1): Promise<number> {
    const cluster = await new TimedCluster({ clients }).start();
    await cluster.run(200);
    cluster.delay = delay;
    await cluster.run(500);
    return (await cluster.measure(1_500)).meanMs;
  }

  test.for(sampled(1, [1, 8]))(
    'one that serves only broadcast requests gains little against %i clients',
    LONG,
    async (clients) => {
      const hiddenLate = requestDelay([N1], ({ kind }) => (kind === 'request' ? 200 : 0));
      expect(await meanUnder(hiddenLate, clients)).toBeLessThan(60);
    },
  );

  test('one that leaves a voter out and withholds its Responses gains little', async () => {
    const starving: FrameDelay = ({ from, to, kind }) => {
      const isEntry = kind === 'append-entries' || kind === 'entries';
      const isWithheld = kind === 'append-entries-response' || (isEntry && to === 'n4');
      return from === N1 && isWithheld ? 550 : HOP_MS;
    };
    expect(await meanUnder(starving)).toBeLessThan(60);
  });

  test('one that raises its delay gradually is replaced', async () => {
    const cluster = await new TimedCluster().start();
    const sinceMs = cluster.nowMs;
    cluster.delay = requestDelay([N1], ({ sentMs }) => Math.round((sentMs - sinceMs) / 20));
    await cluster.run(8_000, () => cluster.elections > 0);
    expect(cluster.findings).toEqual(['n1 ordering']);
  });

  test('two of seven that stall are replaced within 7 s', LONG, async () => {
    const cluster = await new TimedCluster({ nodes: 7 }).start();
    await cluster.run(200);
    cluster.delay = requestDelay(['n1', 'n2'], untilStallEnds);
    await cluster.run(7_000, () => cluster.elections > 1);
    await cluster.run(500);
    expect([cluster.elections, cluster.leader]).toEqual([2, 'n3']);
  });
});

describe('S5: honest leaders stay', () => {
  async function expectStable(cluster: TimedCluster, ms: number): Promise<void> {
    const { perSecond } = await cluster.measure(ms);
    expect(perSecond).toBeGreaterThan(1);
    expect(cluster.elections).toBe(0);
    expect(cluster.debtMsMax).toBeLessThan(requestTimeoutMs / 2);
  }

  /** One-way delays between n1 to n4, in four regions. The client is beside n2. */
  const REGIONS = [
    [0, 40, 70, 110],
    [40, 0, 45, 90],
    [70, 45, 0, 60],
    [110, 90, 60, 0],
  ];
  const regionOf = (id: string): number => (id.length === 2 ? Number(id[1]) - 1 : 1);
  const acrossRegions: FrameDelay = ({ from, to }) =>
    HOP_MS + (REGIONS[regionOf(from)]?.[regionOf(to)] ?? 0);

  test('across regions, and the client broadcasts no request (C11)', LONG, async () => {
    const cluster = new TimedCluster();
    cluster.delay = acrossRegions;
    await cluster.start();
    await cluster.run(3_000);
    const shown = (): number => cluster.world.node('n4' as NodeId).poll()?.counters.requests ?? NaN;
    const before = shown();
    await expectStable(cluster, STABLE_MS);
    expect(shown() - before).toBe(0);
  });

  test.for([
    [
      'a leader that pauses for 200 ms every 2 s',
      by(() => throttlingDelay(() => N1, 2_000, 1_800)),
    ],
    [
      'a follower that is stopped for 270 ms of 300',
      by(() => throttlingDelay(() => 'n3', 300, 30)),
    ],
    [
      'a distant follower',
      by(
        () =>
          ({ from, to }) =>
            HOP_MS + ([from, to].includes('n4') ? 100 : 0),
      ),
    ],
    [
      'uneven disks',
      ({ world }) => world.nodes.forEach((node, at) => (node.syncMsMax = 40 - 10 * at)),
    ],
  ] as const satisfies readonly (readonly [string, Fault])[])(
    'with %s',
    LONG,
    async ([, fault]) => {
      const cluster = await new TimedCluster().start();
      fault(cluster);
      // A client at a distance writes less often, which keeps this test short.
      const { delay } = cluster;
      cluster.delay = (hop) => delay(hop) + (hop.kind === 'reply' ? 100 : 0);
      await expectStable(cluster, STABLE_MS);
    },
  );

  /** Each leader needs a millisecond for each request, and turns of its event loop take `turnMs`. Followers idle. */
  function saturated(cluster: TimedCluster, turnMs: number): FrameDelay {
    const turns = throttlingDelay(() => cluster.leader, turnMs, 1);
    const requests = queueingDelay(
      ({ to, kind }) => (to === cluster.leader && kind === 'request' ? to : null),
      () => 1,
    );
    return (hop) => {
      const queuedMs = requests(hop) - HOP_MS;
      return queuedMs + turns({ ...hop, sentMs: hop.sentMs + queuedMs });
    };
  }

  test('a saturated leader whose followers are idle', LONG, async () => {
    const cluster = await new TimedCluster({ clients: 64 }).start();
    // L2: a turn has at most 10 ms for peers and 10 ms for clients.
    cluster.delay = saturated(cluster, 20);
    await expectStable(cluster, 4_000);
  });

  test('if every leader is slow, elections stop', LONG, async () => {
    const cluster = await new TimedCluster({ clients: 1 }).start();
    cluster.delay = saturated(cluster, 120);
    await cluster.run(20_000);
    const { elections } = cluster;
    await cluster.run(70_000);
    expect(elections).toBeLessThanOrEqual(2);
    expect(cluster.elections).toBe(elections);
  });

  test.for([
    ['the uplink of each node', ({ from }: FrameHop) => (from.length === 2 ? from : null)],
    [
      'each link between nodes',
      ({ from, to }: FrameHop) => (from.length + to.length === 4 ? from + to : null),
    ],
  ] as const)('large values that fill %s, of 10 Mbit/s', LONG, async ([, queueOf]) => {
    const cluster = await new TimedCluster({ clients: 8 }).start(10_000);
    cluster.delay = queueingDelay(queueOf, transmissionTime(10));
    await cluster.run(5_000);
    expect(cluster.elections).toBe(0);
    expect(cluster.states.flatMap(({ suspects }) => [...suspects.keys()])).toEqual([]);
  });

  test('a follower behind a slow link does not suspect the leader', LONG, async () => {
    const cluster = await new TimedCluster().start(1_000);
    cluster.delay = queueingDelay(
      ({ from, to }) => (from === N1 && to === 'n4' ? to : null),
      transmissionTime(1),
    );
    await cluster.run(3_000);
    expect(cluster.debtMsMax).toBeLessThan(requestTimeoutMs / 2);
  });

  test.for([
    [10, 'n3'],
    [100, 'n4'],
  ] as const)(
    'an administrator chooses n3, %i ms from all others, and %s leads in the end',
    LONG,
    async ([ms, leader]) => {
      const cluster = new TimedCluster({ changes: reconfigurationPlanWith() });
      cluster.delay = ({ from, to }) => ([from, to].includes('n3') ? ms : HOP_MS);
      await cluster.start();
      cluster.world.clients.administrator?.conclude(() => ({ first: 'n3' as NodeId }));
      await cluster.run(5_000, () => cluster.leader === 'n3');
      expect(cluster.leader).toBe('n3');
      await cluster.run(4_000);
      expect(cluster.leader).toBe(leader);
    },
  );

  test('a mistaken suspicion lets a faulty node force one election, and no second one', async () => {
    let lies = false;
    const trigger = { type: 'switch', isOn: () => lies } as const;
    const liar: TraitorPlan = {
      node: 3,
      attacks: [{ name: 'want-terms', trigger }],
      twin: false,
      rollsBack: false,
    };
    const cluster = await new TimedCluster({ traitors: [liar], clients: 0 }).start();
    // For a while, the link between n1 and n3 is slow.
    cluster.delay = ({ from, to }) => (from + to === 'n1n3' ? 200 : HOP_MS);
    await cluster.run(3_000);
    cluster.delay = () => HOP_MS;
    await cluster.run(10_000);
    expect(cluster.world.node(N1).status.suspicions).toMatchObject([{ voter: 'n3' }]);
    expect(cluster.elections).toBe(0);
    lies = true;
    await cluster.run(10_000);
    expect(cluster.elections).toBe(1);
  });
});
