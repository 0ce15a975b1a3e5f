/** The cost of watches: the same cluster without any, and with a thousand watches on keys that never change. */
import { parseSubject } from '../cluster/subjects.ts';
import { median, medianConfidenceInterval } from '../figures/statistics.ts';
import type { MeasuredRow } from '../run/result.ts';
import { idleWatchesSubject, runWatchRounds } from '../run/watches.ts';
import { formatRatio } from '../text/format.ts';
import type { TextTable } from '../text/table.ts';
import { makeRows, planRows, refuseSubjectsFlag, selectWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { throughputPlot } from './plots.ts';
import { figureSections } from './sections.ts';

const BASE = 'tangaroa:4';
const IN_FLIGHT = [256];
/** Clients renew their subscriptions every eight seconds (C9), so each measurement contains one renewal. */
const SECONDS = 8;
const ROUNDS = 30;

/** For each load, the puts per second with watches divided by those without, in each round. */
function pairsOf(rows: readonly MeasuredRow[]): { label: string; ratios: number[] }[] {
  return rows
    .filter(({ subject }) => subject.id === idleWatchesSubject.id)
    .flatMap(({ workload, rounds }) => {
      const base = rows.find((row) => row.subject.id === BASE && row.workload.id === workload.id);
      const ratios = rounds.flatMap(({ perSecond }, at) => {
        const without = base?.rounds[at];
        return without === undefined ? [] : [perSecond / without.perSecond];
      });
      return ratios.length === 0 ? [] : [{ label: workload.label, ratios }];
    });
}

const pairsTable = (rows: readonly MeasuredRow[]): TextTable => ({
  columns: [
    { title: '', left: true },
    { title: 'rounds' },
    { title: 'ops/s' },
    { title: '95 % bounds' },
  ],
  rows: pairsOf(rows).map(({ label, ratios }) => [
    label,
    String(ratios.length),
    formatRatio(median(ratios)),
    medianConfidenceInterval(ratios)?.map(formatRatio).join(' to ') ?? 'too few rounds',
  ]),
});

export const watchesReport: BenchReport = {
  name: 'watches',
  summary:
    'one cluster, in turn with a thousand watches of quiet keys and without: 30 rounds of 8 s',
  title: 'What quiet watches cost',
  lead: ({ rows }) => {
    const last = pairsOf(rows).at(-1);
    const rateText =
      last === undefined ? '' : `: puts per second ${formatRatio(median(last.ratios))}`;
    return `A cluster with a thousand watches of quiet keys in ten processes, compared with the same one without${rateText}.`;
  },
  plan: (options) => {
    refuseSubjectsFlag(options, 'watches');
    const subjects = [parseSubject(BASE), idleWatchesSubject];
    const rows = selectWorkloads(options, IN_FLIGHT).flatMap((load) => makeRows(subjects, [load]));
    const pace = { seconds: options.seconds ?? SECONDS, rounds: options.rounds ?? ROUNDS };
    return planRows(rows, options.quick ? options : { ...options, ...pace }, runWatchRounds);
  },
  sections: ({ rows }) => [
    { title: 'Puts per second, by how many are in flight', plot: () => throughputPlot(rows) },
    {
      title: 'With watches, to without',
      text: 'The median of the ratios within each round, and its confidence interval. The ten processes run on the same machine, and use some of its cores.',
      table: pairsTable(rows),
    },
    ...figureSections(rows),
  ],
};
