/** Measures writes when nodes and clients are in several places. */
import { distant } from '../cluster/distant.ts';
import { etcdVersion } from '../cluster/etcd.ts';
import { measureLinks } from '../run/links.ts';
import type { Links, MeasuredRow } from '../run/result.ts';
import { formatFigure, formatNumber, formatSpread } from '../text/format.ts';
import type { Table } from '../text/table.ts';
import { INSTALL_ETCD } from './peers.ts';
import { loadsFor, planRows, rowsOf, subjectsFor } from './plan.ts';
import type { Report } from './plan.ts';
import { inFlightOf, rateBars } from './plots.ts';
import { besideSections, comparisonText, groupedBars } from './ratios.ts';
import { figureSections, present } from './sections.ts';
import type { Section } from './sections.ts';

const ETCD = 'etcd:3';
const SUBJECTS = [ETCD, 'raft:3', 'tangaroa:4'];
const DELAY_MS = 40;
const IN_FLIGHT = [1, 1_000];
/** Long enough for a hundred puts in a row, which a 99th percentile needs. */
const SECONDS = 30;

/** The path of a put, with one delay from each station to the next. */
const RAFT_WAY = ['client', 'leader', 'followers', 'leader', 'client'];
/** Rules N1 to N4 and C7 of docs/protocol.md. */
const TANGAROA_WAY = ['client', 'leader', 'voters', 'all voters (accepted)', 'client'];

const wayOf = ({ subject }: MeasuredRow) =>
  /^(etcd|raft):/u.test(subject.id) ? RAFT_WAY : TANGAROA_WAY;

/** @param rows one put at a time */
function putTable(rows: readonly MeasuredRow[], { delayMs }: Links): Table {
  return {
    columns: [
      { title: '', left: true },
      { title: 'p50 ms' },
      { title: 'min–max' },
      { title: 'p99 ms' },
      { title: 'p50/delay', meaning: 'the median as a multiple of the one-way delay' },
      { title: 'needed', meaning: 'one-way delays that the protocol takes' },
      { title: 'other ms', meaning: 'the rest of the median: processors, disks and the relay' },
      { title: 'its way', left: true },
    ],
    rows: rows.map((row) => {
      const { p50Ms, p99Ms } = row.figures;
      const way = wayOf(row);
      const needed = way.length - 1;
      const medianMs = p50Ms?.median ?? 0;
      return [
        row.subject.label,
        formatFigure(p50Ms),
        formatSpread(p50Ms),
        formatFigure(p99Ms),
        (medianMs / delayMs).toFixed(1),
        String(needed),
        formatNumber(medianMs - needed * delayMs),
        way.join(' → '),
      ];
    }),
  };
}

function linksSection({ delayMs, directMs, relayMs, distantMs }: Links): Section {
  return {
    title: 'The links themselves',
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

function sections(rows: readonly MeasuredRow[], links: Links): Section[] {
  const [single, many] = [
    rows.filter((row) => inFlightOf(row) === 1),
    rows.filter((row) => inFlightOf(row) !== 1),
  ];
  return present([
    single.length > 0 && {
      title: 'One put at a time, and where its time goes',
      plot: () => groupedBars(single, 'p50Ms', 'median, ms'),
      table: putTable(single, links),
    },
    many.length > 0 && {
      title: 'Puts per second of one client, many in flight',
      plot: () => rateBars(many),
    },
    ...besideSections(rows, pairsOf(rows)),
    linksSection(links),
    ...figureSections(rows),
  ]);
}

/** Pairs Tangaroa with each other subject. */
function pairsOf(rows: readonly MeasuredRow[]): { base: string; other: string }[] {
  const other = rows.findLast(({ subject }) => subject.id.startsWith('tangaroa'))?.subject.id;
  const bases = new Set(rows.map(({ subject }) => subject.id).filter((id) => id !== other));
  return other === undefined ? [] : [...bases].map((base) => ({ base, other }));
}

export const wan: Report = {
  name: 'wan',
  summary: 'puts over links with a delay: Tangaroa beside plain Raft, and etcd if it is installed',
  title: 'Nodes and clients in several places',
  lead: ({ rows, links }) =>
    `${comparisonText(rows, pairsOf(rows))} ${links === undefined ? 'Every link has a delay' : `Every link takes ${links.delayMs} ms in each direction`}, between any two nodes and between clients and nodes. All settings are defaults. One client writes; etcd’s is connected to the leader.`,
  plan: (options) => {
    const delayMs = options.delayMs ?? DELAY_MS;
    const lacksEtcd = options.subjects === null && etcdVersion() === null;
    const subjects = subjectsFor(
      options,
      SUBJECTS.filter((id) => id !== ETCD || !lacksEtcd),
    ).map((subject) => distant(subject, delayMs));
    const loads = loadsFor(options, IN_FLIGHT).map((load) => ({ ...load, clients: 1 }));
    const seconds = options.seconds ?? (options.quick ? null : SECONDS);
    const { pace, measure } = planRows(rowsOf(subjects, loads), { ...options, seconds });
    return {
      pace,
      measure: async (context) => {
        const links = await measureLinks(delayMs, context);
        const findings = await measure(context);
        const notes = lacksEtcd ? [`etcd is not on this machine. ${INSTALL_ETCD}`] : [];
        return { ...findings, links, notes: [...notes, ...findings.notes] };
      },
    };
  },
  sections: ({ rows, links }) => (links === undefined ? [] : sections(rows, links)),
};
