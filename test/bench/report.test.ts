/** Tests that pages and texts show every result, and escape everything that could run. */
import { describe, expect, test } from 'vitest';
import { computeFigures } from '../../bench/figures/figures.ts';
import { summarizeLatency } from '../../bench/figures/statistics.ts';
import { renderReportPage } from '../../bench/html/page.ts';
import { findReport, REPORTS, reportSections } from '../../bench/reports/index.ts';
import { describeBatching } from '../../bench/reports/ratios.ts';
import { BENCH_RESULT_FORMAT, makeBenchResult } from '../../bench/run/result.ts';
import type { BenchResult, MeasuredRow } from '../../bench/run/result.ts';
import { splitTable } from '../../bench/text/table.ts';
import { earlierRunSection, formatTerminalReport } from '../../bench/text/terminal.ts';
import {
  closedLoopWorkload,
  IDLE_WORKLOAD,
  openLoopWorkload,
  withClientKeys,
} from '../../bench/workloads.ts';

const HOSTILE = '<img src=x onerror=alert(1)>';

const ABSENCE = {
  workload: closedLoopWorkload('put', 64, 200),
  puts: 1_500,
  awaySeconds: 10,
  backMs: 7_000,
  perSecondBack: 130,
  perSecondAfter: 150,
  longestMs: 1_250,
  memory: { ownBytes: 210 * 2 ** 20, mappedBytes: 95 * 2 ** 20 },
  disk: [1, 2].map((factor) => ({ log: factor * 1e8, state: 3e7, snapshots: 6e7 })),
};

const COPIES = {
  workload: closedLoopWorkload('put', 64, 1_000),
  before: [150, 160],
  between: [155],
  restoreSeconds: 20,
  serveSeconds: 9,
  atRest: { seconds: 12, bytes: 1.5e9, newBytes: 1.5e9 },
  first: { seconds: 30, bytes: 1.5e9, newBytes: 1.5e9, puts: [130] },
  next: { seconds: 5, bytes: 1.5e9, newBytes: 2e7, puts: [140] },
  unchanged: { seconds: 2, bytes: 1.5e9, newBytes: 4e6 },
};

const LONGEST_STEP = '+ second phase, certificates, proven elections';

const LINKS = { delayMs: 40, directMs: 0.1, relayMs: 0.4, distantMs: 81 };

function measurement(factor: number): MeasuredRow['rounds'][number] {
  const one = {
    leads: false,
    cpuUs: 1e6,
    writtenBytes: 4096,
    diskBytes: 2048,
    rssBytes: 2 ** 27,
    peakBytes: 2 ** 27,
    loopDelayMs: 5,
  };
  return {
    seconds: 5,
    operations: 5_000,
    perSecond: 1_000 * factor,
    failed: 0,
    failure: null,
    open: null,
    terms: 0,
    othersCores: 0.01,
    stealCores: 0,
    latency: summarizeLatency([1, 2, 3, 40].map((ms) => ms * factor)),
    processes: [
      { ...one, name: 'node1', role: 'node', leads: true, counters: { syncs: 100, framesOut: 10 } },
      { ...one, name: 'node2', role: 'node', counters: { syncs: 100, framesOut: 10 } },
      { ...one, name: 'load', role: 'load', counters: null, loopDelayMs: null },
    ],
  };
}

function rowOf(id: string, label: string, workload: MeasuredRow['workload']): MeasuredRow {
  const rounds = [measurement(1), measurement(1.5), measurement(2)];
  const subject = { id, label, nodes: Number(id.split(':')[1]) };
  return { id: `${id} ${workload.id}`, subject, workload, rounds, figures: computeFigures(rounds) };
}

