/** The results for a terminal: a table, and a sentence for everything that did not hold. */
import { formatHostInfo } from '../../lib/host/info.ts';
import { formatTable, wrapText } from '../../lib/text/table.ts';
import type { LabReport, AttackResult } from '../result.ts';
import { RESULT_COLUMNS } from './columns.ts';
import { formatReproduceCommand, formatRunCommand } from './command.ts';
import { verboseRoundLines } from './details.ts';
import { describeAttackOutcome } from './outcome.ts';
import {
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

const LEGEND = 'operations/s; taken: share of throughput lost during the attack; p99 and gap in ms';

export function textReport(report: LabReport, isVerbose: boolean): string {
  const { options, results, machine, loadAtEnd, notes } = report;
  const limit = describeMissingGuarantees(report);
  const [only, ...others] = results;
  const outcome = only === undefined || others.length > 0 ? [] : describeAttackOutcome(only);
  return [
    `${describeRunSetup(report)}\n\n`,
    ...outcome.map((sentence) => paragraph(sentence)),
    outcome.length === 0 ? '' : '\n',
    results.length === 0 ? '' : `${resultTable(results)}\n${LEGEND}\n\n`,
    ...results.flatMap((result) => reasonLines(report, result)),
    ...(isVerbose ? results.flatMap((result) => verboseRoundLines(report, result)) : []),
    limit === null ? '' : paragraph(limit),
    `${formatVerdictCounts(results)}\n`,
    ...[...noiseWarnings(report), ...(isVerbose ? [] : hiddenOutput(results)), ...notes].map(
      (note) => `note: ${note}\n`,
    ),
    paragraph(formatHostInfo(machine, loadAtEnd)),
    `again: ${formatRunCommand(options)}\n`,
  ].join('');
}

function hiddenOutput(results: readonly AttackResult[]): readonly string[] {
  return results
    .filter(({ rounds }) => rounds.some(({ printed = [] }) => printed.length > 0))
    .map(({ attack }) => `${attack.name} printed text, which --verbose shows`);
}

/** Group names are inserted after the table is laid out, so that they do not widen a column. */
function resultTable(results: readonly AttackResult[]): string {
  const groups = groupByAttackGroup(results, ({ attack }) => attack.group);
  const rows = groups.flatMap(({ members }) => members.map(rowOf));
  const [head = '', ...lines] = formatTable({ columns: COLUMNS, rows }).split('\n');
  const woven = groups.flatMap(({ group, members }) => [
    `${group}:`,
    ...lines.splice(0, members.length),
  ]);
  return [head, ...woven, ''].join('\n');
}

function rowOf(result: AttackResult): readonly string[] {
  const { attack, verdict } = result;
  return [`  ${attack.name}`, attack.by, ...RESULT_COLUMNS.map(({ of }) => of(result)), verdict];
}

/** The sentences about everything that did not hold, and the command that reproduces it. */
function reasonLines({ options }: LabReport, result: AttackResult): readonly string[] {
  const { attack, verdict, reasons } = result;
  if (reasons.length === 0) return [];
  return [
    `${attack.name}: ${verdict}\n`,
    ...reasons.map((reason) => paragraph(reason, '  ')),
    `  again: ${formatReproduceCommand(options, result)}\n`,
    '\n',
  ];
}

function paragraph(text: string, indent = ''): string {
  const lines = wrapText(text, WIDTH - indent.length);
  return lines.map((line) => `${indent}${line}\n`).join('');
}
