/** What the terminal and the page show of a result. */
import { formatHostInfo } from '../../scripts/lib/host/info.ts';
import {
  describeRounds,
  hasMeasurements,
  programVersions,
  type BenchResult,
} from '../run/result.ts';
import { DEFAULT_CONDITIONS_TEXT } from '../workloads.ts';
import { earlierRunSection } from './earlier-run.ts';
import { featureChangeSection } from './features.ts';
import { findReport } from './index.ts';
import { processUsageSection, type ReportSection } from './sections.ts';

export interface ReportView {
  title: string;
  /** The conclusion. */
  lead: string;
  sections: readonly ReportSection[];
}

function comparisonWith(earlier: BenchResult, result: BenchResult): ReportSection {
  return result.features === undefined
    ? earlierRunSection(earlier, result)
    : featureChangeSection(earlier.features ?? [], result.features);
}

/** `earlier` is the result of `--compare`. */
export function reportView(result: BenchResult, earlier: BenchResult | null): ReportView {
  const { title, lead, sections } = findReport(result.report);
  if (!hasMeasurements(result)) return { title, lead: 'Nothing was measured.', sections: [] };
  return {
    title,
    lead: lead(result),
    sections: [
      ...sections(result),
      ...(earlier === null ? [] : [comparisonWith(earlier, result)]),
      ...(result.rows.length === 0 ? [] : [processUsageSection(result.rows)]),
    ],
  };
}

export function describeWarnings({ notes, failures }: BenchResult): string[] {
  return [
    ...failures.map(
      ({ where, round, message }) => `FAILED in round ${round}: ${where}: ${message}`,
    ),
    ...notes.map((note) => `note: ${note}`),
  ];
}

/** Returns nothing for a result of an earlier release, which did not record it. */
function describeEncryption({ rows, outages }: BenchResult): string {
  const subjects = [...rows, ...outages].map(({ subject }) => subject);
  const labels = new Set(subjects.flatMap(({ isEncrypted, label }) => (isEncrypted ? label : [])));
  if (labels.size > 0) return ` Links between nodes were encrypted on: ${[...labels].join('; ')}.`;
  return subjects[0]?.isEncrypted === false ? ' Links were not encrypted.' : '';
}

/** The conditions that all rows share. */
export function describeConditions(result: BenchResult): string[] {
  const { rows, pace, machine, loadAtEnd, directory } = result;
  const host = [formatHostInfo(machine, loadAtEnd), ...programVersions(result)].join(', ');
  const data = directory === undefined ? '' : `, data in ${directory}`;
  const where = rows.some(({ subject }) => subject.isExternal === true)
    ? `The clients ran on: ${host}.${describeEncryption(result)}`
    : `All nodes and clients shared one machine: ${host}${data}.${describeEncryption(result)}`;
  if (rows.length === 0) return [where];
  const imports = rows.some(({ workload }) => workload.operation === 'import')
    ? '; an import runs once through its file'
    : '';
  const figures = `Figures are ${describeRounds(rows, pace)}${imports}.`;
  const start = rows.some(({ rounds }) => (rounds[0]?.blocks?.length ?? 0) > 1)
    ? ' Intervals hold for this one start of each cluster; to quote a figure, use --rounds 5.'
    : '';
  return [`${figures}${start} ${DEFAULT_CONDITIONS_TEXT}`, where];
}
