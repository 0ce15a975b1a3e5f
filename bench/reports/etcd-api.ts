/** The same gRPC client on etcd and on Tangaroa's etcd API. */
import { etcdVersion } from '../cluster/etcd.ts';
import { overheadPairs } from './overhead.ts';
import { ETCD_MISSING_MESSAGE } from './peers.ts';
import { planWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { throughputBarChart } from './plots.ts';
import { ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections } from './sections.ts';

export const etcdApiReport: BenchReport = {
  name: 'etcd-api',
  summary: 'the same gRPC client on etcd, 3 nodes, and on Tangaroa’s etcd API, 4 nodes',
  title: 'The etcd API',
  lead: ({ rows }) =>
    `${summarizeComparison(rows, overheadPairs(rows))} One gRPC client sends everything to the leader.`,
  plan: (options) =>
    etcdVersion() === null
      ? { unavailable: ETCD_MISSING_MESSAGE }
      : planWorkloads(options, ['etcd:3', 'etcd-api:4'], [1, 64, 256], ['put', 'get']),
  sections: ({ rows }) => [
    { title: 'Operations per second', plot: () => throughputBarChart(rows) },
    ...ratioSections(rows, overheadPairs(rows)),
    ...figureSections(rows),
  ],
};
