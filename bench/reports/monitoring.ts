/** The cost of monitoring: the same cluster without admin ports, and with all of them in use. */
import { monitoredSubject } from '../cluster/monitored.ts';
import { parseSubject } from '../cluster/subjects.ts';
import { formatRatio } from '../text/format.ts';
import { IDLE_WORKLOAD } from '../workloads.ts';
import { makeRows, planRows, refuseSubjectsFlag, selectWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { throughputPlot } from './plots.ts';
import { medianRatio, ratioSections } from './ratios.ts';
import { figureSections } from './sections.ts';

const BASE = 'tangaroa:4';
const IN_FLIGHT = [64, 256];

export const monitoringReport: BenchReport = {
  name: 'monitoring',
  summary:
    'a cluster that Prometheus scrapes every second and ten dashboards show, beside one alone',
  title: 'What monitoring costs',
  lead: ({ rows }) => {
    const [base, other] = [BASE, monitoredSubject.id].map((id) =>
      rows.findLast(({ subject }) => subject.id === id),
    );
    const [rate, cpu] = ['perSecond', 'nodesCpuUs'].map((key) => medianRatio(base, other, key));
    const rateText =
      rate === undefined || rate === null ? '' : `: puts per second ${formatRatio(rate)}`;
    const price = cpu === undefined || cpu === null ? '' : `, CPU of the nodes ${formatRatio(cpu)}`;
    return `A cluster with scrapes of all nodes every second and ten open dashboards, compared with one without${rateText}${price}.`;
  },
  plan: (options) => {
    refuseSubjectsFlag(options, 'monitoring');
    const loads = [IDLE_WORKLOAD, ...selectWorkloads(options, IN_FLIGHT)];
    return planRows(makeRows([parseSubject(BASE), monitoredSubject], loads), options);
  },
  sections: ({ rows }) => [
    {
      title: 'Puts per second, by how many are in flight',
      plot: () => throughputPlot(rows.filter(({ workload }) => workload.id !== IDLE_WORKLOAD.id)),
    },
    ...ratioSections(
      rows,
      [{ base: BASE, other: monitoredSubject.id }],
      'Prometheus and the dashboards run on the same machine, and use some of its cores.',
    ),
    ...figureSections(rows),
  ],
};
