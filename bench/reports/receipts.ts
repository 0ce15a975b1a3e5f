/** The cost of a receipt: compares puts with and without one. */
import { refuseSystems } from '../cluster/subjects.ts';
import { rowName, type MeasuredRow } from '../run/result.ts';
import { makeTable } from '../../scripts/lib/text/table.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjectsOrClusters,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { closedLoopInFlight, throughputBarChart } from './plots.ts';
import {
  matchSections,
  operationMatches,
  rowRatio,
  summarizeOperations,
  type RowPair,
} from './ratios.ts';
import { figureSections } from './sections.ts';

/** The limit for the latency of a single put with a receipt, as a multiple of one without. */
const SLOWER_MAX = 2;
/** The limit for puts per second with receipts, as a share of those without. */
const SHARE_MIN = 0.1;

/** Says whether the cost stays within its limit. Only a whole confidence interval on one side decides that. */
function verdictOf(match: RowPair): string {
  const isAlone = closedLoopInFlight(match[0]) === 1;
  const [lowest, highest] = isAlone ? [0, SLOWER_MAX] : [SHARE_MIN, Infinity];
  const limit = isAlone ? `p50 at most × ${SLOWER_MAX}` : `ops/s at least × ${SHARE_MIN}`;
  const [low, high] = rowRatio(match, isAlone ? 'p50Ms' : 'perSecond')?.interval ?? [NaN, NaN];
  if (low >= lowest && high <= highest) return `${limit}: kept`;
  return `${limit}: ${high < lowest || low > highest ? 'MISSED' : 'undecided'}`;
}

const matchesOf = (rows: readonly MeasuredRow[]) => operationMatches(rows, 'put', 'put-receipt');

export const receiptsReport: BenchReport = {
  name: 'receipts',
  summary: 'what a receipt costs: puts with one beside puts without',
  title: 'Receipts',
  flags: [...COMPARISON_FLAGS, 'cluster'],
  plan: async (options) => {
    const subjects = await selectSubjectsOrClusters(options, ['tangaroa:4']);
    refuseSystems(subjects, ['raft', 'etcd', 'etcd-api', 'cometbft'], 'gives no receipts');
    const loads = selectWorkloads(options, [1, 64], ['put', 'put-receipt']);
    return planRows(options, makeRows(subjects, loads));
  },
  lead: ({ rows }) =>
    summarizeOperations(rows, matchesOf(rows), 'Puts with a receipt, compared with puts without'),
  sections: ({ rows }) => [
    ...matchSections(
      matchesOf(rows),
      'A put with a receipt has its own request and signature, and a quorum of voters signs its result.',
    ),
    {
      title: 'Limits of the cost',
      plot: () => throughputBarChart(rows),
      table: makeTable(
        [
          { title: '', left: true, of: ([base]) => rowName(base) },
          { title: 'with a receipt', left: true, of: verdictOf },
        ],
        matchesOf(rows),
      ),
    },
    ...figureSections(rows),
  ],
};
