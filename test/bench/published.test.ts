/** The figures of README and manual are those of the committed run. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { parseBenchArguments } from '../../bench/arguments.ts';
import { parseSubject } from '../../bench/cluster/subjects.ts';
import { writeOutputs } from '../../bench/outputs.ts';
import { REPOSITORY_URL } from '../../bench/paths.ts';
import { publishedContent } from '../../bench/publish/blocks.ts';
import {
  publishedFiles,
  publishedResultFile,
  rejectedResultFile,
  whyUnpublishable,
} from '../../bench/publish/pages.ts';
import { computeFigures } from '../../bench/figures/figures.ts';
import type { RoundMeasurement } from '../../bench/load/measurement.ts';
import { PART_NAMES, PRODUCT, splitIntoParts, type PartName } from '../../bench/reports/publish.ts';
import { SCALE_SUBJECTS } from '../../bench/reports/scale.ts';
import { readBenchResult, type BenchResult } from '../../bench/run/result.ts';
import { closedLoopWorkload } from '../../bench/workloads.ts';
import { rowOf } from './results.ts';

const pathOf = (file: string) => fileURLToPath(new URL(file, REPOSITORY_URL));
const PAGE = 'docs/measurements.md';
const read = (part: PartName) => readBenchResult(pathOf(publishedResultFile(part)));
const published = read('comparison');

async function outdatedFiles(result: BenchResult): Promise<string[]> {
  return Object.entries(await publishedFiles(result))
    .filter(([file, content]) => readFileSync(pathOf(file), 'utf8') !== content)
    .map(([file]) => file);
}

/** The published result, with a change to each of Tangaroa's rounds. */
function altered(
  change: Partial<RoundMeasurement>,
  roundsMax = Infinity,
  result = published,
): BenchResult {
  const rows = result.rows.map((row) => {
    if (row.subject.id !== PRODUCT) return row;
    const rounds = row.rounds.slice(0, roundsMax).map((round) => ({ ...round, ...change }));
    return { ...row, rounds, figures: computeFigures(rounds) };
  });
  return { ...result, rows };
}

const PUBLISHED_PARTS = PART_NAMES.filter((part) => existsSync(pathOf(publishedResultFile(part))));

test.for(PUBLISHED_PARTS)('the pages and charts agree with the published part %s', async (part) => {
  expect(whyUnpublishable(read(part))).toBeNull();
  const advice = `npm run bench -- publish --from ${publishedResultFile(part)} writes them again`;
  expect(await outdatedFiles(read(part)), advice).toEqual([]);
});

test('they disagree with any other run', async () => {
  const other = { operations: 30, perSecond: 10 };
  expect(await outdatedFiles(altered(other))).toEqual(['README.md', PAGE]);
  expect(await outdatedFiles(altered(other, Infinity, read('ablation')))).toEqual([
    'docs/ablation.svg',
    PAGE,
  ]);
});

test('a run of an earlier release has the first three parts', () => {
  const parts = (['comparison', 'encrypted', 'ablation'] as const).map(read);
  const rows = new Map(
    parts.toReversed().flatMap((one) => one.rows.map((row) => [row.id, row] as const)),
  );
  const { part: _, ...whole } = { ...published, rows: [...rows.values()] };
  const idsOf = (one: BenchResult) => [one.part, one.rows.map(({ id }) => id).sort()];
  expect(splitIntoParts(whole).map(idsOf)).toEqual(parts.map(idsOf));
});

const SCALE: BenchResult = {
  ...published,
  part: 'scale',
  release: '9.9.9',
  rows: SCALE_SUBJECTS.flatMap((id, at) =>
    [1, 256].map((inFlight) =>
      rowOf(id, id, closedLoopWorkload('put', inFlight, 200), [at + 1, at + 1]),
    ),
  ),
};

function failover(othersCores: number, rounds = 5): BenchResult {
  const trials = (outageMs: number) =>
    Array.from({ length: rounds }, (_, at) => ({
      round: at + 1,
      node: 'n',
      outageMs,
      catchUpMs: 9,
      othersCores,
    }));
  const outages = [{ subject: parseSubject(PRODUCT), kills: trials(200), hangs: trials(900) }];
  return { ...published, part: 'failover', release: '9.9.9', rows: [], outages };
}

test.for([
  [SCALE, /\| +4 \| +9, 13 \|[^]*\| +4 \| +1\.14 \(1\.14–1\.14\) \|[^]*\(scale\.svg\)/u],
  [failover(0), /4 nodes, killed +\| +5 \| +200 \|[^]*4 nodes, hung +\| +5 \| +900 \|/u],
] as const)(
  'part %# writes its block with its own conditions, and keeps all others',
  async ([result, figures]) => {
    const block = new RegExp(`<!-- bench:${result.part} -->[^]*?<!-- /bench -->`, 'u');
    const page = (await publishedFiles(result))[PAGE]!;
    expect(block.exec(page)?.[0]).toMatch(figures);
    expect(block.exec(page)?.[0]).toContain('Release 9.9.9');
    expect(page.replace(block, '')).toBe(readFileSync(pathOf(PAGE), 'utf8').replace(block, ''));
  },
);

test('the chart by size is a file with its own styles, and names both protocols', () => {
  expect(publishedContent(SCALE).files!['docs/scale.svg']).toMatch(
    /^<svg xmlns=[^]*<style>[^]*>plain Raft<\/text>[^]*>Tangaroa<\/text>/u,
  );
});

test('the cost table has the busiest thread, if the run has measured it', () => {
  const rows = ['raft:3', PRODUCT, 'etcd:3'].map((id) =>
    rowOf(id, id, closedLoopWorkload('put', 1, 200)),
  );
  expect(publishedContent({ ...published, rows }).blocks[PAGE]!['cost']).toContain(
    '× busiest thread',
  );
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
  const headline = publishedContent({ ...published, rows }).blocks['README.md']!['headline'];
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
  const table = publishedContent({ ...published, part: 'encrypted', rows }).blocks[PAGE]![
    'encrypted'
  ]!;
  return table
    .split('\n\n')[0]!
    .replaceAll(/ \(.*?\)/gu, '')
    .split('\n');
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
  ['other programs', failover(0.5)],
  ['fewer than 5 rounds', failover(0, 4)],
  ['incomplete', { ...published, incomplete: 'interrupted' }],
  ['a measurement failed', { ...published, failures: [{ where: 'etcd', round: 1, message: '' }] }],
])('a run is not published: %s', ([reason, result]) => {
  expect(whyUnpublishable(result)).toContain(reason);
});

test('a run that measured nothing does not replace the last rejected result', async () => {
  const writtenMs = () =>
    statSync(pathOf(rejectedResultFile('comparison')), { throwIfNoEntry: false })?.mtimeMs;
  const before = writtenMs();
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await writeOutputs(
    { ...published, rows: [], outages: [], incomplete: 'interrupted' },
    parseBenchArguments(['publish'], ['publish']),
    null,
  );
  expect(writtenMs()).toBe(before);
});
