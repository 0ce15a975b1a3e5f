/** The cost of watches: the same cluster without any, and with a thousand watches on keys that never change. */
import { idleWatchesSubject, unwatchedSubject } from '../cluster/watchable.ts';
import { makeRows, planRows, ROW_FLAGS, selectWorkloads, type BenchReport } from './plan.ts';
import { throughputPlot } from './plots.ts';
import { ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections } from './sections.ts';

const IN_FLIGHT = [256];
/** Clients renew their subscriptions every eight seconds (C9), so each window contains one renewal. */
const TIMING = { seconds: 48, windowSeconds: 8 };

const PAIR = { base: unwatchedSubject.id, other: idleWatchesSubject.id };

export const watchesReport: BenchReport = {
  name: 'watches',
  summary: 'one cluster with and without a thousand watches of quiet keys, in windows of 8 s',
  title: 'What quiet watches cost',
  flags: ROW_FLAGS,
  plan: (options) => {
    const subjects = [unwatchedSubject, idleWatchesSubject];
    const rows = selectWorkloads(options, IN_FLIGHT).flatMap((load) => makeRows(subjects, [load]));
    return planRows(options, rows, TIMING);
  },
  lead: ({ rows }) => summarizeComparison(rows, [PAIR]),
  sections: ({ rows }) => [
    { title: 'Puts per second, by how many are in flight', plot: () => throughputPlot(rows) },
    ...ratioSections(rows, [PAIR], 'Ten processes on the same machine hold the watches.'),
    ...figureSections(rows),
  ],
};
