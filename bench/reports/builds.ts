/** Compares this build with another one, in alternating rounds. Each runs its own nodes and its own client library. */
import { systemOf } from '../cluster/subjects.ts';
import type { MeasuredRow } from '../run/result.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjects,
  selectWorkloadsWithManyClients,
  type BenchReport,
} from './plan.ts';
import {
  groupedBarChart,
  pairWithFirstSubject,
  ratioSections,
  summarizeComparison,
  type SubjectPair,
} from './ratios.ts';
import { figureSections } from './sections.ts';

const KEYS = ['cpuUs', 'nodesCpuUs', 'perSecond', 'p50Ms'];

/** Pairs each subject with the first one. If the other build is also measured with encryption, those two are apart. */
function buildPairs(rows: readonly MeasuredRow[]): SubjectPair[] {
  if (!rows.some(({ subject }) => systemOf(subject) === 'before-encrypted'))
    return pairWithFirstSubject(rows);
  return [false, true].flatMap((isEncrypted) =>
    pairWithFirstSubject(rows.filter(({ subject }) => subject.isEncrypted === isEncrypted)),
  );
}

export const buildsReport: BenchReport = {
  name: 'builds',
  summary: 'this build beside the one in --before DIR: whether a change made it faster',
  title: 'This build beside another',
  flags: [...COMPARISON_FLAGS, 'reads'],
  plan: (options) => {
    const subjects = selectSubjects(options, ['before:4', 'tangaroa:4']);
    const loads = selectWorkloadsWithManyClients(options, [1, 64, 256]);
    return planRows(options, makeRows(subjects, loads));
  },
  lead: ({ rows }) =>
    summarizeComparison(rows, buildPairs(rows), 'cpuUs', 'CPU time per operation'),
  sections: ({ rows }) => [
    ...ratioSections(rows, buildPairs(rows), '', KEYS),
    {
      title: 'CPU time of one operation',
      plot: () => groupedBarChart(rows, 'cpuUs', 'CPU, µs per operation'),
    },
    ...figureSections(rows),
  ],
};
