/** The cost of monitoring: the same cluster without admin ports, and with all of them in use. */
import { monitoredSubject } from '../cluster/monitored.ts';
import { parseSubject } from '../cluster/subjects.ts';
import { IDLE_WORKLOAD } from '../workloads.ts';
import { makeRows, planRows, ROW_FLAGS, selectWorkloads, type BenchReport } from './plan.ts';
import { throughputPlot } from './plots.ts';
import { ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections } from './sections.ts';

const BASE = 'tangaroa:4';
const PAIR = { base: BASE, other: monitoredSubject.id };
const IN_FLIGHT = [64, 256];

export const monitoringReport: BenchReport = {
  name: 'monitoring',
  summary:
    'a cluster that Prometheus scrapes every second and ten dashboards show, beside one alone',
  title: 'What monitoring costs',
  flags: ROW_FLAGS.filter((flag) => flag !== 'windows'),
  plan: (options) => {
    const loads = [IDLE_WORKLOAD, ...selectWorkloads(options, IN_FLIGHT)];
    // The scraper cannot wait for paused nodes, so the clusters do not take turns.
    const timing = { windowSeconds: Infinity };
    return planRows(options, makeRows([parseSubject(BASE), monitoredSubject], loads), timing);
  },
  lead: ({ rows }) => summarizeComparison(rows, [PAIR]),
  sections: ({ rows }) => [
    {
      title: 'Puts per second, by how many are in flight',
      plot: () => throughputPlot(rows.filter(({ workload }) => workload.id !== IDLE_WORKLOAD.id)),
    },
    ...ratioSections(
      rows,
      [PAIR],
      'Prometheus scrapes every node each second, and ten dashboards are open. Both run on the same machine.',
    ),
    ...figureSections(rows),
  ],
};
