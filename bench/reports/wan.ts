/** Measures writes when nodes and clients are in several places. */
import { etcdVersion } from '../cluster/etcd.ts';
import { withLinkDelay } from '../cluster/link-delay.ts';
import { refuseSystems } from '../cluster/subjects.ts';
import { measureLinkLatency } from '../run/links.ts';
import type { LinkLatency, MeasuredRow } from '../run/result.ts';
import { formatFigure, formatNumber, formatRange } from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import { makeWorkload } from '../workloads.ts';
import { ETCD_INSTALL_HINT } from './peers.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjects,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { closedLoopInFlight, throughputBarChart } from './plots.ts';
import {
  groupedBarChart,
  pairWithLastSubject,
  ratioSections,
  summarizeComparison,
} from './ratios.ts';
import { figureSections, omitAbsentSections, type ReportSection } from './sections.ts';

const ETCD = 'etcd:3';
const SUBJECTS = [ETCD, 'raft:3', 'tangaroa:4'];
const DELAY_MS = 40;
const IN_FLIGHT = [1, 1_000];
/** Long enough for fifty puts in a row. */
const TIMING = { seconds: 10, windowSeconds: 2.5 };

/** The path of a put, with one link delay for each hop. */
const RAFT_PATH = ['client', 'leader', 'followers', 'leader', 'client'];
/** Rules N1 to N4 and C7 (docs/specification/rules.md). */
const TANGAROA_PATH = ['client', 'leader', 'voters', 'all voters (accepted)', 'client'];

const putPath = ({ subject }: MeasuredRow) =>
  /^(etcd|raft):/u.test(subject.id) ? RAFT_PATH : TANGAROA_PATH;

/** All rows must have one put in flight. */
function putTable(rows: readonly MeasuredRow[], { delayMs }: LinkLatency): TextTable {
  return {
    columns: [
      { title: '', left: true },
      { title: 'p50 ms' },
      { title: 'min–max' },
      { title: 'p50/delay', meaning: 'the median as a multiple of the one-way delay' },
      { title: 'needed', meaning: 'one-way delays that the protocol takes' },
      { title: 'other ms', meaning: 'the rest of the median: processors, disks and the relay' },
      { title: 'path', left: true },
    ],
    rows: rows.map((row) => {
      const { p50Ms } = row.figures;
      const path = putPath(row);
      const needed = path.length - 1;
      const medianMs = p50Ms?.median ?? 0;
      return [
        row.subject.label,
        formatFigure(p50Ms),
        formatRange(p50Ms),
        (medianMs / delayMs).toFixed(1),
        String(needed),
        formatNumber(medianMs - needed * delayMs),
        path.join(' → '),
      ];
    }),
  };
}

function linksSection({ delayMs, directMs, relayMs, distantMs }: LinkLatency): ReportSection {
  return {
    title: 'The links themselves',
    shownBy: 'verbose',
    text: 'The round trip of one byte, measured before the first round. All links lead through one process, which delays what passes and limits no bandwidth. The column "others" below includes it.',
    table: {
      columns: [{ title: '', left: true }, { title: 'round trip ms' }],
      rows: [
        ['without the relay', formatNumber(directMs)],
        ['through the relay, no delay', formatNumber(relayMs)],
        [`through the relay, ${delayMs} ms each way`, formatNumber(distantMs)],
      ],
    },
  };
}

function sections(rows: readonly MeasuredRow[], links: LinkLatency): ReportSection[] {
  const [single, many] = [
    rows.filter((row) => closedLoopInFlight(row) === 1),
    rows.filter((row) => closedLoopInFlight(row) !== 1),
  ];
  return omitAbsentSections([
    single.length > 0 && {
      title: 'One put at a time, and where its time goes',
      plot: () => groupedBarChart(single, 'p50Ms', 'median, ms'),
      table: putTable(single, links),
    },
    many.length > 0 && {
      title: 'Puts per second, many in flight',
      plot: () => throughputBarChart(many),
    },
    ...ratioSections(rows, pairWithLastSubject(rows)),
    linksSection(links),
    ...figureSections(rows),
  ]);
}

export const wanReport: BenchReport = {
  name: 'wan',
  summary: 'puts over links with a delay: Tangaroa beside plain Raft, and etcd if it is installed',
  title: 'Nodes and clients in several places',
  flags: [...COMPARISON_FLAGS, 'delay'],
  plan: (options) => {
    const delayMs = options.delayMs ?? DELAY_MS;
    const lacksEtcd = options.subjects === null && etcdVersion() === null;
    const subjects = selectSubjects(
      options,
      SUBJECTS.filter((id) => id !== ETCD || !lacksEtcd),
    );
    refuseSystems(subjects, ['cometbft', 'etcd-api'], 'has links that the benchmark cannot delay');
    if (subjects.some(({ nodes }) => nodes === 1))
      throw new RangeError('the report wan needs subjects with several nodes');
    const loads = selectWorkloads(options, IN_FLIGHT);
    const rows = makeRows(
      subjects.map((subject) => withLinkDelay(subject, delayMs)),
      loads.map((load) => makeWorkload({ ...load, delayMs })),
    );
    const plan = planRows(options, rows, TIMING);
    return {
      ...plan,
      notes: [...plan.notes, ...(lacksEtcd ? [`etcd is not installed. ${ETCD_INSTALL_HINT}`] : [])],
      measure: async (context) => {
        const links = await measureLinkLatency(delayMs, context);
        return { ...(await plan.measure(context)), links };
      },
    };
  },
  lead: ({ rows }) =>
    `${summarizeComparison(rows, pairWithLastSubject(rows))} The delay applies in each direction, between nodes and between clients and nodes.`,
  sections: ({ rows, links }) => (links === undefined ? [] : sections(rows, links)),
};
