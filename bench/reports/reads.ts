/** Measures linearizable reads: by a quorum of nodes, through the log, and etcd's if it is installed. */
import { etcdVersion } from '../cluster/etcd.ts';
import type { Row } from '../contract.ts';
import { loadsFor, planRows, rowsOf, subjectsFor } from './plan.ts';
import type { Report } from './plan.ts';
import { rateBars, subjectsOf } from './plots.ts';
import { comparisonText, operationsText } from './ratios.ts';
import { figureSections } from './sections.ts';

const IN_FLIGHT = [1, 64, 256];

export const reads: Report = {
  name: 'reads',
  summary: 'linearizable reads by a quorum and through the log, beside etcd’s if it is installed',
  title: 'Linearizable reads',
  lead: ({ rows }) => {
    const text = 'Reads through the log, compared with reads by a quorum';
    const ordered = operationsText(rows, { base: 'get', other: 'get-ordered', text });
    const [other = '', ...bases] = subjectsOf(rows).map(({ id }) => id);
    const pairs = bases.map((base) => ({ base, other }));
    return pairs.length === 0 && ordered !== ''
      ? ordered.trimEnd()
      : ordered + comparisonText(rows, pairs);
  },
  plan: (options) => {
    const loads = loadsFor(options, IN_FLIGHT, ['get', 'get-ordered']);
    const names = ['tangaroa:4', ...(etcdVersion() === null ? [] : ['etcd:3'])];
    const rows = rowsOf(subjectsFor(options, names), loads);
    // etcd has only one kind of linearizable read.
    const isOne = ({ subject, workload }: Row) =>
      !subject.id.startsWith('etcd') || workload.operation === 'get';
    return planRows(rows.filter(isOne), options);
  },
  sections: ({ rows }) => [
    {
      title: 'Reads per second',
      text: 'A quorum read asks all nodes at once and writes nothing. An ordered one goes through the log like a write. etcd’s leader answers once a majority has confirmed that it still leads; its nodes sign nothing.',
      plot: () => rateBars(rows),
    },
    ...figureSections(rows),
  ],
};
