/** `npm run bench`: makes the measurements of a report, and writes its outputs. `--help` explains the options. */
import process from 'node:process';
import { parseBenchArguments, type BenchOptions } from './arguments.ts';
import { printFailure, STANDARD_OUTPUT, withUsageErrors } from '../scripts/lib/flags.ts';
import { benchHelpText } from './help.ts';
import { checkOutputFiles, writeOutputs } from './outputs.ts';
import { checkFlagsForResult, findReport, planReport, REPORTS } from './reports/index.ts';
import type { MeasurementPlan } from './reports/plan.ts';
import { PART_NAMES, publishReport } from './reports/publish.ts';
import { hasMeasurements, readBenchResult, type BenchResult } from './run/result.ts';
import { runBenchmark } from './run/session.ts';

const EXIT_CODES = { measured: 0, failed: 1, usage: 2, interrupted: 130 } as const;

/** The options of each run. Without `--part`, the report `publish` has a run for each part. */
function runsOf(options: BenchOptions): readonly BenchOptions[] {
  if (options.report !== publishReport.name || options.part !== null) return [options];
  return PART_NAMES.map((part, at) => {
    const ownFile = (file: string | null): string | null =>
      file === null || file === STANDARD_OUTPUT || at === 0
        ? file
        : file.replace(/(?:\.[^./]+)?$/u, `.${part}$&`);
    const { json, csv, html } = options;
    return { ...options, part, json: ownFile(json), csv: ownFile(csv), html: ownFile(html) };
  });
}

async function report(
  result: BenchResult,
  options: BenchOptions,
  earlier: BenchResult | null,
): Promise<number> {
  const isWritten = await writeOutputs(result, options, earlier);
  const isComplete = isWritten && hasMeasurements(result) && result.failures.length === 0;
  return isComplete ? EXIT_CODES.measured : EXIT_CODES.failed;
}

async function measure(options: BenchOptions, earlier: BenchResult | null): Promise<number> {
  // All runs are planned first, so that a missing program costs no time.
  const planned: (readonly [BenchOptions, MeasurementPlan])[] = [];
  for (const run of runsOf(options))
    planned.push([run, await withUsageErrors(() => planReport(findReport(run.report), run))]);
  let exitCode: number = EXIT_CODES.measured;
  for (const [run, plan] of planned) {
    const result = await runBenchmark(run.report, plan, run);
    exitCode = Math.max(exitCode, await report(result, run, earlier));
    if (result.incomplete === 'interrupted') return EXIT_CODES.interrupted;
  }
  return exitCode;
}

async function load(file: string, options: BenchOptions): Promise<BenchResult> {
  const result = await withUsageErrors(() => readBenchResult(file));
  await withUsageErrors(() => checkFlagsForResult(result.report, options));
  return result;
}

async function main(): Promise<number> {
  const options = parseBenchArguments(
    process.argv.slice(2),
    REPORTS.map(({ name }) => name),
  );
  if (options.help) {
    process.stdout.write(benchHelpText());
    return EXIT_CODES.measured;
  }
  const { compare, from } = options;
  // Files are checked before the measurements, so that a wrong name costs no time.
  checkOutputFiles(options);
  const earlier = compare === null ? null : await withUsageErrors(() => readBenchResult(compare));
  return from === null
    ? measure(options, earlier)
    : report(await load(from, options), options, earlier);
}

// A closed pipe or terminal must not end the run before it has written its files, and deleted its keys.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);

try {
  process.exitCode = await main();
} catch (error) {
  process.exitCode = printFailure('bench', error) ? EXIT_CODES.usage : EXIT_CODES.failed;
}