function resultOf(report: string): BenchResult {
  const closedLoads = [closedLoopWorkload('put', 1, 200), closedLoopWorkload('put', 64, 200)];
  const loads = [
    IDLE_WORKLOAD,
    ...closedLoads,
    openLoopWorkload(500, 200),
    openLoopWorkload(900, 200),
  ];
  const rows = ['raft:3', 'tangaroa:4'].flatMap((id) =>
    (report === 'workloads' ? loads : closedLoads).map((load) =>
      rowOf(id, `${id} ${HOSTILE}`, load),
    ),
  );
  const kills = [800, 900, 1_000].map((outageMs) => ({ node: 'n', outageMs, catchUpMs: 100 }));
  const throttles = [{ node: 'n', replacedMs: 2_000, beforePerSecond: 200, afterPerSecond: 180 }];
  const subject = { id: 'tangaroa:4', label: HOSTILE, nodes: 4 };
  return makeBenchResult(
    {
      rows: report === 'failover' ? [] : rows,
      outages: report === 'failover' ? [{ subject, kills, throttles }] : [],
      ...(report === 'snapshots' ? { absences: [{ subject, ...ABSENCE }] } : {}),
      ...(report === 'wan' ? { links: LINKS } : {}),
      ...(report === 'backups' ? { copies: [{ subject, ...COPIES }] } : {}),
      failures: [{ where: 'row', round: 2, message: HOSTILE }],
      yardsticks: null,
      notes: [HOSTILE],
    },
    {
      report,
      loadAtEnd: 0.5,
      ended: '2020-01-01T00:00:00Z',
      isLate: false,
      pace: { rounds: 3, seconds: 5, warmUpSeconds: 1 },
      machine: {
        cpu: HOSTILE,
        cores: 2,
        memoryGib: 8,
        system: 'linux x64',
        node: '20.19.0',
        commit: 'abc',
        date: '2020-01-01T00:00:00Z',
        loadAtStart: 0.1,
      },
    },
  );
}

const told = (result: BenchResult) => {
  const report = findReport(result.report);
  return {
    title: report.title,
    lead: report.lead(result),
    sections: reportSections(result),
  };
};

