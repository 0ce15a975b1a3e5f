/** The cost of watches: the same cluster without any, and with a thousand of quiet keys. */
import { parseSubject } from '../cluster/subjects.ts';
import { median, medianBounds } from '../figures/statistics.ts';
import type { MeasuredRow } from '../run/result.ts';
import { quietWatches, runWatches } from '../run/watches.ts';
import { formatRatio } from '../text/format.ts';
import type { Table } from '../text/table.ts';
import { loadsFor, planRows, refuseSubjects, rowsOf } from './plan.ts';
import type { Report } from './plan.ts';
import { throughputPlot } from './plots.ts';
import { figureSections } from './sections.ts';

const BASE = 'tangaroa:4';
const IN_FLIGHT = [256];
/** Clients renew their questions every eight seconds (C9), so each measurement contains one renewal. */
const SECONDS = 8;
const ROUNDS = 30;

/** For each load, the puts per second with watches divided by those without, in each round. */
function pairsOf(rows: readonly MeasuredRow[]): { label: string; ratios: number[] }[] {
  return rows
    .filter(({ subject }) => subject.id === quietWatches.id)
    .flatMap(({ workload, rounds }) => {
      const base = rows.find((row) => row.subject.id === BASE && row.workload.id === workload.id);
      const ratios = rounds.flatMap(({ perSecond }, at) => {
        const without = base?.rounds[at];
        return without === undefined ? [] : [perSecond / without.perSecond];
      });
      return ratios.length === 0 ? [] : [{ label: workload.label, ratios }];
    });
}

const pairsTable = (rows: readonly MeasuredRow[]): Table => ({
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
    medianBounds(ratios)?.map(formatRatio).join(' to ') ?? 'too few rounds',
  ]),
});

export const watches: Report = {
  name: 'watches',
  summary:
    'one cluster, in turn with a thousand watches of quiet keys and without: 30 rounds of 8 s',
  title: 'What quiet watches cost',
  lead: ({ rows }) => {
    const last = pairsOf(rows).at(-1);
    const told = last === undefined ? '' : `: puts per second ${formatRatio(median(last.ratios))}`;
    return `A cluster with a thousand watches of quiet keys in ten processes, compared with the same one without${told}.`;
  },
  plan: (options) => {
    refuseSubjects(options, 'watches');
    const subjects = [parseSubject(BASE), quietWatches];
    const rows = loadsFor(options, IN_FLIGHT).flatMap((load) => rowsOf(subjects, [load]));
    const pace = { seconds: options.seconds ?? SECONDS, rounds: options.rounds ?? ROUNDS };
    return planRows(rows, options.quick ? options : { ...options, ...pace }, runWatches);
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
