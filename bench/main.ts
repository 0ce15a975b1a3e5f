/** `npm run bench`: makes the measurements of a report, and writes its outputs. `--help` explains the options. */
import process from 'node:process';
import { parseBenchArguments, type BenchOptions } from './arguments.ts';
import { printFailure, withUsageErrors } from '../scripts/lib/flags.ts';
import { benchHelpText } from './help.ts';
import { checkOutputFiles, writeOutputs } from './outputs.ts';
import { checkFlagsForResult, findReport, planReport, REPORTS } from './reports/index.ts';
import { hasMeasurements, readBenchResult, type BenchResult } from './run/result.ts';
import { runBenchmark } from './run/session.ts';

const EXIT_CODES = { measured: 0, failed: 1, usage: 2, interrupted: 130 } as const;

async function measure(options: BenchOptions): Promise<BenchResult> {
  const report = findReport(options.report);
  const plan = await withUsageErrors(() => planReport(report, options));
  return await runBenchmark(report.name, plan, options);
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
  const result = await (from === null ? measure(options) : load(from, options));
  const isWritten = await writeOutputs(result, options, earlier);
  if (from === null && result.incomplete === 'interrupted') return EXIT_CODES.interrupted;
  const isComplete = isWritten && hasMeasurements(result) && result.failures.length === 0;
  return isComplete ? EXIT_CODES.measured : EXIT_CODES.failed;
}

// A closed pipe or terminal must not end the run before it has written its files, and deleted its keys.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);

try {
  process.exitCode = await main();
} catch (error) {
  process.exitCode = printFailure('bench', error) ? EXIT_CODES.usage : EXIT_CODES.failed;
}
