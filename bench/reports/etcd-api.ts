/** The same gRPC client on etcd and on Tangaroa's etcd API. */
import { etcdVersion } from '../cluster/etcd.ts';
import { NEEDS_ETCD } from './peers.ts';
import { planLoads } from './plan.ts';
import type { Report } from './plan.ts';
import { rateBars } from './plots.ts';
import { pairsOf } from './overhead.ts';
import { besideSections, comparisonText } from './ratios.ts';
import { figureSections } from './sections.ts';

export const etcdApi: Report = {
  name: 'etcd-api',
  summary: 'the same gRPC client on etcd, 3 nodes, and on Tangaroa’s etcd API, 4 nodes',
  title: 'The etcd API',
  lead: ({ rows }) =>
    `${comparisonText(rows, pairsOf(rows))} One gRPC client sends everything to the leader.`,
  plan: (options) =>
    etcdVersion() === null
      ? { unavailable: NEEDS_ETCD }
      : planLoads(options, ['etcd:3', 'etcd-api:4'], [1, 64, 256], ['put', 'get']),
  sections: ({ rows }) => [
    { title: 'Operations per second', plot: () => rateBars(rows) },
    ...besideSections(rows, pairsOf(rows)),
    ...figureSections(rows),
  ],
};
