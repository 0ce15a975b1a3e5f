/**
 * Tests that pages and texts show every result, and escape everything that could run.
 *
 * @module-tag long
 */
import { describe, expect, test } from 'vitest';
import { parseBenchArguments } from '../../bench/arguments.ts';
import { parseSubject } from '../../bench/cluster/subjects.ts';
import { renderReportPage } from '../../bench/html/page.ts';
import { findReport, planReport, REPORTS } from '../../bench/reports/index.ts';
import { pairsBySize } from '../../bench/reports/sizes.ts';
import { describeClients, rowRatio } from '../../bench/reports/ratios.ts';
import {
  EMPTY_REPORT_DATA,
  makeBenchResult,
  summarizeRounds,
  type BenchResult,
} from '../../bench/run/result.ts';
import { formatCsv } from '../../bench/text/csv.ts';
import { formatRatio } from '../../scripts/lib/text/format.ts';
import { splitTable } from '../../scripts/lib/text/table.ts';
import { closedLoopWorkload, openLoopWorkload, withClients } from '../../bench/workloads.ts';
import { measurement, resultOf, rowOf, textOf, viewOf } from './results.ts';

const LONGEST_STEP = '+ second phase, proven elections, snapshots';

describe.each(REPORTS.map(({ name }) => name))('%s', (name) => {
  const result = resultOf(name);

  test('the page has every plot', () => {
    const page = renderReportPage(viewOf(result), result);
    expect(page).not.toContain('<img');
    // The name of SVG's namespace loads nothing.
    expect(page.replaceAll('xmlns="http://www.w3.org/2000/svg"', '')).not.toMatch(
      /<script|https?:|url\(|@import/u,
    );
    expect(page).not.toMatch(/NaN|undefined|Infinity/u);
    const plots = viewOf(result).sections.filter(({ plot }) => plot !== undefined);
    expect(plots.length).toBeGreaterThan(0);
    expect(page.match(/<svg |class="bars"/gu)).toHaveLength(plots.length);
  });

  test('the text names the failures', () => {
    const text = textOf(result);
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
    const lines = textOf({ ...result, rows }).split('\n');
    expect(lines.filter((line) => line.length > 100)).toEqual([]);
  });

  test('a result without measurements has a page and a text', () => {
    const empty = { ...result, rows: [], outages: [], absences: [], copies: [] };
    expect(renderReportPage(viewOf(empty), empty)).toContain('<h1>');
    expect(textOf(empty)).toContain('FAILED');
  });
});

/** A result with the rows that a command plans. Each subject is faster than the one before it. */
async function plannedResult(...args: string[]): Promise<BenchResult> {
  const options = parseBenchArguments(
    args,
    REPORTS.map(({ name }) => name),
  );
  const { rows } = await planReport(findReport(options.report), options);
  const ids = [...new Set(rows.map(({ subject }) => subject.id))];
  const measured = rows.map(({ subject, workload }) =>
    rowOf(
      subject.id,
      subject.label,
      workload,
      [1, 1.5, 2].map((factor) => factor * (1 + ids.indexOf(subject.id))),
    ),
  );
  return { ...resultOf(options.report), rows: measured, failures: [], notes: [] };
}

test.for([
  'workloads',
  'overhead',
  'ablation',
  'scale',
  'peers --subjects raft:3,etcd:3,cometbft:4,tangaroa:4',
  'wan',
  'reads',
  'receipts',
])('the report %s fits on two screens', async (line) => {
  const lines = textOf(await plannedResult(...line.split(' ')), false).split('\n');
  expect(lines.length).toBeLessThanOrEqual(80);
});

test('the conclusion names what it compares, with a confidence interval', async () => {
  const { lead } = viewOf(await plannedResult('--quick', '--in-flight=64'));
  expect(lead).toBe(
    'Tangaroa, 4 nodes, compared with plain Raft, 3 nodes: throughput × 2.00 (2.00–2.00) with 64 in flight.',
  );
});

test.for([
  ['--rates=500 --subjects=raft:3,tangaroa:4', /nodes: median latency × 2\.00/u],
  ['--rates=500 --in-flight=8 --subjects=raft:3,tangaroa:4', /throughput × [^×]* 8 in flight\.$/u],
  ['--rates=500', /nodes: 1,500 operations a second, with a median latency/u],
] as const)(
  'the conclusion of %s takes no offered rate for a limit',
  async ([line, conclusion]) => {
    expect(viewOf(await plannedResult(...line.split(' '))).lead).toMatch(conclusion);
  },
);

test('peers and failover say that etcd’s client does not batch', async () => {
  const peers = await plannedResult('peers', '--subjects=etcd:3,tangaroa:4');
  expect(viewOf(peers).lead).toContain('does not batch');
  const { subject, workload } = peers.rows[0]!;
  const failover = resultOf('failover');
  const outages = [{ ...failover.outages[0]!, subject, workload }];
  expect(textOf({ ...failover, outages })).toMatch(/does\snot\sbatch/u);
});

test('rounds are paired by their numbers, also if one of them failed', () => {
  const load = closedLoopWorkload('put', 1, 200);
  const base = rowOf('raft:3', '', load, [1, 2, 4]);
  const other = rowOf('tangaroa:4', '', load, [0.5, 1, 2]);
  const ratio = rowRatio([base, { ...other, rounds: other.rounds.slice(1) }], 'perSecond');
  expect(formatRatio(ratio)).toBe('0.50 (0.50–0.50)');
});

test.for([
  [[0.9, 1.7, 1.9], 'not significant', ') ~'],
  [[0.5], 'no confidence interval', '0.50 (no interval)  '],
] as const)('with the rounds %j, the conclusion claims no difference', ([factors, text, cell]) => {
  const load = closedLoopWorkload('put', 1, 200);
  const rows = [rowOf('raft:3', 'a', load), rowOf('tangaroa:4', 'b', load, factors)];
  const result = { ...resultOf('overhead'), rows };
  expect(viewOf(result).lead).toContain(text);
  expect(/^put 200 B, 1 in flight +0\..{20}/mu.exec(textOf(result, false))?.[0]).toContain(cell);
});

test.for([
  ['workloads --subjects raft:3', /sign/u],
  ['overhead --subjects etcd:3,etcd-api:4', /library|signature/u],
  ['overhead --reads 50', /puts per|per put|one put|a put\b(?!.*had not)/iu],
  ['scale --subjects raft:3,raft:5', /proof|signature/u],
] as const)('%s does not say %s', async ([line, untrue]) => {
  const { lead, sections } = viewOf(await plannedResult(...line.split(' ')));
  expect([lead, ...sections.flatMap(({ title, text }) => [title, text])].join(' ')).not.toMatch(
    untrue,
  );
});

test.for([
  [[0.5, 0.75, 1], 'kept'],
  [[0.01, 0.015, 0.02], 'MISSED'],
  [[0.05, 0.15, 0.4], 'undecided'],
] as const)('receipts at the speeds %j: the limit is %s', ([factors, verdict]) => {
  const rows = [
    rowOf('tangaroa:4', '', closedLoopWorkload('put', 64, 200)),
    rowOf('tangaroa:4', '', closedLoopWorkload('put-receipt', 64, 200), factors),
  ];
  expect(textOf({ ...resultOf('receipts'), rows })).toContain(`at least × 0.1: ${verdict}`);
});

test('the conclusion of failover names each subject, also in results without a throttled leader', () => {
  const result = resultOf('failover');
  const [ours] = result.outages;
  const kills = [{ node: 'n', outageMs: 1_500, catchUpMs: 100 }];
  const outages = [
    { ...ours, subject: { id: 'tangaroa:4', label: 'Tangaroa, 4 nodes', nodes: 4 } },
    { subject: { id: 'etcd:3', label: 'etcd, 3 nodes', nodes: 3 }, kills },
  ] as BenchResult['outages'];
  expect(viewOf({ ...result, outages }).lead).toBe(
    'Median outage after the leader is killed: 900 ms (Tangaroa, 4 nodes), 1,500 ms (etcd, 3 nodes); ' +
      'after it hangs: 1,300 ms (Tangaroa, 4 nodes). ' +
      'Throughput with a throttled leader: × 0.90 (no confidence interval) on Tangaroa, 4 nodes.',
  );
});

test('failover shows the hang beside the kill, and says why they differ', () => {
  const result = resultOf('failover');
  expect(textOf(result)).toMatch(
    /Only\sTangaroa\sreacts\sto\sthe\sclosed[^]*killed +3 +800 [^]*hung +3 +1,200 /u,
  );
  expect(formatCsv(result)).toMatch(
    /,outageMs,catchUpMs,hungNode,hangOutageMs,hangCatchUpMs\r\n.*,800,100,n,1200,100\r\n/u,
  );
});

test.for([
  [
    'raft:3 raft:5 raft:7 raft:9 tangaroa:4 tangaroa:7 tangaroa:10 tangaroa:13',
    'tangaroa:4/raft:3 tangaroa:7/raft:5 tangaroa:7/raft:7 tangaroa:10/raft:7 tangaroa:13/raft:9',
  ],
  [
    'raft:3 raft:4 tangaroa:4 raft:5 raft:7 tangaroa:7',
    'tangaroa:4/raft:3 tangaroa:4/raft:4 tangaroa:7/raft:5 tangaroa:7/raft:7',
  ],
  ['etcd:3 etcd:7 etcd-api:4 etcd-api:10', 'etcd-api:4/etcd:3 etcd-api:10/etcd:7'],
  ['tangaroa:4 tangaroa:7 tangaroa:10', 'tangaroa:7/tangaroa:4 tangaroa:10/tangaroa:4'],
] as const)('of %s, these are compared: %s', ([ids, expected]) => {
  const pairs = pairsBySize(ids.split(' ').map((id) => parseSubject(id)));
  expect(pairs.map(({ base, other }) => `${other}/${base}`).join(' ')).toBe(expected);
});

test.for([
  ['scale', [4, 4]],
  ['scale --quick', [2, 2]],
  ['overhead', [3, 2]],
] as const)('%s draws a line for each protocol, by tolerated faults', async ([line, dots]) => {
  const { sections } = viewOf(await plannedResult(...line.split(' ')));
  for (const figure of ['Throughput', 'Latency', 'CPU time', 'The busiest thread', 'Frames']) {
    const title = `${figure}, by tolerated faults: put 200 B, 1 in flight`;
    const plot = sections.find((section) => section.title === title)!.plot!();
    const count = (name: string) =>
      plot.match(new RegExp(`>${name}: [\\d.,]+ at \\d faults`, 'gu'))?.length;
    expect([count('plain Raft'), count('Tangaroa')]).toEqual(dots);
  }
});

test('a chart with one dot for each series has bars, and no chart has an empty band', async () => {
  const single = await plannedResult('overhead', '--subjects=raft:3,tangaroa:4', '--in-flight=1');
  expect(renderReportPage(viewOf(single), single)).not.toContain('<svg');
  // Too few samples for a 99th percentile leave its series without points.
  const quick = await plannedResult('--quick');
  const page = renderReportPage(viewOf(quick), quick);
  expect([page.includes('class="band'), page.includes('d="Z"')]).toEqual([true, false]);
});

test('the columns of ratios are headed with ×, and the busiest thread is called a bound', async () => {
  const text = textOf(await plannedResult('--quick'), false);
  expect(text).toMatch(/× ops\/s +× p50 ms +× CPU µs\/op[^]*× thread µs\/op/u);
  expect(text).toMatch(/a\sbound\sfrom\sone\smachine/u);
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

test('a run that ended early gives the rounds that it measured', () => {
  const result = resultOf('overhead');
  const rows = result.rows.map((row, at) => ({
    ...row,
    rounds: row.rounds.slice(0, at === 0 ? 2 : 3),
  }));
  const run = {
    ...result,
    pace: { ...result.pace, rounds: 100 },
    incomplete: 'time limit',
  } as const;
  const early = makeBenchResult({ ...EMPTY_REPORT_DATA, rows }, run);
  expect(early.pace.rounds).toBe(3);
  expect(textOf(early)).toContain('medians of 2 to 3 rounds');
  expect(early.notes).toEqual([
    expect.stringMatching(/incomplete.*--minutes.*100 rounds had been planned/u),
  ]);
});

test('notes name a busy machine, and a row that was not warm', () => {
  const workload = closedLoopWorkload('put', 1, 200);
  const row = { id: 'a', subject: parseSubject('raft:3'), workload };
  const measured = new Map([['a', [{ ...measurement(1), isWarm: false }]]]);
  const findings = summarizeRounds([row], { measured, yardsticks: [], failures: [] });
  const result = resultOf('overhead');
  expect(
    makeBenchResult(findings, { ...result, machine: { ...result.machine, loadAtStart: 3 } }).notes,
  ).toEqual([
    expect.stringContaining('was busy before the run'),
    expect.stringMatching(
      /before the cost .* had settled.*plain Raft, 3 nodes, put 200 B, 1 in flight/u,
    ),
  ]);
});

test('failover reports a leader that stalled, also if the run ended before the first kill', () => {
  const result = resultOf('failover');
  const throttles = [{ node: 'n', replacedMs: null, beforePerSecond: 200, afterPerSecond: 0 }];
  const early = {
    ...result,
    outages: [{ ...result.outages[0]!, kills: [], hangs: [], throttles }],
  };
  expect(textOf(early)).toMatch(/not measured\.\s+Throughput\s[^.]*none\sin\s1\sround/u);
  expect(renderReportPage(viewOf(early), early)).not.toMatch(/NaN|undefined|Infinity/u);
});

test('the report says whether each client batches', () => {
  const load = closedLoopWorkload('put', 64, 200);
  const rows = ['etcd:3', 'tangaroa:4'].map((id) => rowOf(id, id, load));
  expect(describeClients(rows)).toMatch(/etcd client does not batch.*client library .* batches:/u);
  expect(describeClients([rowOf('tangaroa:4', '', openLoopWorkload(500, 200))])).toContain(
    'batches:',
  );
  expect(describeClients([rowOf('tangaroa:4', '', withClients(load, 64))])).toContain(
    'batches none',
  );
});

test('the CSV has a line for each row and round, and no cell that a spreadsheet would run', () => {
  const rows = [rowOf('=1+1,"x":3', '', withClients(closedLoopWorkload('put', 64, 200), 8))];
  const [head, first, ...others] = formatCsv({ ...resultOf('scale'), rows })
    .trimEnd()
    .split('\r\n');
  expect(others).toHaveLength(2);
  expect(head).toContain(
    ',subject,nodes,version,workload,operation,inFlight,duePerSecond,clients,valueBytes,keys,',
  );
  expect(head).toMatch(/,latenessMs,isEncrypted,threadUs$/u);
  expect(first).toContain(`,"'=1+1,""x"":3",3,,put-200-64-from-8,put,64,,8,200,4096,`);
});

test('the report of puts over distant links shows the time that the links do not explain', () => {
  const [section] = viewOf(resultOf('wan')).sections;
  const cells = section?.table?.rows.map((row) => row.slice(1, -1));
  // The median is 3 ms, although four delays of 40 ms are needed.
  expect(cells).toEqual([
    ['3.00', '2.00–4.00', '0.1', '4', '-157'],
    ['3.00', '2.00–4.00', '0.1', '4', '-157'],
  ]);
});
