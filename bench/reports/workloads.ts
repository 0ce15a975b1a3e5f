/** The workloads on this project's own cluster. */
import { existsSync } from 'node:fs';
import type { Options } from '../arguments.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatFigure } from '../text/format.ts';
import { AT_REST, closed, importOf, open } from '../workloads.ts';
import { planRows, rowsOf, subjectsFor, VALUE_BYTES } from './plan.ts';
import type { Report } from './plan.ts';
import {
  cpuBars,
  cpuPlot,
  inFlightOf,
  latencyCurvePlot,
  latencyPlot,
  openPlot,
  rateBars,
  rateOf,
  tellCpu,
  throughputPlot,
} from './plots.ts';
import { figureSections, present } from './sections.ts';
import type { Section } from './sections.ts';

const SUBJECTS = ['tangaroa:4'];
const IN_FLIGHT = [1, 16, 64, 256, 1_000];
const RATES = [500, 1_000, 2_000, 4_000, 6_000];
/** The number of other operations than puts in flight, which keeps the machine busy without overloading it. */
const MIDDLE = 64;
const LARGE_BYTES = 4_096;

/** The workloads that the flags select, or all of them without such a flag. */
function workloadsFor({ valueBytes, inFlight, rates, data }: Options) {
  const bytes = valueBytes ?? VALUE_BYTES;
  const isChosen = inFlight !== null || rates !== null;
  if (data !== null && !existsSync(data))
    throw new RangeError(`${data} does not exist, so it cannot be imported`);
  return [
    ...(isChosen ? [] : [AT_REST]),
    ...(inFlight ?? (isChosen ? [] : IN_FLIGHT)).map((many) => closed('put', many, bytes)),
    ...(isChosen
      ? []
      : [
          closed('get', MIDDLE, bytes),
          closed('get-local', MIDDLE, bytes),
          closed('mixed', MIDDLE, bytes),
          closed('put', MIDDLE, LARGE_BYTES),
        ]),
    ...(rates ?? (isChosen ? [] : RATES)).map((rate) => open(rate, bytes)),
    ...(data === null ? [] : [importOf(data)]),
  ];
}

/** The rows with puts of the usual size. */
function putsByLoad(rows: readonly MeasuredRow[]): MeasuredRow[] {
  const puts = rows.filter((row) => row.workload.operation === 'put' && inFlightOf(row) !== null);
  const [first] = puts;
  return puts.filter(({ workload }) => workload.valueBytes === first?.workload.valueBytes);
}

function putSections(rows: readonly MeasuredRow[]): Section[] {
  if (rows.length === 0) return [];
  return present([
    {
      title: 'Puts per second, by how many are in flight',
      text: 'Closed loop: each acknowledged put is followed by the next. With more in flight, puts are signed and synced together.',
      plot: () => throughputPlot(rows),
    },
    {
      title: 'How long a put takes, by how many are in flight',
      text: 'The solid line is the median, the dotted one the 99th percentile.',
      plot: () => latencyPlot(rows),
    },
    tellCpu(rows) && {
      title: 'CPU time of one put, by how many are in flight',
      text: 'User and system time of every process, the nodes and the client alike.',
      plot: () => cpuPlot(rows),
    },
    {
      title: 'Share of puts answered within a time',
      plot: () => latencyCurvePlot(rows.slice(-4)),
    },
  ]);
}

function sections(rows: readonly MeasuredRow[]): Section[] {
  const puts = putsByLoad(rows);
  const opens = rows.filter((row) => rateOf(row) !== null);
  const others = rows.filter((row) => inFlightOf(row) !== null);
  const middle = others.filter((row) => inFlightOf(row) === MIDDLE);
  return present([
    ...putSections(puts),
    opens.length > 1 && {
      title: 'How long a put takes, by how many are due each second',
      text: 'The solid line is the median, the dotted one the 99th percentile. In this open loop, puts become due at a fixed rate, whether or not earlier ones were answered, and their time counts from then on. Where the line turns up, the machine is at its limit.',
      plot: () => openPlot(opens),
    },
    others.length > puts.length && {
      title: 'Operations per second, by what is asked',
      plot: () => rateBars(others, ({ workload }) => workload.label),
    },
    tellCpu(others) &&
      middle.length > 1 && {
        title: 'CPU time of one operation, by what is asked',
        text: `With ${MIDDLE} in flight.`,
        plot: () => cpuBars(middle),
      },
    ...figureSections(rows),
  ]);
}

export const workloads: Report = {
  name: 'workloads',
  summary:
    'rest, puts, gets, open loops, large values and real data on Tangaroa, 4 nodes (the default)',
  title: 'Tangaroa under load',
  lead: ({ rows }) => {
    const puts = putsByLoad(rows);
    const best = puts.toSorted(
      (a, b) => (b.figures['perSecond']?.median ?? 0) - (a.figures['perSecond']?.median ?? 0),
    )[0];
    if (best === undefined) return 'The performance of a cluster on one machine.';
    const { subject, figures } = best;
    return `${subject.label} on one machine acknowledge up to ${formatFigure(figures['perSecond'])} puts each second, signed by their clients in requests of up to 256, synced by a quorum and confirmed by f+1 signed replies.`;
  },
  plan: (options) =>
    planRows(rowsOf(subjectsFor(options, SUBJECTS), workloadsFor(options)), options),
  sections: ({ rows }) => sections(rows),
};
