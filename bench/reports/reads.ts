/** Measures linearizable reads: by a quorum of nodes, through the log, and etcd's if it is installed. */
import { etcdVersion } from '../cluster/etcd.ts';
import { clientKindOf } from '../cluster/subjects.ts';
import type { BenchRow } from '../contract.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjectsOrClusters,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { throughputBarChart } from './plots.ts';
import {
  describeClients,
  matchSections,
  operationMatches,
  pairWithLastSubject,
  subjectMatches,
  summarizeComparison,
  summarizeOperations,
} from './ratios.ts';
import { figureSections } from './sections.ts';

const IN_FLIGHT = [1, 64, 256];

export const readsReport: BenchReport = {
  name: 'reads',
  summary: 'linearizable reads by a quorum and through the log, beside etcd’s if it is installed',
  title: 'Linearizable reads',
  flags: [...COMPARISON_FLAGS, 'cluster'],
  plan: async (options) => {
    const names = [...(etcdVersion() === null ? [] : ['etcd:3']), 'tangaroa:4'];
    const subjects = await selectSubjectsOrClusters(options, names);
    const rows = makeRows(subjects, selectWorkloads(options, IN_FLIGHT, ['get', 'get-ordered']));
    // etcd's API has only one kind of linearizable read.
    const isDistinct = ({ subject, workload }: BenchRow) =>
      clientKindOf(subject) === 'library' || workload.operation === 'get';
    return planRows(options, rows.filter(isDistinct));
  },
  lead: ({ rows }) => {
    const [matches, pairs] = [
      operationMatches(rows, 'get', 'get-ordered'),
      pairWithLastSubject(rows),
    ];
    const ordered = summarizeOperations(
      rows,
      matches,
      'Ordered gets, compared with linearizable gets',
    );
    if (pairs.length === 0) return ordered;
    return `${summarizeComparison(rows, pairs)}${matches.length === 0 ? '' : ` ${ordered}`}`;
  },
  sections: ({ rows }) => [
    { title: 'Reads per second', plot: () => throughputBarChart(rows) },
    ...matchSections(
      [
        ...pairWithLastSubject(rows).flatMap((pair) => subjectMatches(rows, pair)),
        ...operationMatches(rows, 'get', 'get-ordered'),
      ],
      `An ordered get goes through the log, like a write. ${describeClients(rows)}`,
    ),
    ...figureSections(rows),
  ],
};
