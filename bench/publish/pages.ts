/** Writes the result of the report `publish` into the repository: its JSON, its chart and the blocks of the pages. */
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { REPOSITORY_URL } from '../paths.ts';
import { median } from '../../scripts/lib/figures/statistics.ts';
import type { RoundMeasurement } from '../load/measurement.ts';
import {
  partNamed,
  PUBLISHED_ROUNDS_MIN,
  splitIntoParts,
  type PartName,
} from '../reports/publish.ts';
import { OTHERS_CORES_MAX, readBenchResult, rowName, type BenchResult } from '../run/result.ts';
import { publishedContent } from './blocks.ts';

export const publishedResultFile = (part: PartName): string => `bench/published/${part}.json`;
/** A result that may not be published goes here, so that the run is not lost. */
export const rejectedResultFile = (part: PartName): string => `dist/unpublished-${part}.json`;

const pathOf = (file: string): string => fileURLToPath(new URL(file, REPOSITORY_URL));

/** What decides whether a row, or the failovers of a subject, may be published. */
interface MeasuredItem {
  readonly name: string;
  readonly rounds: number;
  readonly samples: readonly Partial<
    Pick<RoundMeasurement, 'failed' | 'isWarm' | 'othersCores' | 'stealCores'>
  >[];
}

/** Returns null if the figures of the result can be quoted. */
export function whyUnpublishable({
  rows,
  outages,
  features = [],
  failures,
  incomplete,
}: BenchResult): string | null {
  const items: readonly MeasuredItem[] = [
    ...rows.map((row) => ({ name: rowName(row), rounds: row.rounds.length, samples: row.rounds })),
    ...outages.map(({ subject, kills, hangs = [] }) => ({
      name: subject.label,
      rounds: new Set(hangs.map(({ round }) => round)).size,
      samples: [...kills, ...hangs],
    })),
    // The features have their own number of rounds. One job is too short to show the machine's load.
    ...[...new Set(features.map(({ subject }) => subject.label))].map((name) => ({
      name,
      rounds: Infinity,
      samples: features.flatMap(({ subject, samples }) =>
        subject.label === name ? samples.flat() : [],
      ),
    })),
  ];
  if (failures.length > 0) return 'a measurement failed';
  if ((incomplete ?? null) !== null || items.length === 0) return 'the run is incomplete';
  const exceeds =
    (key: 'othersCores' | 'stealCores') =>
    ({ samples }: MeasuredItem) =>
      median(samples.map((sample) => sample[key] ?? 0)) > OTHERS_CORES_MAX;
  const problems: readonly (readonly [string, (item: MeasuredItem) => boolean])[] = [
    [
      `fewer than ${PUBLISHED_ROUNDS_MIN} rounds were measured`,
      ({ rounds }) => rounds < PUBLISHED_ROUNDS_MIN,
    ],
    ['operations failed', ({ samples }) => samples.some(({ failed = 0 }) => failed > 0)],
    ['the warm-up was too short', ({ samples }) => samples.some(({ isWarm }) => isWarm === false)],
    ['other programs used the CPU', exceeds('othersCores')],
    ['the hypervisor withheld CPU time', exceeds('stealCores')],
  ];
  for (const [problem, isIn] of problems) {
    const item = items.find(isIn);
    if (item !== undefined) return `${problem} (${item.name})`;
  }
  return null;
}

/** Replaces what stands between `<!-- bench:NAME -->` and the next `<!-- /bench -->`. */
function replaceBlock(page: string, file: string, [name, text]: readonly [string, string]): string {
  const [begin, end] = [`<!-- bench:${name} -->`, '<!-- /bench -->'];
  const from = page.indexOf(begin);
  const to = page.indexOf(end, from);
  if (from < 0 || to < 0) throw new Error(`${file} lacks the lines ${begin} and ${end}`);
  return `${page.slice(0, from)}${begin}\n\n${text}\n\n${page.slice(to)}`;
}

/** The content that the chart and each page must have for the result of a part, by their paths in the repository. */
export async function publishedFiles(result: BenchResult): Promise<Record<string, string>> {
  const { format, resolveConfig } = await import('prettier');
  const content = publishedContent(result);
  const files: Record<string, string> = { ...content.files };
  for (const [file, blocks] of Object.entries(content.blocks)) {
    const filepath = pathOf(file);
    let page = readFileSync(filepath, 'utf8');
    for (const block of Object.entries(blocks)) page = replaceBlock(page, file, block);
    files[file] = await format(page, { ...(await resolveConfig(filepath)), filepath });
  }
  return files;
}

/** Six digits keep the file small, and are more than any figure shows. */
function compactJson(result: BenchResult): string {
  const round = (_: string, value: unknown) =>
    typeof value === 'number' ? Number(value.toPrecision(6)) : value;
  return `${JSON.stringify(result, round)}\n`;
}

/** Throws, and changes no page, if the result may not be published. The figures of other parts stay. */
export async function publishResult(whole: BenchResult): Promise<void> {
  const problem = whyUnpublishable(whole);
  if (problem !== null) {
    const rejected = rejectedResultFile(partNamed(whole.part));
    writeFileSync(pathOf(rejected), compactJson(whole));
    throw new Error(`nothing was published, because ${problem}; the result is in ${rejected}`);
  }
  for (const result of splitIntoParts(whole)) {
    const stored = publishedResultFile(partNamed(result.part));
    writeFileSync(pathOf(stored), compactJson(result));
    // The pages follow from the file, so that a test can derive them again.
    const files = await publishedFiles(readBenchResult(pathOf(stored)));
    for (const [file, content] of Object.entries(files)) writeFileSync(pathOf(file), content);
    process.stderr.write(`wrote ${[stored, ...Object.keys(files)].join(', ')}\n`);
  }
}
