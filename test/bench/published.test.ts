/** The figures of README and manual are those of the committed run. */
import { readFileSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { parseBenchArguments } from '../../bench/arguments.ts';
import { writeOutputs } from '../../bench/outputs.ts';
import { REPOSITORY_URL } from '../../bench/paths.ts';
import { publishedBlocks } from '../../bench/publish/blocks.ts';
import {
  PUBLISHED_RESULT_FILE,
  publishedFiles,
  whyUnpublishable,
} from '../../bench/publish/pages.ts';
import { computeFigures } from '../../bench/figures/figures.ts';
import type { RoundMeasurement } from '../../bench/load/measurement.ts';
import { PRODUCT } from '../../bench/reports/publish.ts';
import { readBenchResult, type BenchResult } from '../../bench/run/result.ts';

const pathOf = (file: string) => fileURLToPath(new URL(file, REPOSITORY_URL));
const published = readBenchResult(pathOf(PUBLISHED_RESULT_FILE));

async function outdatedFiles(result: BenchResult): Promise<string[]> {
  return Object.entries(await publishedFiles(result))
    .filter(([file, content]) => readFileSync(pathOf(file), 'utf8') !== content)
    .map(([file]) => file);
}

/** The published result, with a change to each of Tangaroa's rounds. */
function altered(change: Partial<RoundMeasurement>, roundsMax = Infinity): BenchResult {
  const rows = published.rows.map((row) => {
    if (row.subject.id !== PRODUCT) return row;
    const rounds = row.rounds.slice(0, roundsMax).map((round) => ({ ...round, ...change }));
    return { ...row, rounds, figures: computeFigures(rounds) };
  });
  return { ...published, rows };
}

test('the pages and the chart agree with the published run', async () => {
  expect(whyUnpublishable(published)).toBeNull();
  const advice = `npm run bench -- publish --from ${PUBLISHED_RESULT_FILE} writes them again`;
  expect(await outdatedFiles(published), advice).toEqual([]);
});

test('they disagree with any other run', async () => {
  expect(await outdatedFiles(altered({ operations: 30, perSecond: 10 }))).toEqual([
    'docs/ablation.svg',
    'README.md',
    'docs/measurements.md',
  ]);
});

test('the headline compares with etcd on equal clients, and names the best load that only ours batches', () => {
  // The best ratio of all has equal clients, and the worst has not, so that a mixed range shows.
  const ours: Record<string, number> = {
    'put-200-1': 900,
    'put-200-64-from-64': 120,
    'put-200-64': 700,
    'put-200-256': 30,
  };
  const rows = published.rows.map((row) => {
    const perSecond = row.subject.id === PRODUCT ? (ours[row.workload.id] ?? 80) : 1_000;
    const rounds = row.rounds.map((round) => ({ ...round, perSecond }));
    return { ...row, rounds, figures: computeFigures(rounds) };
  });
  const headline = publishedBlocks({ ...published, rows })['README.md']!['headline'];
  expect(headline).toContain('3 % to 90 % of the throughput of our own plain Raft');
  expect(headline).toContain("8 % to 90 % of etcd's, or up to 70 % if only our client batches.");
});

/** The table of links for a run in which each subject has one rate at the published loads with 64 clients. */
function linksTableOf(rates: Record<string, number>, operations: readonly string[]): string[] {
  const loads = published.rows.filter(
    ({ subject, workload }) =>
      subject.id === PRODUCT && workload.clients === 64 && operations.includes(workload.operation),
  );
  const rows = Object.entries(rates).flatMap(([id, perSecond]) =>
    loads.map((row) => {
      const rounds = row.rounds.map((round) => ({ ...round, perSecond }));
      return { ...row, subject: { ...row.subject, id }, rounds, figures: computeFigures(rounds) };
    }),
  );
  const table = publishedBlocks({ ...published, rows })['docs/measurements.md']!['encrypted']!;
  return table.replaceAll(/ \(.*?\)/gu, '').split('\n');
}

const RATES = {
  'raft:3': 800,
  'raft-tls:3': 400,
  'tangaroa:4': 100,
  'encrypted:4': 160,
  'etcd:3': 900,
};

test('the table of links divides encrypted by plain, and Tangaroa by plain Raft', () => {
  expect(linksTableOf(RATES, ['put', 'mixed']).slice(2)).toEqual(
    ['puts', '90 % gets'].flatMap((load) => [
      `| ${load}, plain links | 800 | 100 | 0.13 |`,
      `| ${load}, encrypted links | 400 | 160 | 0.40 |`,
      `| ${load}, encrypted ÷ plain | 0.50 | 1.60 |  |`,
    ]),
  );
});

test('the cold row of a run of 0.7.0 is not published', () => {
  expect(linksTableOf(RATES, ['mixed'])).toEqual([expect.stringContaining('no valid figures')]);
});

test.for<[string, BenchResult]>([
  ['fewer than 5 rounds', altered({}, 4)],
  ['operations failed', altered({ failed: 1 })],
  ['warm-up', altered({ isWarm: false })],
  ['other programs', altered({ othersCores: 0.5 })],
  ['hypervisor', altered({ stealCores: 0.5 })],
  ['incomplete', { ...published, incomplete: 'interrupted' }],
  ['a measurement failed', { ...published, failures: [{ where: 'etcd', round: 1, message: '' }] }],
])('a run is not published: %s', ([reason, result]) => {
  expect(whyUnpublishable(result)).toContain(reason);
});

test('a run that measured nothing does not replace the last rejected result', async () => {
  const writtenMs = () =>
    statSync(pathOf('dist/unpublished.json'), { throwIfNoEntry: false })?.mtimeMs;
  const before = writtenMs();
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await writeOutputs(
    { ...published, rows: [], outages: [], incomplete: 'interrupted' },
    parseBenchArguments(['publish'], ['publish']),
    null,
  );
  expect(writtenMs()).toBe(before);
});
