/** Tests the alerts of docs/alerts.yaml with Prometheus and the metrics of nodes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import { FakeMonitoredNode } from '../monitoring/port/admin-port-fixture.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { CONTRADICTION, NODES } from '../health/reports.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { scrape } from './scraped.ts';

const promtool = findTool('promtool');
const why = promtool === null ? ': SKIPPED, no promtool in PATH (apt-get install prometheus)' : '';

/**
 * `down`: scrapes fail. `opening`: the node only has metrics of its process. A list: the peers that the node does not
 * reach.
 */
type State =
  | 'down'
  | 'opening'
  | 'sees a liar'
  | 'has a log ahead'
  | 'has a hanging disk'
  | 'sees a stuck voter'
  | 'sees a replaced liar'
  | readonly string[];

const WELL_MINUTES = 10;
const TROUBLED_MINUTES = 30;

/** The series of a cluster that worked for ten minutes, and is in this state since. */
async function seriesOf(states: readonly State[], job = 'tangaroa'): Promise<readonly object[]> {
  const all = states.map(async (state, at) => {
    const [before, after] = await Promise.all([said([], at), said(state, at)]);
    const target = `job="${job}", instance="${NODES[at]}"`;
    const isUp = Number(state !== 'down');
    return [
      { series: `up{${target}}`, values: `1x${WELL_MINUTES} ${isUp}x${TROUBLED_MINUTES}` },
      ...[...new Set([...before.keys(), ...after.keys()])].map((series) => {
        const then = after.get(series);
        const next = then === undefined ? 'stale' : `${then}x${TROUBLED_MINUTES}`;
        return {
          series: series.replace('{', `{${target}, `),
          values: `${before.get(series) ?? '_'}x${WELL_MINUTES} ${next}`,
        };
      }),
    ];
  });
  return (await Promise.all(all)).flat();
}

async function said(state: State, at: number): Promise<ReadonlyMap<string, string>> {
  if (state === 'down' || state === 'opening') return new Map();
  const node = new FakeMonitoredNode();
  if (state === 'sees a replaced liar') {
    const [node1, node2, node3, node4] = NODES;
    const lists = { voters: [node1, node2, node4], suspended: [node3] };
    node.configuration = { ...node.configuration, ...lists } as Configuration;
    node.replaced = { node3: 'node5' };
  }
  if (state === 'has a log ahead') node.said = { timeMs: Date.now() + 86_400_000 };
  else if (state === 'has a hanging disk')
    node.said = { rest: { diskStall: { database: 'log', forMs: 60_000 } } };
  else if (state === 'sees a stuck voter')
    node.said = { rest: { stuckVoters: [{ node: 'node4', forMs: 60_000 }] } };
  else
    node.said =
      typeof state === 'string'
        ? { evidence: [{ ...CONTRADICTION, culprit: 'node3' }] }
        : { missing: Object.fromEntries(state.map((id) => [id, { forMs: 60_000 }])) };
  const lines = (await scrape(node, NODES[at])).matchAll(
    /^(tangaroa_(?:ready|voters|evidence|has_leader|member_suspended|log_ahead_seconds|disk_stall_seconds)\{.*\}) (\S+)$/gmu,
  );
  return new Map([...lines].map(([, series = '', value = '']) => [series, value]));
}

const GONE = ['node3', 'node4'];
const CASES: readonly (readonly [string, readonly State[], readonly string[]])[] = [
  ['all is well', [[], [], [], []], []],
  ['one node is down', [['node4'], ['node4'], ['node4'], 'down'], ['HasNoReserve', 'NodeDown']],
  ['all nodes are down', ['down', 'down', 'down', 'down'], ['CannotWrite', 'NodeDown']],
  ['no quorum', [GONE, GONE, 'down', 'down'], ['CannotWrite', 'HasNoReserve', 'NodeDown']],
  ['all nodes open their files', ['opening', 'opening', 'opening', 'opening'], ['CannotWrite']],
  [
    'one node is cut off',
    [['node4'], ['node4'], ['node4'], ['node1', 'node2', 'node3']],
    ['HasNoReserve'],
  ],
  ['a link is cut', [['node2'], ['node1'], [], []], []],
  ['a node lies', ['sees a liar', 'sees a liar', [], 'sees a liar'], ['HasNoReserve', 'NodeLies']],
  [
    'a standby votes in the place of a node that lied',
    ['sees a replaced liar', 'sees a replaced liar', 'sees a replaced liar', 'sees a liar'],
    ['NodeReplaced'],
  ],
  [
    'a disk hangs',
    [...Array<State>(3).fill('sees a stuck voter'), 'has a hanging disk'],
    ['DiskStalled', 'HasNoReserve'],
  ],
  ['the log is ahead', Array<State>(4).fill('has a log ahead'), ['LogAhead']],
  ['one clock is behind', ['has a log ahead', [], [], []], []],
  ['nothing is scraped', [], ['CannotWrite']],
];

test.skipIf(promtool === null)(`alerts that fire${why}`, async () => {
  // A healthy cluster of the same name, in another job, silences no alert.
  const healthy = await seriesOf([[], [], [], []], 'tangaroa-staging');
  const tests = CASES.map(async ([name, states, alerts]) => ({
    name,
    interval: '1m',
    input_series: [...(await seriesOf(states)), ...(states.length > 0 ? healthy : [])],
    promql_expr_test: [
      {
        expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: `${WELL_MINUTES + TROUBLED_MINUTES - 1}m`,
        exp_samples: alerts.map((alert) => ({
          labels: `{alertname="Tangaroa${alert}"}`,
          value: 1,
        })),
      },
    ],
  }));
  const folder = mkdtempSync(path.join(tmpdir(), 'tangaroa-alerts-'));
  const file = path.join(folder, 'alerts.json');
  const rules = {
    rule_files: [path.join(REPO_ROOT, 'docs/alerts.yaml')],
    evaluation_interval: '1m',
  };
  try {
    writeFileSync(file, JSON.stringify({ ...rules, tests: await Promise.all(tests) }));
    const output = execFileSync(promtool ?? '', ['test', 'rules', file], { encoding: 'utf8' });
    expect(output).toContain('SUCCESS');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
