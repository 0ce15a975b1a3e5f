import { expect, onTestFinished, test, vi } from 'vitest';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { clusterEventsBetween } from '../../src/health/events.ts';
import { NodeMonitor } from '../../src/monitoring/port/node-monitor.ts';
import { FakeMonitoredNode, NAMES } from '../monitoring/port/admin-port-fixture.ts';
import { CONTRADICTION } from './reports.ts';
import { healthHeadline } from '../../src/monitoring/dashboard/health.ts';

test('an outage is reported when it begins and when it ends', () => {
  const node = new FakeMonitoredNode();
  const before = node.overview();
  const missing = { node3: { forMs: 9_000 }, node4: { forMs: 9_000 } };
  node.said = { missing };
  const during = node.overview();
  const writes = (now: typeof before, then: typeof before | null) =>
    clusterEventsBetween(now, then).filter(({ type }) => type === 'writes');
  const [began] = writes(during, before);
  expect(began?.text).toMatch(/^writes are failing: 3 of 4/u);
  expect(began?.detail).toEqual({ cause: 'no-quorum' });
  expect(writes(during, during)).toEqual([]);
  expect(writes(before, during)).toMatchObject([{ text: 'writes succeed again' }]);
});

test('evidence, a divergence and the node that became faulty by it are reported once', () => {
  const node = new FakeMonitoredNode();
  const before = node.overview();
  expect(clusterEventsBetween(before, null).map(({ text }) => text)).toEqual([
    'node1 starts in term 5',
    'node1 leads term 5',
  ]);
  expect(clusterEventsBetween(node.overview(), before)).toEqual([]);
  node.said = { evidence: [{ ...CONTRADICTION, culprit: 'node4' }] };
  node.diverged = [{ node: 'node3' as NodeId, index: 64 }];
  const after = node.overview();
  expect(clusterEventsBetween(after, before).map(({ type, text }) => [type, text])).toEqual([
    ['member', expect.stringMatching(/^node4 is convicted \([0-9a-f]{4}\)$/u)],
    [
      'evidence',
      'node4 signed two AppendEntries of epoch 0, term 7 with different entries at index 412',
    ],
    ['divergence', 'node3 has a different state than a quorum at index 64'],
  ]);
  expect(clusterEventsBetween(node.overview(), after)).toEqual([]);
  // The node returned with another key.
  node.keySince = 1 as Epoch;
  expect(node.overview().evidence).toEqual([]);
});

test('G10: a node reports which standby replaced a voter, and again at its start until that is resolved', () => {
  const node = new FakeMonitoredNode();
  const before = node.overview();
  const node4 = 'node4' as NodeId;
  const voters = node.configuration.voters.filter((id) => id !== node4);
  node.configuration = { ...node.configuration, voters, suspended: [node4] };
  node.replaced = { node4: 'node5' };
  const after = node.overview();
  const exchange = {
    text: 'node5 has replaced node4 as a voter',
    detail: { node: node4, by: 'node5' },
  };
  expect(clusterEventsBetween(after, before)).toContainEqual({ type: 'exchange', ...exchange });
  expect(clusterEventsBetween(node.overview(), after)).toEqual([]);
  expect(clusterEventsBetween(after, null).map(({ type }) => type)).toContain('exchange');
  // G9: a dead node that came back is a standby, and needs no action.
  const standbys = [node4];
  node.configuration = { ...node.configuration, suspended: [], standbys };
  expect(clusterEventsBetween(node.overview(), null).map(({ type }) => type)).not.toContain(
    'exchange',
  );
});

test('a term that begins with a change of the configuration names it', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [node, monitor] = [new FakeMonitoredNode(), new NodeMonitor(NAMES)];
  monitor.begin(node, (error) => expect.fail(String(error)));
  const publish = vi.spyOn(monitor.events, 'publish');
  node.configuration = { ...node.configuration, epoch: 1 as Epoch, administrators: 2 };
  for (const epoch of [0, 1, 2]) {
    node.said = { epoch };
    vi.advanceTimersByTime(2_000);
  }
  expect(publish.mock.calls.flatMap(([{ type, text }]) => (type === 'term' ? text : []))).toEqual([
    'term 5 began with a change: 2 administrators must sign a change',
    'term 5 began',
  ]);
});

/** Starts a monitor of a node that reaches no peer. */
function startAlone() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [node, monitor] = [new FakeMonitoredNode(), new NodeMonitor(NAMES)];
  const alone = {
    missing: { node2: { forMs: 2_000 }, node3: { forMs: 2_000 }, node4: { forMs: 2_000 } },
  };
  node.said = alone;
  const { mock } = vi.spyOn(monitor.events, 'publish');
  monitor.begin(node, (error) => expect.fail(String(error)));
  const alarms = () =>
    mock.calls.map(([{ type }]) => type).filter((type) => type === 'writes' || type === 'member');
  const headline = () => healthHeadline(monitor.latest!.overview);
  return { node, monitor, alone, alarms, headline };
}

test('an ordinary start raises no alarm, but an outage right after it does', () => {
  const { node, monitor, alone, alarms, headline } = startAlone();
  vi.advanceTimersByTime(3_000);
  expect(headline()).toBe('node1 is starting');
  expect(monitor.latest?.overview.notReady).not.toEqual([]);
  node.said = {};
  vi.advanceTimersByTime(1_000);
  expect([alarms(), headline()]).toEqual([[], 'All is well']);
  node.said = alone;
  vi.advanceTimersByTime(500);
  expect(alarms()).toContain('writes');
});

test('a node that finds no quorum raises the alarm after ten seconds', () => {
  const { alarms, headline } = startAlone();
  vi.advanceTimersByTime(9_500);
  expect(alarms()).toEqual([]);
  vi.advanceTimersByTime(500);
  expect(alarms()).toEqual(['member', 'member', 'member', 'writes']);
  expect(headline()).toBe(
    'Writes are failing, as node1 sees it: no quorum. Bring back 2 of node2, node3 and node4',
  );
});
