/** The same gRPC client on etcd and on Tangaroa's etcd API. */
import { etcdVersion } from '../cluster/etcd.mjs';
import { NEEDS_ETCD } from './peers.mjs';
import { planLoads } from './plan.mjs';
import { rateBars } from './plots.mjs';
import { pairsOf } from './overhead.mjs';
import { besideSections, comparisonText } from './ratios.mjs';
import { figureSections } from './sections.mjs';

/** @type {import('./plan.mjs').Report} */
export const etcdApi = {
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
