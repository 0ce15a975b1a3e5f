/** Whether the CPU time and the memory of each command and query grow like what its client is charged (L2). */
import { pluralize } from '../../src/base/text.ts';
import { messageOf } from '../../scripts/lib/flags.ts';
import { lineChart } from '../../scripts/lib/html/line-chart.ts';
import { formatFactor, formatNumber } from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import type { BenchRunContext } from '../contract.ts';
import { ETCD_COSTS } from '../costs/etcd.ts';
import {
  costRows,
  EXCESS_GROWTH_MAX,
  excessGrowth,
  outgrowsCharge,
  SCALES,
  type CostGrowth,
  type CostService,
} from '../costs/growth.ts';
import { KEY_VALUE_COSTS } from '../costs/key-value.ts';
import type { Cost } from '../costs/meter.ts';
import { EMPTY_REPORT_DATA, type ReportData } from '../run/result.ts';
import type { MeasurementFailure } from '../run/rounds.ts';
import { selectTiming, type BenchReport } from './plan.ts';

const PLOTTED_ROWS = 4;

function nameOf({ operation, grown }: Omit<CostGrowth, 'costs'>): string {
  return `${operation}: ${Object.keys(grown).join(' × ')}`;
}

export async function measureCosts(
  services: readonly CostService[],
  { directory, isLate, log }: Pick<BenchRunContext, 'directory' | 'isLate' | 'log'>,
): Promise<ReportData> {
  const growths: CostGrowth[] = [];
  const failures: MeasurementFailure[] = [];
  for (const { measure, ...row } of services.flatMap(costRows)) {
    if (isLate()) break;
    const where = `${row.service} ${nameOf(row)}`;
    log(where);
    try {
      growths.push({ ...row, costs: await measure(directory) });
    } catch (error) {
      failures.push({ where, round: 1, message: messageOf(error) });
    }
  }
  return { ...EMPTY_REPORT_DATA, growths, failures };
}

function tableOf(growths: readonly CostGrowth[]): TextTable {
  const series = ({ costs }: CostGrowth, of: keyof Cost, unit: number): string =>
    costs.map((cost) => formatNumber(Number((cost[of] / unit).toFixed(1)))).join(' ');
  return {
    columns: [
      { title: '', left: true },
      { title: 'CPU ms', meaning: `at ${SCALES.join(', ')} times the size of both dimensions` },
      { title: 'charged ms', meaning: "what a node counts against the client's share" },
      { title: 'held MiB', meaning: 'when the entry is written, or after the query' },
      { title: 'CPU excess', meaning: 'its growth, divided by the growth of the charge' },
      { title: 'memory excess', meaning: 'the same for the memory' },
    ],
    rows: growths.map((one) => [
      nameOf(one),
      series(one, 'cpuUs', 1_000),
      series(one, 'chargedUs', 1_000),
      series(one, 'heldBytes', 2 ** 20),
      formatFactor(excessGrowth(one, 'cpuUs')),
      formatFactor(excessGrowth(one, 'heldBytes')),
    ]),
  };
}

function steepestPlot(growths: readonly CostGrowth[]): string {
  const sorted = growths.toSorted((a, b) => excessGrowth(b, 'cpuUs') - excessGrowth(a, 'cpuUs'));
  return lineChart({
    title: 'the rows whose CPU time grows fastest, relative to their charge',
    x: { title: 'charged ms' },
    y: { title: 'CPU ms' },
    series: sorted.slice(0, PLOTTED_ROWS).map((one, color) => ({
      name: nameOf(one),
      color,
      points: one.costs.map(({ chargedUs, cpuUs }) => ({ x: chargedUs / 1e3, y: cpuUs / 1e3 })),
    })),
  });
}

export const costsReport: BenchReport = {
  name: 'costs',
  summary: 'how the CPU time and memory of each command and query grow with its size',
  title: 'Costs of commands and queries',
  flags: ['minutes'],
  plan: (options) => ({
    pace: { ...selectTiming(options), rounds: 1 },
    rows: [],
    notes: [],
    measure: (context) => measureCosts([KEY_VALUE_COSTS, ETCD_COSTS], context),
  }),
  lead: ({ growths = [] }) => {
    const found = growths.filter(outgrowsCharge).map((one) => `${one.service} ${nameOf(one)}`);
    const names = found.length === 0 ? '' : ` (${found.join('; ')})`;
    return `In ${found.length} of ${pluralize(growths.length, 'row')}, a cost grew more than ${EXCESS_GROWTH_MAX} times as fast as the charge${names}.`;
  },
  sections: ({ growths = [] }) =>
    [...new Set(growths.map(({ service }) => service))].map((name) => {
      const own = growths.filter(({ service }) => service === name);
      return { title: `The ${name} service`, table: tableOf(own), plot: () => steepestPlot(own) };
    }),
};
