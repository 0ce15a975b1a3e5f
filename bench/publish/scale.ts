/** The manual's tables and chart of the cost by size. */
import { lineChartFile } from '../../scripts/lib/html/line-chart.ts';
import { makeTable } from '../../scripts/lib/text/table.ts';
import { parseSubject, toleratedFaults } from '../cluster/subjects.ts';
import { closedLoopInFlight, distinctWorkloads } from '../reports/plots.ts';
import type { SubjectPair } from '../reports/ratios.ts';
import { SCALE_PAIRS } from '../reports/scale.ts';
import { chartByFaults } from '../reports/sizes.ts';
import type { MeasuredRow } from '../run/result.ts';
import { loadName } from '../workloads.ts';
import { markdownTable, ratioAt } from './markdown.ts';

const singlePuts = (rows: readonly MeasuredRow[]): MeasuredRow[] =>
  rows.filter((row) => closedLoopInFlight(row) === 1);

export function scaleChart(rows: readonly MeasuredRow[]): string {
  const unit = 'CPU time of a single put, on all nodes and the client, µs';
  return lineChartFile(chartByFaults(singlePuts(rows), 'cpuUs', unit));
}

export function scaleBlock(rows: readonly MeasuredRow[]): string {
  const faults = {
    title: 'faults',
    of: ({ other }: SubjectPair) => String(toleratedFaults(parseSubject(other))),
  };
  const both = (title: string, of: (row: MeasuredRow) => number | undefined) => ({
    title,
    of: ({ base, other }: SubjectPair) =>
      [base, other]
        .map((id) => singlePuts(rows).find(({ subject }) => subject.id === id))
        .map((row) => (row && of(row))?.toFixed(0) ?? '–')
        .join(', '),
  });
  const counts = [
    both('nodes', ({ subject }) => subject.nodes),
    both('frames', ({ figures }) => figures['framesOut']?.median),
    both('signatures of nodes', ({ figures }) => figures['signatures']?.median),
    both('synced writes', ({ figures }) => figures['syncs']?.median),
  ];
  const ratios = Object.entries({ perSecond: 'throughput', threadUs: 'busiest thread' }).flatMap(
    ([key, name]) =>
      distinctWorkloads(rows).map((workload) => ({
        title: `× ${name}, ${loadName(workload)}`,
        of: (pair: SubjectPair) => ratioAt(rows, workload, pair, key),
      })),
  );
  return [
    'All nodes together need this for a single put, including heartbeats. Each cell has plain Raft, and then Tangaroa:',
    markdownTable(makeTable([faults, ...counts], SCALE_PAIRS)),
    'Tangaroa, compared with plain Raft that tolerates as many faults:',
    markdownTable(makeTable([faults, ...ratios], SCALE_PAIRS)),
    '![CPU time of a put, by tolerated faults](scale.svg)',
  ].join('\n\n');
}
