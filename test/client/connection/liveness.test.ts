import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LivenessMonitor } from '../../../src/client/connection/liveness.ts';
import { clusterWithSession } from '../fake-cluster.ts';

const BROWSER = { bufferedBytes: 0, receivedBytes: null };
const NODE = { bufferedBytes: 0, receivedBytes: 0 };

/** A monitor whose connection is ticked by hand. */
class Link {
  nowMs = 0;
  probes = 0;
  readonly monitor = new LivenessMonitor();
  traffic: Parameters<LivenessMonitor['check']>[1];

  constructor(traffic: Link['traffic']) {
    this.traffic = traffic;
    this.monitor.onUp(0);
    this.monitor.check(0, traffic, null);
  }

  /** Lets a silence pass. Returns after how long the connection was replaced, or null if a frame ended the silence. */
  wait(silenceMs: number, askedAfterMs: number | null = null, tickMs = 250): number | null {
    const startMs = this.nowMs;
    const askedMs = startMs + (askedAfterMs ?? Infinity);
    while (this.nowMs - startMs < silenceMs) {
      this.nowMs += tickMs;
      const verdict = this.monitor.check(
        this.nowMs,
        this.traffic,
        askedMs <= this.nowMs ? askedMs : null,
      );
      if (verdict === 'probe') this.probes++;
      if (verdict !== 'dead') continue;
      this.monitor.onUp(this.nowMs);
      return this.nowMs - startMs;
    }
    this.monitor.onReceive(this.nowMs);
    return null;
  }
}

describe('L8', () => {
  test('every client gives a silent connection up within 30 s, after at most one probe', async () => {
    const traffic = fc.constantFrom(BROWSER, NODE, { ...NODE, bufferedBytes: 1_000_000 });
    const asked = fc.option(fc.nat(30_000));
    // A hidden tab ticks once a second.
    const tick = fc.integer({ min: 25, max: 1_000 });
    await fc.assert(
      fc.property(traffic, asked, tick, (kind, askedAfterMs, tickMs) => {
        const link = new Link(kind);
        expect(link.wait(60_000, askedAfterMs, tickMs)).toBeLessThanOrEqual(30_000);
        expect(link.probes).toBeLessThanOrEqual(1);
      }),
    );
  });

  test('a client that sees the pings of its node sends no probe', () => {
    const link = new Link(NODE);
    for (let pings = 0; pings < 10; pings++) expect(link.wait(11_000)).toBeNull();
    expect(link.probes).toBe(0);
  });

  test('a process that wakes up reads the answer to its probe before it decides', () => {
    const { monitor } = new Link(BROWSER);
    const verdicts = [3_600_000, 7_200_000].map((nowMs) => monitor.check(nowMs, BROWSER, null));
    monitor.onReceive(7_200_001);
    expect([...verdicts, monitor.check(7_202_000, BROWSER, null)]).toEqual([
      'probe',
      'alive',
      'alive',
    ]);
  });

  test.each([
    [25_000, 0],
    [60_000, 1],
    [200_000, 2],
  ])('a browser whose answers each take %i ms reconnects %i times in all', (takesMs, drops) => {
    const link = new Link(BROWSER);
    const results = Array.from({ length: 10 }, () => link.wait(takesMs, 0));
    expect(results.filter((result) => result !== null)).toHaveLength(drops);
  });

  test.each([
    ['gets', 9, null],
    ['does not get', 11, 27_000],
  ])('after a drop, a frame %s the longer timeout behind %i s of small ones', (_, small, ms) => {
    const link = new Link(BROWSER);
    expect(link.wait(40_000, 0)).toBe(27_000);
    for (let frames = 0; frames < small; frames++) link.wait(1_000, 0);
    expect(link.wait(40_000, 0)).toBe(ms);
  });

  test('a browser on a fast link notices each of several drops within 30 s', () => {
    const link = new Link(BROWSER);
    for (let drops = 0; drops < 3; drops++) {
      expect(link.wait(300_000, 0)).toBeLessThanOrEqual(30_000);
      expect(link.wait(300_000)).toBeLessThanOrEqual(30_000);
      for (let calls = 0; calls < 12; calls++) link.wait(1_000, 0);
    }
  });

  test('a node that has lost a query, and still pings, serves again after a probe', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.plan = () => [];
    await clock.failureOf(client.status(cluster.node(2).id));
    cluster.plan = () => [1];
    expect(client.missing).toHaveLength(1);
    await clock.advance(12_000);
    expect(client.missing).toEqual([]);
    expect(cluster.node(2).dials).toBe(1);
  });

  test('an idle browser keeps a link that answers its probes, and replaces one that does not', async () => {
    const { cluster, clock } = await clusterWithSession();
    for (const node of cluster.nodes) node.traffic = () => BROWSER;
    const { reads } = cluster.node(1);
    reads.length = 0;
    cluster.mute(2);
    await clock.advance(30_000);
    expect(cluster.nodes.map(({ dials }) => dials)).toEqual([1, 2, 1, 1]);
    expect(reads).toHaveLength(2);
  });
});
