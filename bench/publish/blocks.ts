/** The generated parts of README.md and docs/measurements.md, in Markdown. */
import type { Workload } from '../contract.ts';
import { ablationChart } from '../reports/ablation.ts';
import { outageTable } from '../reports/failover.ts';
import { medianAndRange } from '../../scripts/lib/figures/statistics.ts';
import { figureMatrix } from '../reports/peers.ts';
import { closedLoopInFlight, distinctWorkloads, findRow } from '../reports/plots.ts';
import { featureTable } from '../reports/features.ts';
import {
  ablationRows,
  ENCRYPTED_PAIR,
  ETCD_PAIR,
  LINK_PAIRS,
  partNamed,
  PLAIN_PAIR,
  PRODUCT,
  PUBLISHED_PAIRS,
} from '../reports/publish.ts';
import { rowRatio, subjectMatches, type SubjectPair } from '../reports/ratios.ts';
import {
  describeRounds,
  programVersions,
  type BenchResult,
  type MeasuredRow,
} from '../run/result.ts';
import { formatFigure } from '../../scripts/lib/text/format.ts';
import { makeTable } from '../../scripts/lib/text/table.ts';
import { canBatch, hasReads, loadName, mixName, readPercentOf } from '../workloads.ts';
import { markdownTable, ratioAt } from './markdown.ts';
import { scaleBlock, scaleChart } from './scale.ts';

/** A table of ratios with a line for each load. Each column compares one figure of two subjects. */
function ratioMatrix(
  rows: readonly MeasuredRow[],
  columns: readonly (readonly [title: string, pair: SubjectPair, key: string])[],
): string {
  const ratioColumns = columns.map(([title, pair, key]) => ({
    title,
    of: (workload: Workload) => ratioAt(rows, workload, pair, key),
  }));
  const table = makeTable(
    [{ title: 'load', left: true, of: mixName }, ...ratioColumns],
    distinctWorkloads(rows),
  );
  return markdownTable(table);
}

function conditions(result: BenchResult): string {
  const { rows, pace, machine, release } = result;
  const { cpu, cores, memoryGib, node, date, commit } = machine;
  const programs = [`Node ${node}`, ...programVersions(result)].join(', ');
  const rounds = rows.length === 0 ? `from ${pace.rounds} rounds` : describeRounds(rows, pace);
  const measured = release === undefined ? `Commit ${commit}` : `Release ${release} (${commit})`;
  return `_${measured}, ${date.slice(0, 10)}, ${rounds}. Idle machine: ${cpu}, ${cores} cores, ${memoryGib} GiB, ${programs}._`;
}

/** The counts of a single put in each step of the ablation. Whole numbers would turn heartbeats into false steps. */
function countsTable(rows: readonly MeasuredRow[]): string {
  const count = (title: string, key: string) => ({
    title,
    of: ({ figures }: MeasuredRow) => figures[key]?.median.toFixed(1) ?? '–',
  });
  const columns = [
    count('frames', 'framesOut'),
    count('signatures of nodes', 'signatures'),
    count('synced writes', 'syncs'),
  ];
  const single = rows.filter((row) => closedLoopInFlight(row) === 1);
  return markdownTable(
    makeTable([{ title: '', left: true, of: ({ subject }) => subject.label }, ...columns], single),
  );
}

/** The throughput of Tangaroa and plain Raft on plain and on encrypted links, with the ratios in both directions. */
function linksTable(rows: readonly MeasuredRow[]): string {
  const matches = subjectMatches(rows, ENCRYPTED_PAIR);
  const puts = matches.find(([{ workload }]) => !hasReads(workload));
  // Runs of 0.7.0 have only a row with gets, and measured it cold.
  if (puts === undefined) return 'The published run has no valid figures for encrypted links.';
  const lines = matches.flatMap(([{ workload }]) => {
    const name = hasReads(workload) ? `${readPercentOf(workload)} % gets` : 'puts';
    const rate = (id: string) => formatFigure(findRow(rows, id, workload.id)?.figures['perSecond']);
    const ratio = (pair: SubjectPair) => ratioAt(rows, workload, pair, 'perSecond');
    const cells = (pair: SubjectPair) => [rate(pair.base), rate(pair.other), ratio(pair)];
    return [
      [`${name}, plain links`, ...cells(PLAIN_PAIR)],
      [`${name}, encrypted links`, ...cells(ENCRYPTED_PAIR)],
      [`${name}, encrypted ÷ plain`, ...LINK_PAIRS.map(ratio), ''],
    ];
  });
  const titles = ['plain Raft, 3 nodes', 'Tangaroa, 4 nodes', '× plain Raft'];
  return markdownTable({
    columns: [
      { title: loadName(puts[0].workload), left: true },
      ...titles.map((title) => ({ title })),
    ],
    rows: lines,
  });
}

