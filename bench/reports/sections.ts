/** The parts of reports: tables and plots of measured rows. */
import { findFigureKind } from '../figures/figures.ts';
import { rowName, type MeasuredRow } from '../run/result.ts';
import { formatFigure, formatNumber, formatRange } from '../../scripts/lib/text/format.ts';
import { makeTable, type TableColumn, type TextTable } from '../../scripts/lib/text/table.ts';

/** The terminal prints a section's title, text and table. The page also shows its plot. */
export interface ReportSection {
  title: string;
  text?: string;
  /** Returns the plot as HTML. */
  plot?: () => string;
  table?: TextTable;
  /** The flag without which the terminal leaves the section out. */
  shownBy?: 'verbose' | 'processes';
}

const SUMMARY = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'threadUs', 'unanswered'];
const SPEED = ['p50Ms', 'p90Ms', 'p99Ms', 'p999Ms', 'maxMs', 'unanswered', 'latenessMs'];
const COST = [
  ...['cpuUs', 'nodesCpuUs', 'loadCpuUs', 'loadCores', 'othersCores', 'writtenKib', 'diskKib'],
  ...['syncs', 'framesOut', 'verified', 'rssMib', 'peakMib', 'loopDelayMs'],
];
const COUNTS = [
  'perEntry',
  'requests',
  'reads',
  'replies',
  'signatures',
  'repeatedGets',
  'orderedGets',
];
const REST = [
  ...['nodesCores', 'framesOutPerSecond', 'verifiedPerSecond', 'syncsPerSecond'],
  ...['rssMib', 'loopDelayMs', 'othersCores'],
];

type Column = TableColumn<MeasuredRow>;

export const omitAbsentSections = (sections: readonly (ReportSection | false)[]): ReportSection[] =>
  sections.filter((section) => section !== false);

export function figureColumn(key: string): Column {
  const { title, meaning } = findFigureKind(key);
  return { title, meaning, of: ({ figures }) => formatFigure(figures[key]) };
}

/** The columns for figures that at least one row has. */
const availableColumns = (keys: readonly string[], rows: readonly MeasuredRow[]) =>
  keys.filter((key) => rows.some(({ figures }) => figures[key] !== undefined)).map(figureColumn);

/** A table of rows. If several subjects have several rows each, the subjects are headings. */
function rowTable(rows: readonly MeasuredRow[], columns: readonly Column[]): TextTable {
  const loads = new Set(rows.map(({ workload }) => workload.label));
  const subjects = new Set(rows.map(({ subject }) => subject.id));
  const isBySubject = subjects.size > 1 && loads.size === 1;
  const names: Column = {
    title: isBySubject ? [...loads].join() : '',
    left: true,
    of: ({ subject, workload }) => (isBySubject ? subject : workload).label,
  };
  const table = makeTable([names, ...columns], rows);
  if (isBySubject || subjects.size === 1) return table;
  const headed = table.rows.flatMap((cells, at) => {
    const { id, label } = (rows[at] as MeasuredRow).subject;
    return rows[at - 1]?.subject.id === id ? [cells] : [[`${label}:`], cells];
  });
  return { ...table, rows: headed };
}

/** The resources that each process used in the last round. */
export function processUsageSection(all: readonly MeasuredRow[]): ReportSection {
  const processes = all
    .filter((row) => !isIdle(row))
    .flatMap((row) => {
      const { processes: used = [], operations = 0 } = row.rounds.at(-1) ?? {};
      return used.map((one, at) => ({ one, operations, name: at === 0 ? rowName(row) : '' }));
    });
  /** `of` returns a value and its divisor. */
  const column = (
    title: string,
    of: (used: (typeof processes)[number]) => readonly [number | null | undefined, number],
  ) => ({
    title,
    of: (used: (typeof processes)[number]) => {
      const [value, unit] = of(used);
      return value === null || value === undefined ? '–' : formatNumber(value / unit);
    },
  });
  const table = makeTable(
    [
      {
        title: 'process',
        left: true,
        of: ({ one }) => (one.leads ? `${one.name} (leads)` : one.name),
      },
      column('CPU µs/op', ({ one, operations }) => [one.cpuUs, operations]),
      column('KiB/op', ({ one, operations }) => [one.writtenBytes, 1024 * operations]),
      column('disk KiB/op', ({ one, operations }) => [one.diskBytes, 1024 * operations]),
      column('syncs/op', ({ one, operations }) => [one.counters?.['syncs'], operations]),
      column('RSS MiB', ({ one }) => [one.rssBytes, 2 ** 20]),
      column('peak MiB', ({ one }) => [one.peakBytes, 2 ** 20]),
      column('loop ms', ({ one }) => [one.loopDelayMs, 1]),
    ],
    processes,
  );
  const rows = table.rows.flatMap((cells, at) => {
    const name = processes[at]?.name ?? '';
    return name === '' ? [cells] : [[name], cells];
  });
  return {
    title: 'Each process',
    text: 'Figures of the last round, per operation of the row.',
    shownBy: 'processes',
    table: { ...table, rows },
  };
}

const isIdle = ({ workload }: MeasuredRow) => workload.loop.type === 'rest';

/** The sections at the end of every report of rows. */
export function figureSections(all: readonly MeasuredRow[]): ReportSection[] {
  const rows = all.filter((row) => !isIdle(row));
  return omitAbsentSections([
    rows.length > 0 && { title: 'Figures', table: rowTable(rows, availableColumns(SUMMARY, rows)) },
    ...detailSections(all),
  ]);
}

/** The sections that `--verbose` adds. */
export function detailSections(all: readonly MeasuredRow[]): ReportSection[] {
  const [rows, idle] = [all.filter((row) => !isIdle(row)), all.filter(isIdle)];
  const spread = {
    title: 'min–max',
    meaning: 'the lowest and the highest round',
    of: ({ figures }: MeasuredRow) => formatRange(figures['perSecond']),
  };
  return omitAbsentSections([
    rows.length > 0 && {
      title: 'Speed',
      text: 'Operations acknowledged per second, and how long one took. A percentile with too few samples is left out.',
      table: rowTable(rows, [figureColumn('perSecond'), spread, ...availableColumns(SPEED, rows)]),
    },
    rows.length > 0 && {
      title: 'Cost',
      text: 'The cost of one operation, for all nodes together unless the column says otherwise.',
      table: rowTable(rows, availableColumns(COST, rows)),
    },
    availableColumns(COUNTS, rows).length > 0 && {
      title: 'Messages',
      text: 'What nodes and clients exchange for one operation. These counts hardly depend on the machine.',
      table: rowTable(rows, availableColumns(COUNTS, rows)),
    },
    idle.length > 0 && {
      title: 'At rest',
      text: 'The cost of heartbeats, while no client sends anything.',
      table: makeTable(
        [
          { title: '', left: true, of: ({ subject }) => subject.label },
          ...availableColumns(REST, idle),
        ],
        idle,
      ),
    },
  ]).map((section) => ({ ...section, shownBy: 'verbose' }));
}
