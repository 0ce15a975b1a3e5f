/** Writes a result to the terminal and to the files that the options name. */
import { accessSync, constants, existsSync, statSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import process from 'node:process';
import type { BenchOptions } from './arguments.ts';
import { messageOf, printFailure, STANDARD_OUTPUT, UsageError } from '../scripts/lib/flags.ts';
import { renderReportPage } from './html/page.ts';
import { publishResult } from './publish/pages.ts';
import { findReport } from './reports/index.ts';
import { publishReport } from './reports/publish.ts';
import { reportView } from './reports/view.ts';
import { hasMeasurements, type BenchResult } from './run/result.ts';
import { formatCsv } from './text/csv.ts';
import { formatTerminalReport } from './text/terminal.ts';

const FILE_FLAGS = ['json', 'csv', 'html', 'chart'] as const;

function whyUnwritable(file: string): string | null {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (file === '' || file.endsWith('/') || found?.isDirectory() === true)
      return 'name a file, not a directory';
    if (!existsSync(dirname(file))) return `the directory ${dirname(file)} does not exist`;
    accessSync(found === undefined ? dirname(file) : file, constants.W_OK);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

/** Throws a `UsageError` if an output cannot be written, or would replace an input or another output. */
export function checkOutputFiles(options: BenchOptions): void {
  const tableFlags = ['verbose', 'processes', ...(options.html === null ? ['compare'] : [])];
  const unused = options.given.find((flag) => tableFlags.includes(flag));
  if (options.json === STANDARD_OUTPUT && unused !== undefined)
    throw new UsageError(
      `--json without a file prints no tables, so it has no use for --${unused}`,
    );
  const used = new Map<string, string>();
  for (const flag of ['data', 'from', 'compare'] as const)
    if (options[flag] !== null) used.set(resolve(options[flag]), flag);
  for (const flag of FILE_FLAGS) {
    const file = options[flag];
    if (file === null || (flag === 'json' && file === STANDARD_OUTPUT)) continue;
    const problem =
      file === STANDARD_OUTPUT ? 'only --json writes to standard output' : whyUnwritable(file);
    if (problem !== null) throw new UsageError(`--${flag} ${file}: ${problem}`);
    const other = used.get(resolve(file));
    // A new result may replace the one that it is compared with.
    const isRenewal = flag === 'json' && (other === 'compare' || other === 'from');
    if (other !== undefined && !isRenewal)
      throw new UsageError(`--${flag} would overwrite ${file}, the file of --${other}`);
    used.set(resolve(file), flag);
  }
}

/** Only a complete result replaces the file of `--compare`. Returns the file to write. */
function sparingBaseline(file: string, result: BenchResult, { compare }: BenchOptions): string {
  const isComplete = (result.incomplete ?? null) === null && result.failures.length === 0;
  if (isComplete || compare === null || resolve(compare) !== resolve(file)) return file;
  const other = `${file}.incomplete`;
  process.stderr.write(`bench: the result is incomplete, so it goes to ${other}\n`);
  return other;
}

/** Returns false if a file could not be written. That affects no other output. */
export async function writeOutputs(
  result: BenchResult,
  options: BenchOptions,
  earlier: BenchResult | null,
): Promise<boolean> {
  const report = findReport(result.report);
  const json = () => `${JSON.stringify(result)}\n`;
  const view = () => reportView(result, earlier);
  const contents = {
    json,
    csv: () => formatCsv(result),
    html: () => renderReportPage(view(), result),
    chart: () => report.chart?.(result) ?? '',
  };
  let isWritten = true;
  const attempt = async (write: () => unknown) => {
    try {
      await write();
    } catch (error) {
      printFailure('bench', error);
      isWritten = false;
    }
  };
  // An interrupted run that has measured nothing leaves earlier files alone.
  if (hasMeasurements(result) || result.failures.length > 0)
    for (const flag of FILE_FLAGS) {
      const file = options[flag];
      if (file !== null && file !== STANDARD_OUTPUT)
        await attempt(() =>
          writeFileSync(sparingBaseline(file, result, options), contents[flag]()),
        );
    }
  if (options.report === publishReport.name && hasMeasurements(result))
    await attempt(() => publishResult(result));
  const isJson = options.json === STANDARD_OUTPUT;
  process.stdout.write(isJson ? json() : formatTerminalReport(view(), result, options));
  return isWritten;
}