/** Tangaroa's share of the other system's throughput, at each load of `rows`. */
function throughputShares(rows: readonly MeasuredRow[], pair: SubjectPair): number[] {
  return subjectMatches(rows, pair).flatMap((match) => rowRatio(match, 'perSecond')?.value ?? []);
}

function describeShareRange(rows: readonly MeasuredRow[], pair: SubjectPair): string {
  const shares = throughputShares(rows, pair);
  if (shares.length === 0)
    throw new Error(`the result does not compare Tangaroa with ${pair.base}`);
  const { min, max } = medianAndRange(shares);
  return `${describeShare(min)} to ${describeShare(max)}`;
}

/** etcd's client never batches, so the clients are equal only at loads where none has several operations in flight. */
function describeShareOfEtcd(rows: readonly MeasuredRow[]): string {
  const unbatched = rows.filter(({ workload }) => !canBatch(workload));
  const range = `${describeShareRange(unbatched, ETCD_PAIR)} of etcd's`;
  const batched = throughputShares(
    rows.filter(({ workload }) => canBatch(workload)),
    ETCD_PAIR,
  );
  if (batched.length === 0) return range;
  return `${range}, or up to ${describeShare(medianAndRange(batched).max)} if only our client batches`;
}

/** The README's first figures: a latency, two rates, and the ranges of the throughput beside plain Raft and etcd. */
function headline(rows: readonly MeasuredRow[], cores: number): string {
  const figure = (inFlight: number, clients: number, key: string) =>
    formatFigure(
      rows.find(
        (row) =>
          row.subject.id === PRODUCT &&
          row.workload.operation === 'put' &&
          row.workload.clients === clients &&
          closedLoopInFlight(row) === inFlight,
      )?.figures[key],
    );
  return [
    `With four nodes and their clients on ${cores} cores, over unencrypted links, a put takes ${figure(1, 1, 'p50Ms')} ms. One client that batches writes`,
    `${figure(256, 1, 'perSecond')} puts a second, and 64 clients with one put each write ${figure(64, 64, 'perSecond')}.`,
    `Depending on [the load](docs/measurements.md#beside-plain-raft-etcd-and-cometbft), Tangaroa reaches ${describeShareRange(rows, PLAIN_PAIR)} of the throughput of our own plain Raft.`,
    `It reaches ${describeShareOfEtcd(rows)}.`,
  ].join('\n');
}

const describeShare = (share: number): string => `${Math.round(100 * share)} %`;

export const MEASUREMENTS_PAGE = 'docs/measurements.md';

/** What a part contributes: blocks of the pages by their names, and whole files by their paths. */
interface PartContent {
  readonly blocks: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly files?: Readonly<Record<string, string>>;
}

function comparisonContent(result: BenchResult): PartContent {
  const { rows, machine, release } = result;
  const titles = ['× plain Raft', '× etcd', '× CometBFT'];
  const hasThread = rows.some(({ figures }) => 'threadUs' in figures);
  const throughput = ratioMatrix(
    rows,
    PUBLISHED_PAIRS.map((pair, at) => [titles[at] ?? '', pair, 'perSecond']),
  );
  const cost = ratioMatrix(rows, [
    ['× synced writes', PLAIN_PAIR, 'syncs'],
    ['× CPU time', PLAIN_PAIR, 'cpuUs'],
    ...(hasThread ? [['× busiest thread', PLAIN_PAIR, 'threadUs'] as const] : []),
    ['× median latency', PLAIN_PAIR, 'p50Ms'],
  ]);
  const measured = `${release === undefined ? 'An earlier release' : `Release ${release}`} gave [these figures](${MEASUREMENTS_PAGE}).`;
  return {
    blocks: {
      'README.md': { headline: `${measured}\n${headline(rows, machine.cores)}` },
      [MEASUREMENTS_PAGE]: {
        comparison: `${throughput}\n\n${conditions(result)}`,
        rates: markdownTable(figureMatrix(rows, 'perSecond')),
        latencies: markdownTable(figureMatrix(rows, 'p50Ms')),
        cost,
      },
    },
  };
}

/** Each part has a block of its name, which ends with the conditions of its run. */
export function publishedContent(result: BenchResult): PartContent {
  const { rows, outages } = result;
  const part = partNamed(result.part);
  const block = (text: string) => ({
    [MEASUREMENTS_PAGE]: { [part]: `${text}\n\n${conditions(result)}` },
  });
  switch (part) {
    case 'comparison':
      return comparisonContent(result);
    case 'encrypted':
      return { blocks: block(linksTable(rows)) };
    case 'ablation': {
      const steps = ablationRows(rows);
      return {
        blocks: block(countsTable(steps)),
        files: { 'docs/ablation.svg': ablationChart(steps) },
      };
    }
    case 'scale':
      return { blocks: block(scaleBlock(rows)), files: { 'docs/scale.svg': scaleChart(rows) } };
    case 'features':
      return { blocks: block(markdownTable(featureTable(result.features ?? []))) };
    case 'failover':
      return { blocks: block(markdownTable(outageTable(outages))) };
  }
}
