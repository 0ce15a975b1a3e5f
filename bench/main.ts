/**
 * `npm run bench`: makes the measurements of a report, and writes tables, JSON and a page. `--help` explains the
 * options.
 */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { readArguments } from './arguments.ts';
import type { Options } from './arguments.ts';
import { asUsage, STANDARD_OUTPUT, tellFailure, UsageError } from './flags.ts';
import { helpText } from './help.ts';
import { htmlPage } from './html/page.ts';
import { REPORTS, reportNamed, sectionsOf } from './reports/index.ts';
import type { Report } from './reports/plan.ts';
import { processSection } from './reports/sections.ts';
import { readResult } from './run/result.ts';
import type { Result } from './run/result.ts';
import { runSession, Stopped } from './run/session.ts';
import { comparisonSection, terminalText } from './text/terminal.ts';

/** `--quick` without a report means a small part of the report that compares systems. */
function optionsFrom(args: readonly string[]) {
  const options = readArguments(
    args,
    REPORTS.map(({ name }) => name),
  );
  return options.quick && options.report === 'workloads'
    ? { ...options, report: 'overhead' }
    : options;
}

/** @throws UsageError */
function chartOf({ name, chart }: Report): (result: Result) => string {
  if (chart === undefined)
    throw new UsageError(`${name} has no chart: use --html, or the report ablation`);
  return chart;
}

function tell(result: Result, options: Options, earlier: Result | null): boolean {
  const report = reportNamed(result.report);
  const sections = [
    ...sectionsOf(result),
    ...(earlier === null ? [] : [comparisonSection(earlier, result)]),
  ];
  const head = { title: report.title, lead: report.lead(result) };
  const processes = result.rows.length === 0 ? [] : [processSection(result.rows)];
  if (options.html !== null) {
    const page = htmlPage({ ...head, sections: [...sections, ...processes] }, result);
    writeFileSync(options.html, page);
  }
  if (options.chart !== null) writeFileSync(options.chart, chartOf(report)(result));
  if (options.json === STANDARD_OUTPUT) return process.stdout.write(`${JSON.stringify(result)}\n`);
  if (options.json !== null) writeFileSync(options.json, `${JSON.stringify(result)}\n`);
  const shown = options.processes ? [...sections, ...processes] : sections;
  return process.stdout.write(terminalText({ ...head, sections: shown }, result));
}

/** @returns null where this machine lacks something */
async function measured(options: Options): Promise<Result | null> {
  const { from } = options;
  if (from !== null) return await asUsage(() => readResult(from));
  const report = reportNamed(options.report);
  if (options.chart !== null) chartOf(report);
  const plan = await asUsage(() => report.plan(options));
  if (!('unavailable' in plan)) return await runSession(report.name, plan, options);
  process.stderr.write(`bench: ${plan.unavailable}\n`);
  return null;
}

async function main(): Promise<boolean | undefined> {
  const options = optionsFrom(process.argv.slice(2));
  if (options.help) return process.stdout.write(helpText(REPORTS));
  const { compare } = options;
  // Reads the earlier result before the measurements, so that a wrong name costs no time.
  const earlier = compare === null ? null : await asUsage(() => readResult(compare));
  const result = await measured(options);
  if (result === null) return undefined;
  tell(result, options, earlier);
  if (result.failures.length > 0) process.exitCode = 1;
  return undefined;
}

try {
  await main();
} catch (error) {
  const isUsage = tellFailure('bench', error);
  process.exitCode = isUsage ? 2 : error instanceof Stopped ? 130 : 1;
}
