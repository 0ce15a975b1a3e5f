/** Measures what it costs to tolerate more faults, with both protocols. */
import type { MeasuredRow } from '../run/result.ts';
import { IDLE_WORKLOAD } from '../workloads.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjectsOrClusters,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { distinctSubjects, throughputBarChart } from './plots.ts';
import { ratioSections, summarizeComparison, type SubjectPair } from './ratios.ts';
import { figureSections } from './sections.ts';
import { pairsBySize, sectionsByFaults } from './sizes.ts';

/** The smallest clusters of both protocols that tolerate one to four faults. */
export const SCALE_PAIRS: readonly SubjectPair[] = [1, 2, 3, 4].map((faults) => ({
  base: `raft:${2 * faults + 1}`,
  other: `tangaroa:${3 * faults + 1}`,
}));
export const SCALE_SUBJECTS: readonly string[] = SCALE_PAIRS.flatMap(({ base, other }) => [
  base,
  other,
]);
export const SCALE_IN_FLIGHT: readonly number[] = [1, 256];
/** Thirteen nodes on two cores make about 30 to 50 single puts a second, so their warm-up needs a higher limit. */
export const SCALE_WARM_UP_SECONDS = 3;
const QUICK_SUBJECTS = SCALE_SUBJECTS.slice(0, 4);
/** Five rounds of eight clusters can take more than an hour on two cores. */
const MINUTES = 90;

const pairsOf = (rows: readonly MeasuredRow[]): SubjectPair[] =>
  pairsBySize(distinctSubjects(rows));

export const scaleReport: BenchReport = {
  name: 'scale',
  summary: 'plain Raft (3 to 9 nodes) beside Tangaroa (4 to 13), for one to four tolerated faults',
  title: 'What tolerating more faults costs',
  flags: [...COMPARISON_FLAGS, 'cluster', 'reads'],
  plan: async (options) => {
    const subjects = await selectSubjectsOrClusters(
      options,
      options.quick ? QUICK_SUBJECTS : SCALE_SUBJECTS,
    );
    const loads = [IDLE_WORKLOAD, ...selectWorkloads(options, SCALE_IN_FLIGHT)];
    const timing = { warmUpSeconds: SCALE_WARM_UP_SECONDS };
    return { ...planRows(options, makeRows(subjects, loads), timing), minutes: MINUTES };
  },
  lead: ({ rows }) => summarizeComparison(rows, pairsOf(rows)),
  sections: ({ rows }) => {
    const loaded = rows.filter(({ workload }) => workload.id !== IDLE_WORKLOAD.id);
    const idle = rows.filter((row) => !loaded.includes(row));
    const plots = sectionsByFaults([...loaded, ...idle]);
    const bars = { title: 'Operations per second', plot: () => throughputBarChart(loaded) };
    return [
      ...(plots.length > 0 ? plots : [bars]),
      ...ratioSections(rows, pairsOf(rows)),
      ...figureSections(rows),
    ];
  },
};
