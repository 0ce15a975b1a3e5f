/** The cost of monitoring: the same cluster without admin ports, and with all of them in use. */
import { parseSubject } from '../cluster/subjects.ts';
import { watched } from '../cluster/watched.ts';
import { formatRatio } from '../text/format.ts';
import { AT_REST } from '../workloads.ts';
import { loadsFor, planRows, refuseSubjects, rowsOf } from './plan.ts';
import type { Report } from './plan.ts';
import { throughputPlot } from './plots.ts';
import { besideSections, ratioOf } from './ratios.ts';
import { figureSections } from './sections.ts';

const BASE = 'tangaroa:4';
const IN_FLIGHT = [64, 256];

export const monitoring: Report = {
  name: 'monitoring',
  summary:
    'a cluster that Prometheus scrapes every second and ten dashboards show, beside one alone',
  title: 'What monitoring costs',
  lead: ({ rows }) => {
    const [base, other] = [BASE, watched.id].map((id) =>
      rows.findLast(({ subject }) => subject.id === id),
    );
    const [rate, cpu] = ['perSecond', 'nodesCpuUs'].map((key) => ratioOf(base, other, key));
    const told =
      rate === undefined || rate === null ? '' : `: puts per second ${formatRatio(rate)}`;
    const price = cpu === undefined || cpu === null ? '' : `, CPU of the nodes ${formatRatio(cpu)}`;
    return `A cluster with scrapes of all nodes every second and ten open dashboards, compared with one without${told}${price}.`;
  },
  plan: (options) => {
    refuseSubjects(options, 'monitoring');
    const loads = [AT_REST, ...loadsFor(options, IN_FLIGHT)];
    return planRows(rowsOf([parseSubject(BASE), watched], loads), options);
  },
  sections: ({ rows }) => [
    {
      title: 'Puts per second, by how many are in flight',
      plot: () => throughputPlot(rows.filter(({ workload }) => workload.id !== AT_REST.id)),
    },
    ...besideSections(
      rows,
      [{ base: BASE, other: watched.id }],
      'Prometheus and the dashboards run on the same machine, and use some of its cores.',
    ),
    ...figureSections(rows),
  ],
};
