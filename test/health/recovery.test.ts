/** A node reports that writes succeed again only on proof that a quorum works. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { nodeHealth } from '../../src/health/cluster-view.ts';
import { diagnoseStall } from '../../src/health/stalled.ts';
import { NodeMonitor } from '../../src/monitoring/port/node-monitor.ts';
import { FakeMonitoredNode, NAMES } from '../monitoring/port/admin-port-fixture.ts';
import { viewOf, type ReportOverrides } from './reports.ts';

const NOW_MS = 1_800_000_000_000;
const DOWN = { forMs: 9_000 };
const NO_QUORUM = { missing: { node3: DOWN, node4: DOWN } };

/** The links of a node whose peers `silent` were last heard so long ago. Their links closed `closedAgoMs` ago. */
function silentFor(silent: readonly string[], lastHeardAgoMs: number | null, closedAgoMs?: number) {
  const missing = closedAgoMs === undefined ? undefined : { forMs: closedAgoMs };
  const links = ['node1', 'node2', 'node3', 'node4'].map((peer) =>
    silent.includes(peer)
      ? { peer, connected: missing === undefined, lastHeardAgoMs, missing }
      : { peer, connected: true, lastHeardAgoMs: 20 },
  );
  return { rest: { links } };
}

/** Shows a monitor each report for 1.5 s. Returns its readiness at each poll, and its events about writes. */
function observe(...reports: readonly ReportOverrides[]) {
  vi.useFakeTimers({ now: NOW_MS });
  onTestFinished(() => void vi.useRealTimers());
  const [node, monitor] = [new FakeMonitoredNode(), new NodeMonitor(NAMES)];
  const { mock } = vi.spyOn(monitor.events, 'publish');
  node.said = reports[0]!;
  monitor.begin(node, (error) => expect.fail(String(error)));
  const phases = reports.map((said) => {
    node.said = said;
    const polls = [1, 2, 3].map(() => {
      vi.advanceTimersByTime(500);
      return monitor.latest?.overview.notReady.length === 0 ? 'R' : '.';
    });
    return polls.join('');
  });
  const events = mock.calls.flatMap(([{ type, text }]) => (type === 'writes' ? text : []));
  return [phases.join(' '), events.filter((text) => text === 'writes succeed again').length];
}

test('frozen peers do not come back when their silent links are closed', () => {
  const frozen = ['node3', 'node4'];
  const phases = [silentFor(frozen, 5_500), silentFor(frozen, 6_200, 200), NO_QUORUM];
  expect(observe({}, ...phases, {})).toEqual(['RRR ... ... ... RRR', 1]);
});

test.each(['node1', 'node3'])('nor does the frozen %s for status, why and the metrics', (id) => {
  const view = viewOf({ node2: silentFor([id, 'node4'], 6_200, 200) });
  expect(nodeHealth(view, id as NodeId)).toEqual({
    state: 'silent',
    fault: 'has been unreachable from node2 for 6 s',
  });
  expect(diagnoseStall(view, view)?.code).toBe('no-quorum');
});

test('a link that has just broken is no outage', () => {
  expect(observe({}, silentFor(['node3', 'node4'], 900, 200), {})).toEqual(['RRR RRR RRR', 0]);
});

test('a node that starts beside two frozen ones is never ready', () => {
  expect(observe(silentFor(['node3', 'node4'], null, 200), NO_QUORUM)).toEqual(['... ...', 0]);
});

test('a new leader is no recovery until it commits, as on links that drop its entries', () => {
  const elected = { term: 6, leader: 'node2', accepted: 812 };
  expect(observe({}, { leader: null }, elected, { ...elected, committed: 812 })).toEqual([
    'RRR ... ... RRR',
    1,
  ]);
});

test('catching up with old entries is no recovery', () => {
  const caughtUp = { ...NO_QUORUM, committed: 900, timeMs: NOW_MS };
  expect(observe({}, NO_QUORUM, caughtUp)).toEqual(['RRR ... ...', 0]);
});

test('a new entry is a recovery, even if this node reaches only the leader', () => {
  const committing = { ...NO_QUORUM, committed: 900, timeMs: NOW_MS + 3_400 };
  expect(observe({}, NO_QUORUM, committing)).toEqual(['RRR ... RR.', 1]);
});
