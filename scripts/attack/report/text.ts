/** The results for a terminal: sentences for one attack, a table for several, and what did not hold. */
import { formatHostInfo } from '../../lib/host/info.ts';
import { formatTable, wrapText } from '../../lib/text/table.ts';
import type { ReportOutputOptions } from '../arguments.ts';
import { verdictLabel, type LabReport, type AttackResult } from '../result.ts';
import { RESULT_COLUMNS } from './columns.ts';
import { formatReproduceCommand, formatRunCommand } from './command.ts';
import { compareVariants } from './comparison.ts';
import { verboseRoundLines } from './details.ts';
import { describeAttackOutcome, hasLostAllNodes } from './outcome.ts';
import {
  GROUP_TITLES,
  groupByAttackGroup,
  describeMissingGuarantees,
  noiseWarnings,
  describeRunSetup,
  formatVerdictCounts,
} from './words.ts';

const WIDTH = 120;

const COLUMNS = [
  { title: 'attack', left: true },
  { title: 'by', left: true },
  ...RESULT_COLUMNS,
  { title: 'verdict', left: true },
];

const LEGEND = RESULT_COLUMNS.map(({ title, meaning }) => `${title}: ${meaning}\n`).join('');

export function textReport(
  report: LabReport,
  { verbose = false, table = false }: Partial<Pick<ReportOutputOptions, 'verbose' | 'table'>> = {},
): string {
  const { options, results, machine, loadAtEnd, notes } = report;
  const limit = describeMissingGuarantees(report);
  const [only, ...others] = results;
  const outcome = only === undefined || others.length > 0 ? [] : describeAttackOutcome(only);
  const hasTable = others.length > 0 || (table && only !== undefined);
  // The findings would repeat the sentences, and add only what follows from the stops.
  const isBrief = !verbose && !hasTable && only?.verdict === 'fell' && hasLostAllNodes(only);
  const allNotes = [
    ...(isBrief ? ['--verbose lists each finding'] : []),
    ...(hasTable ? noiseWarnings(report) : []),
    ...(verbose ? [] : hiddenOutput(results)),
    ...notes,
  ];
  return [
    `${describeRunSetup(report)}\n\n`,
    ...outcome.map((sentence) => paragraph(sentence)),
    outcome.length === 0 ? '' : '\n',
    hasTable ? `${resultTable(results)}\n${LEGEND}\n` : '',
    ...(isBrief ? [] : results.flatMap((result) => reasonLines(report, result))),
    ...(verbose ? results.flatMap((result) => verboseRoundLines(report, result)) : []),
    limit === null ? '' : paragraph(limit),
    `${formatVerdictCounts(results)}\n`,
    ...allNotes.map((note) => `note: ${note}\n`),
    hasTable ? paragraph(formatHostInfo(machine, loadAtEnd)) : '',
    `again: ${formatRunCommand(options)}\n`,
  ].join('');
}

/** The verdict of each attack against each variant, and what each variant lacks. */
export function comparisonText(reports: readonly LabReport[]): string {
  const { variants, rows } = compareVariants(reports);
  const table = formatTable({
    columns: ['attack', ...variants.map(({ label }) => label)].map((title) => ({
      title,
      left: true,
    })),
    rows: rows.map(({ attack, results }) => [
      attack,
      ...results.map((result) => (result === null ? '–' : verdictLabel(result))),
    ]),
  });
  return `${table}\n${variants.map(({ lacks }) => paragraph(lacks)).join('')}`;
}

function hiddenOutput(results: readonly AttackResult[]): readonly string[] {
  return results
    .filter(({ rounds }) => rounds.some(({ printed = [] }) => printed.length > 0))
    .map(({ attack }) => `${attack.name} printed text, which --verbose shows`);
}

/** Group titles are inserted after the table is laid out, so that they do not widen a column. */
function resultTable(results: readonly AttackResult[]): string {
  const groups = groupByAttackGroup(results, ({ attack }) => attack.group);
  const rows = groups.flatMap(({ members }) => members.map(rowOf));
  const [head = '', ...lines] = formatTable({ columns: COLUMNS, rows }).split('\n');
  const woven = groups.flatMap(({ group, members }) => [
    GROUP_TITLES[group],
    ...lines.splice(0, members.length),
  ]);
  return [head, ...woven, ''].join('\n');
}

function rowOf(result: AttackResult): readonly string[] {
  const { attack } = result;
  return [
    `  ${attack.name}`,
    attack.by,
    ...RESULT_COLUMNS.map(({ of }) => of(result)),
    verdictLabel(result),
  ];
}

/** The sentences about everything that did not hold, and the command that reproduces it. */
function reasonLines({ options }: LabReport, result: AttackResult): readonly string[] {
  const { attack, reasons } = result;
  if (reasons.length === 0) return [];
  return [
    `${attack.name}: ${verdictLabel(result)}\n`,
    ...reasons.map((reason) => paragraph(reason, '  ')),
    `  again: ${formatReproduceCommand(options, result)}\n`,
    '\n',
  ];
}

function paragraph(text: string, indent = ''): string {
  const lines = wrapText(text, WIDTH - indent.length);
  return lines.map((line) => `${indent}${line}\n`).join('');
}
