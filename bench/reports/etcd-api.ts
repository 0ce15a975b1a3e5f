/** The same gRPC client on etcd and on Tangaroa's etcd API. */
import { requireEtcd } from './peers.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjects,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { throughputBarChart } from './plots.ts';
import { pairWithFirstSubject, ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections } from './sections.ts';

export const etcdApiReport: BenchReport = {
  name: 'etcd-api',
  summary: 'the same gRPC client on etcd, 3 nodes, and on Tangaroa’s etcd API, 4 nodes',
  title: 'The etcd API',
  flags: COMPARISON_FLAGS,
  plan: (options) => {
    const subjects = selectSubjects(options, ['etcd:3', 'etcd-api:4']);
    const rows = makeRows(subjects, selectWorkloads(options, [1, 64, 256], ['put', 'get']));
    requireEtcd(subjects);
    return planRows(options, rows);
  },
  lead: ({ rows }) => summarizeComparison(rows, pairWithFirstSubject(rows)),
  sections: ({ rows }) => [
    { title: 'Operations per second', plot: () => throughputBarChart(rows) },
    ...ratioSections(rows, pairWithFirstSubject(rows)),
    ...figureSections(rows),
  ],
};