describe.each(REPORTS.map(({ name }) => name))('%s', (name) => {
  const result = resultOf(name);

  test('the page has every plot', () => {
    const page = renderReportPage(told(result), result);
    expect(page).not.toContain('<img');
    expect(page).not.toMatch(/<script|https?:|url\(|@import/u);
    expect(page).not.toMatch(/NaN|undefined|Infinity/u);
    const plots = told(result).sections.filter(({ plot }) => plot !== undefined);
    expect(plots.length).toBeGreaterThan(0);
    expect(page.match(/<svg |class="bars"/gu)).toHaveLength(plots.length);
  });

  test('the text names the failures', () => {
    const text = formatTerminalReport(told(result), result);
    expect(text).toContain('FAILED in round 2: row');
    expect(text).not.toMatch(/NaN|undefined|Infinity/u);
    const figure = name === 'failover' ? '1,000' : '1,500';
    expect(text).toContain(figure);
  });

  test('the text fits 100 columns', () => {
    const rows = result.rows.map((row) => ({
      ...row,
      subject: { ...row.subject, label: name === 'ablation' ? LONGEST_STEP : 'Tangaroa, 13 nodes' },
    }));
    const lines = formatTerminalReport(told({ ...result, rows }), result).split('\n');
    expect(lines.filter((line) => line.length > 100)).toEqual([]);
  });

  test('a result without measurements has a page and a text', () => {
    const empty = { ...result, rows: [], outages: [] };
    expect(renderReportPage(told(empty), empty)).toContain('<h1>');
    expect(formatTerminalReport(told(empty), empty)).toContain('FAILED');
  });
});

test.each(['overhead', 'ablation', 'scale', 'peers', 'etcd-api', 'wan', 'reads'])(
  'the conclusion of %s names what it compares, and has a ratio',
  (name) => {
    const { lead } = told(resultOf(name));
    for (const part of ['raft:3', 'tangaroa:4', '× 1.00']) expect(lead).toContain(part);
  },
);

test('the conclusion of failover names each subject, also in results without a throttled leader', () => {
  const result = resultOf('failover');
  const [ours] = result.outages;
  const kills = [{ node: 'n', outageMs: 1_500, catchUpMs: 100 }];
  const outages = [
    { ...ours, subject: { id: 'tangaroa:4', label: 'Tangaroa, 4 nodes', nodes: 4 } },
    { subject: { id: 'etcd:3', label: 'etcd, 3 nodes', nodes: 3 }, kills },
  ] as BenchResult['outages'];
  expect(told({ ...result, outages }).lead).toBe(
    'Median outage after the leader is killed: 900 ms (Tangaroa, 4 nodes), 1,500 ms (etcd, 3 nodes). ' +
      'Throughput with a throttled leader: 90 % (Tangaroa, 4 nodes).',
  );
});

test('a wide table is split, and each part names the rows', () => {
  const columns = ['', 'aaaa', 'bbbb', 'cccc'].map((title) => ({ title }));
  const parts = splitTable({ columns, rows: [['a long heading'], ['row', '1', '2', '3']] }, 15);
  expect(parts.map(({ rows }) => rows)).toEqual([
    [['a long heading'], ['row', '1', '2']],
    [['a long heading'], ['row', '3']],
  ]);
});

test('the chart of the ablation has a bar for each step and load, and escapes their names', () => {
  const chart = findReport('ablation').chart?.(resultOf('ablation')) ?? '';
  expect(chart.match(/<rect /gu)).toHaveLength(1 + 2 * 4);
  expect(chart).not.toMatch(/<img|NaN/u);
});

test('the cost of watches is the median of the ratios within each round', () => {
  const load = closedLoopWorkload('put', 256, 200);
  const without = rowOf('tangaroa:4', 'without', load);
  const rounds = [measurement(0.9), measurement(0.75), measurement(1.9)];
  const rows = [without, { ...rowOf('quiet-watches:4', 'with', load), rounds }];
  expect(told({ ...resultOf('watches'), rows }).lead).toContain('× 0.90');
});

test('notes about a busy machine and a late end come before the figures', () => {
  const result = resultOf('overhead');
  const busy = { ...result.machine, loadAtStart: 3 };
  const run = { ...result, machine: busy, isLate: true };
  expect(makeBenchResult(result, run).notes).toEqual([
    expect.stringContaining('was busy before the run'),
    expect.stringContaining('--minutes'),
    HOSTILE,
  ]);
  expect(result.format).toBe(BENCH_RESULT_FORMAT);
});

test('compared with a run of half the speed, every rate is marked as better', () => {
  const result = resultOf('overhead');
  const slower = result.rows.map((row) => ({
    ...row,
    figures: { ...row.figures, perSecond: { median: 500, min: 400, max: 600 } },
  }));
  const { table } = earlierRunSection({ ...result, rows: slower }, result);
  const rates = (table?.rows ?? []).filter((row) => row[0] === 'ops/s');
  expect(rates).toHaveLength(result.rows.length);
  for (const row of rates) expect(row.slice(5)).toEqual(['× 3.00', 'better']);
  const others = (table?.rows ?? []).filter((row) => row.length > 1 && row[0] !== 'ops/s');
  for (const row of others) expect(row.at(-1)).toBe('');
});

test('the report says how many puts may share a signature', () => {
  const row = (inFlight: number, clients: number) =>
    rowOf('tangaroa:4', '', { ...closedLoopWorkload('put', inFlight, 200), clients });
  expect(describeBatching([row(1, 1), row(256, 1), row(1_000, 4)])).toMatch(/^Up to 256 puts/u);
  expect(describeBatching([row(64, 64)])).toBe('Every put in flight has its own client.');
});

test('the same load from one and from many client keys has two columns', () => {
  const load = closedLoopWorkload('put', 64, 200);
  const loads = [load, withClientKeys(load, 64), closedLoopWorkload('put', 256, 200)];
  const rows = ['cometbft:4', 'tangaroa:4'].flatMap((id) => loads.map((one) => rowOf(id, id, one)));
  const { lead, sections } = told({ ...resultOf('peers'), rows });
  const [rates, guarantees] = sections.map(({ table }) => table);
  expect(rates?.columns.map(({ title }) => title).slice(2)).toEqual([
    '64 in flight',
    '64 in flight, 64 client keys',
    '256 in flight',
  ]);
  const cells = ['1 of any kind', '1,500/s', '1,500/s', '1,500/s'];
  expect(rates?.rows).toEqual([
    ['cometbft:4', ...cells],
    ['tangaroa:4', ...cells],
  ]);
  expect(guarantees?.rows.map(([name]) => name)).toEqual(['cometbft:4', 'tangaroa:4']);
  expect(lead).toContain(
    'tangaroa:4, compared with cometbft:4: operations per second × 1.00 (put 200 B, 64 in flight), × 1.00 (64 in flight, 64 client keys), × 1.00 (256 in flight).',
  );
});

test('the report of puts over distant links shows the time that the links do not explain', () => {
  const [section] = told(resultOf('wan')).sections;
  const cells = section?.table?.rows.map((row) => row.slice(1, -1));
  // The median is 3 ms, although four delays of 40 ms are needed.
  expect(cells).toEqual([
    ['3.00', '2.00–4.00', '60.0', '0.1', '4', '-157'],
    ['3.00', '2.00–4.00', '60.0', '0.1', '4', '-157'],
  ]);
});
