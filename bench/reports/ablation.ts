/**
 * The cost of each mechanism between plain Raft and the whole protocol. `ablation/` assembles the programs of nodes and
 * clients from the project's own parts.
 */
import { ABLATION_SUBJECTS } from '../ablation/index.ts';
import type { Workload } from '../contract.ts';
import { isSignificant } from '../../scripts/lib/figures/ratio.ts';
import { costChart } from '../html/cost-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatRatio, RATIO_LEGEND } from '../../scripts/lib/text/format.ts';
import { makeTable, type TextTable } from '../../scripts/lib/text/table.ts';
import { loadName } from '../workloads.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjects,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { distinctWorkloads, hasCpuFigures } from './plots.ts';
import { describeClients, pairWithLastSubject, rowRatio, summarizeComparison } from './ratios.ts';
import { detailSections, figureColumn } from './sections.ts';

const IN_FLIGHT = [1, 64, 256];

/** The rows at one load, each with the ratio of its CPU time to that of the row before it. */
function steps(rows: readonly MeasuredRow[], { id }: Workload) {
  const same = rows.filter(({ workload }) => workload.id === id);
  return same.map((row, at) => {
    const before = same[at - 1];
    const ratio = before === undefined ? null : rowRatio([before, row], 'cpuUs');
    return { row, before, ratio, isSignificant: ratio !== null && isSignificant(ratio) };
  });
}

function priceTable(rows: readonly MeasuredRow[], workload: Workload): TextTable {
  return makeTable(
    [
      { title: '', left: true, of: ({ row }) => row.subject.label },
      ...['perSecond', 'cpuUs']
        .map(figureColumn)
        .map((column) => ({ ...column, of: ({ row }: { row: MeasuredRow }) => column.of(row) })),
      {
        title: '× CPU of the row above',
        left: true,
        of: ({ before, ratio }) => (before === undefined ? '' : formatRatio(ratio)),
      },
    ],
    steps(rows, workload),
  );
}

export function ablationChart(rows: readonly MeasuredRow[]): string {
  return costChart(
    'CPU time of one put on all nodes and the client, in µs',
    distinctWorkloads(rows).map((workload) => ({
      name: loadName(workload),
      steps: steps(rows, workload).map((step) => ({
        name: step.row.subject.label,
        value: step.row.figures['cpuUs']?.median ?? 0,
        isSignificant: step.isSignificant,
      })),
    })),
  );
}

export const ablationReport: BenchReport = {
  name: 'ablation',
  summary:
    'from plain Raft to the whole protocol, one mechanism after the other, each with its cost',
  title: 'What each mechanism costs',
  flags: [...COMPARISON_FLAGS, 'chart'],
  plan: (options) => {
    const subjects = selectSubjects(
      options,
      ABLATION_SUBJECTS.map(({ id }) => id),
      ABLATION_SUBJECTS,
    );
    return planRows(options, makeRows(subjects, selectWorkloads(options, IN_FLIGHT)));
  },
  lead: ({ rows }) => {
    const total = summarizeComparison(
      rows,
      pairWithLastSubject(rows).slice(0, 1),
      'cpuUs',
      'CPU time per put',
    );
    // The label of the last step ends with the name of the whole program.
    return total.replace(/^\+ [^:]*: (?=Tangaroa)/u, '');
  },
  chart: ({ rows }) => ablationChart(rows),
  sections: ({ rows }) => [
    ...distinctWorkloads(rows).map((workload, at) => ({
      title: `The cost of each step: ${workload.label}`,
      ...(at === 0 && {
        text: `Each step includes all earlier ones, also those that were not measured. ${RATIO_LEGEND} ${describeClients(rows)}`,
      }),
      ...(hasCpuFigures(rows) && {
        plot: () => ablationChart(rows.filter((row) => row.workload.id === workload.id)),
      }),
      table: priceTable(rows, workload),
    })),
    ...detailSections(rows),
  ],
};
