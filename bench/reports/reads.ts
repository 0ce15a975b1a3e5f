/** Measures linearizable reads: by a quorum of nodes, through the log, and etcd's if it is installed. */
import { etcdVersion } from '../cluster/etcd.ts';
import type { BenchRow } from '../contract.ts';
import { makeRows, planRows, selectSubjects, selectWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { distinctSubjects, throughputBarChart } from './plots.ts';
import { compareOperations, summarizeComparison } from './ratios.ts';
import { figureSections } from './sections.ts';

const IN_FLIGHT = [1, 64, 256];

export const readsReport: BenchReport = {
  name: 'reads',
  summary: 'linearizable reads by a quorum and through the log, beside etcd’s if it is installed',
  title: 'Linearizable reads',
  lead: ({ rows }) => {
    const text = 'Reads through the log, compared with reads by a quorum';
    const ordered = compareOperations(rows, { base: 'get', other: 'get-ordered', text });
    const [other = '', ...bases] = distinctSubjects(rows).map(({ id }) => id);
    const pairs = bases.map((base) => ({ base, other }));
    return pairs.length === 0 && ordered !== ''
      ? ordered.trimEnd()
      : ordered + summarizeComparison(rows, pairs);
  },
  plan: (options) => {
    const loads = selectWorkloads(options, IN_FLIGHT, ['get', 'get-ordered']);
    const names = ['tangaroa:4', ...(etcdVersion() === null ? [] : ['etcd:3'])];
    const rows = makeRows(selectSubjects(options, names), loads);
    // etcd has only one kind of linearizable read.
    const isDistinct = ({ subject, workload }: BenchRow) =>
      !subject.id.startsWith('etcd') || workload.operation === 'get';
    return planRows(rows.filter(isDistinct), options);
  },
  sections: ({ rows }) => [
    {
      title: 'Reads per second',
      text: 'A quorum read asks all nodes at once and writes nothing. An ordered one goes through the log like a write. etcd’s leader answers once a majority has confirmed that it still leads; its nodes sign nothing.',
      plot: () => throughputBarChart(rows),
    },
    ...figureSections(rows),
  ],
};
