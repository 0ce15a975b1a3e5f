/**
 * `npm run bench`: makes the measurements of a report, and writes tables, JSON and a page. `--help` explains the
 * options.
 */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { parseBenchArguments } from './arguments.ts';
import type { BenchOptions } from './arguments.ts';
import { printFailure, STANDARD_OUTPUT, UsageError, withUsageErrors } from './flags.ts';
import { benchHelpText } from './help.ts';
import { renderReportPage } from './html/page.ts';
import { findReport, REPORTS, reportSections } from './reports/index.ts';
import type { BenchReport } from './reports/plan.ts';
import { processUsageSection } from './reports/sections.ts';
import { readBenchResult } from './run/result.ts';
import type { BenchResult } from './run/result.ts';
import { InterruptedError, runBenchmark } from './run/session.ts';
import { earlierRunSection, formatTerminalReport } from './text/terminal.ts';

/** With `--quick`, the default report is a small part of `overhead`. */
function optionsFrom(args: readonly string[]) {
  const options = parseBenchArguments(
    args,
    REPORTS.map(({ name }) => name),
  );
  return options.quick && options.report === 'workloads'
    ? { ...options, report: 'overhead' }
    : options;
}

function requireChart({ name, chart }: BenchReport): (result: BenchResult) => string {
  if (chart === undefined)
    throw new UsageError(`${name} has no chart: use --html, or the report ablation`);
  return chart;
}

function writeOutputs(
  result: BenchResult,
  options: BenchOptions,
  earlier: BenchResult | null,
): boolean {
  const report = findReport(result.report);
  const sections = [
    ...reportSections(result),
    ...(earlier === null ? [] : [earlierRunSection(earlier, result)]),
  ];
  const head = { title: report.title, lead: report.lead(result) };
  const processes = result.rows.length === 0 ? [] : [processUsageSection(result.rows)];
  if (options.html !== null) {
    const page = renderReportPage({ ...head, sections: [...sections, ...processes] }, result);
    writeFileSync(options.html, page);
  }
  if (options.chart !== null) writeFileSync(options.chart, requireChart(report)(result));
  if (options.json === STANDARD_OUTPUT) return process.stdout.write(`${JSON.stringify(result)}\n`);
  if (options.json !== null) writeFileSync(options.json, `${JSON.stringify(result)}\n`);
  const shown = options.processes ? [...sections, ...processes] : sections;
  return process.stdout.write(formatTerminalReport({ ...head, sections: shown }, result));
}

/** Returns null if the report needs a program that is not installed. */
async function loadOrMeasure(options: BenchOptions): Promise<BenchResult | null> {
  const { from } = options;
  if (from !== null) return await withUsageErrors(() => readBenchResult(from));
  const report = findReport(options.report);
  if (options.chart !== null) requireChart(report);
  const plan = await withUsageErrors(() => report.plan(options));
  if (!('unavailable' in plan)) return await runBenchmark(report.name, plan, options);
  process.stderr.write(`bench: ${plan.unavailable}\n`);
  return null;
}

async function main(): Promise<boolean | undefined> {
  const options = optionsFrom(process.argv.slice(2));
  if (options.help) return process.stdout.write(benchHelpText(REPORTS));
  const { compare } = options;
  // Reads the earlier result before the measurements, so that a wrong name costs no time.
  const earlier = compare === null ? null : await withUsageErrors(() => readBenchResult(compare));
  const result = await loadOrMeasure(options);
  if (result === null) return undefined;
  writeOutputs(result, options, earlier);
  if (result.failures.length > 0) process.exitCode = 1;
  return undefined;
}

try {
  await main();
} catch (error) {
  const isUsage = printFailure('bench', error);
  process.exitCode = isUsage ? 2 : error instanceof InterruptedError ? 130 : 1;
}
