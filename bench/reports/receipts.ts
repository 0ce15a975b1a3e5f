/** The cost of a receipt: compares puts with and without one. */
import type { MeasuredRow } from '../run/result.ts';
import { formatNumber, formatRatio } from '../text/format.ts';
import type { TextTable } from '../text/table.ts';
import { planWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { closedLoopInFlight, throughputBarChart } from './plots.ts';
import { compareOperations, describeNoise, medianRatio } from './ratios.ts';
import { figureSections } from './sections.ts';

/** The limit for the latency of a single put with a receipt, as a multiple of one without. */
const SLOWER_MAX = 2;
/** The limit for puts per second with receipts, as a share of those without. */
const SHARE_MIN = 0.1;

/** A table with one row for each load. */
function costTable(rows: readonly MeasuredRow[]): TextTable {
  const plain = rows.filter(({ workload }) => workload.operation === 'put');
  return {
    columns: [
      { title: '', left: true },
      { title: 'puts/s' },
      { title: 'with receipts/s' },
      { title: 'p50', meaning: 'with a receipt, to without one' },
      { title: 'puts/s', meaning: 'with receipts, to without' },
      { title: 'bound', left: true },
    ],
    rows: plain.flatMap((base) => {
      const inFlight = closedLoopInFlight(base);
      const other = rows.find(
        (row) =>
          row.subject.id === base.subject.id &&
          row.workload.operation === 'put-receipt' &&
          closedLoopInFlight(row) === inFlight,
      );
      if (other === undefined) return [];
      const slower = medianRatio(base, other, 'p50Ms') ?? Infinity;
      const share = medianRatio(base, other, 'perSecond') ?? 0;
      const isAlone = inFlight === 1;
      const isKept = isAlone ? slower <= SLOWER_MAX : share >= SHARE_MIN;
      const bound = isAlone ? `p50 at most ${SLOWER_MAX}` : `puts/s at least ${SHARE_MIN}`;
      const rate = ({ figures }: MeasuredRow) => formatNumber(figures['perSecond']?.median ?? 0);
      return [
        [
          `${base.subject.label}, ${inFlight} in flight`,
          ...[rate(base), rate(other), formatRatio(slower), formatRatio(share)],
          `${bound}: ${isKept ? 'kept' : 'MISSED'}`,
        ],
      ];
    }),
  };
}

export const receiptsReport: BenchReport = {
  name: 'receipts',
  summary: 'what a receipt costs: puts with one beside puts without',
  title: 'Receipts',
  lead: ({ rows }) => {
    const text = 'Puts with a receipt, compared with puts without';
    return `${compareOperations(rows, { base: 'put', other: 'put-receipt', text })}A put with a receipt has its own request and signature, and a quorum of voters has to sign its result.`;
  },
  plan: (options) => planWorkloads(options, ['tangaroa:4'], [1, 64], ['put', 'put-receipt']),
  sections: ({ rows }) => {
    const text = `Medians of puts with a receipt, divided by those without. ${describeNoise(rows)}`;
    return [
      {
        title: 'What a receipt costs',
        text,
        plot: () => throughputBarChart(rows),
        table: costTable(rows),
      },
      ...figureSections(rows),
    ];
  },
};
