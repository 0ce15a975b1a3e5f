/** The runs whose figures the manual quotes. `publish/pages.ts` writes them. */
import { readFileSync } from 'node:fs';
import { ABLATION_SUBJECTS } from '../ablation/index.ts';
import type { BenchOptions } from '../arguments.ts';
import { etcdVersion } from '../cluster/etcd.ts';
import { subjectInfo, systemOf } from '../cluster/subjects.ts';
import type { BenchRow, Workload } from '../contract.ts';
import { REPOSITORY_URL } from '../paths.ts';
import type { BenchResult, MeasuredRow } from '../run/result.ts';
import { makeWorkload } from '../workloads.ts';
import { ablationReport } from './ablation.ts';
import { failoverReport, planFailovers } from './failover.ts';
import { featuresReport, planFeatures } from './features.ts';
import { ETCD_INSTALL_HINT, figureMatrix, missingPeers } from './peers.ts';
import {
  makeRows,
  planRows,
  ROW_OUTPUT_FLAGS,
  selectSubjects,
  selectWorkloads,
  selectWorkloadsWithManyClients,
  type BenchReport,
  type MeasurementPlan,
} from './plan.ts';
import { closedLoopInFlight } from './plots.ts';
import { groupedBarChart, ratioSections, summarizeComparison, type SubjectPair } from './ratios.ts';
import { SCALE_IN_FLIGHT, SCALE_SUBJECTS, SCALE_WARM_UP_SECONDS, scaleReport } from './scale.ts';
import { detailSections, figureSections } from './sections.ts';

export const PUBLISHED_ROUNDS_MIN = 5;
export const PRODUCT = 'tangaroa:4';
const PLAIN_RAFT = 'raft:3';
const COMPARED = [PLAIN_RAFT, 'etcd:3', 'cometbft:4', PRODUCT];
/** The tutorial's cluster is encrypted, which makes gets cheaper (L7). */
export const ENCRYPTED_PAIR: SubjectPair = { base: 'raft-tls:3', other: 'encrypted:4' };
export const PLAIN_PAIR: SubjectPair = { base: PLAIN_RAFT, other: PRODUCT };
export const ETCD_PAIR: SubjectPair = { base: 'etcd:3', other: PRODUCT };
/** Each system on encrypted links, beside itself on plain ones. */
export const LINK_PAIRS: readonly SubjectPair[] = [
  { base: PLAIN_RAFT, other: ENCRYPTED_PAIR.base },
  { base: PRODUCT, other: ENCRYPTED_PAIR.other },
];
const BOTH_LINKS = LINK_PAIRS.flatMap(({ base, other }) => [base, other]);
const FAILOVER_SUBJECTS = [PLAIN_RAFT, ETCD_PAIR.base, PRODUCT];
const KILLS = 15;
const ABLATION_IN_FLIGHT = [1, 256];
const SECONDS = 3.2;
const READ_PERCENT = 90;
/** A part takes up to an hour on two cores, and cannot be published if its time limit ends it. */
const MINUTES = 180;
/** The manual compares with a current etcd, and distributions ship much older ones. */
const ETCD_VERSION_MIN = { major: 3, minor: 6 };

export const PUBLISHED_PAIRS: readonly SubjectPair[] = [
  PLAIN_PAIR,
  ETCD_PAIR,
  { base: 'cometbft:4', other: PRODUCT },
];

export const comparedRows = (rows: readonly MeasuredRow[]): MeasuredRow[] =>
  rows.filter(({ subject }) => COMPARED.includes(subject.id));

/** The rows of the ablation, under the names of its steps. The last step is the product itself. */
export function ablationRows(rows: readonly MeasuredRow[]): MeasuredRow[] {
  return ABLATION_SUBJECTS.flatMap((step) =>
    rows
      .filter(
        (row) =>
          row.subject.id === step.id && ABLATION_IN_FLIGHT.includes(closedLoopInFlight(row) ?? 0),
      )
      .map((row) => ({ ...row, subject: subjectInfo(step) })),
  );
}

/** A sentence if the installed etcd is too old or names no version; none if it is recent enough or missing. */
function outdatedEtcd(): string[] {
  const version = etcdVersion();
  if (version === null) return [];
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const least = ETCD_VERSION_MIN;
  if (major > least.major || (major === least.major && minor >= least.minor)) return [];
  return [
    `published figures need etcd ${least.major}.${least.minor} or newer, but the version in the PATH is ${version}, so nothing was measured. ${ETCD_INSTALL_HINT}`,
  ];
}

/** A run of at most about an hour, which is published on its own. */
interface PublishedPart extends Pick<BenchReport, 'lead' | 'sections'> {
  readonly plan: (options: BenchOptions) => MeasurementPlan;
}

function requirePeers(ids: readonly string[]): void {
  const missing = [...missingPeers()].filter(([id]) => ids.includes(id)).map(([, text]) => text);
  const problems = [...outdatedEtcd(), ...missing];
  if (problems.length > 0) throw new Error(problems.join('. '));
}

/** With a client for each operation, no system batches, and etcd is compared on equal terms. */
function publishedLoads(options: BenchOptions): Record<'puts' | 'unbatched' | 'reads', Workload[]> {
  const puts = selectWorkloadsWithManyClients(options, [1, 64, 256]);
  const unbatched = puts.filter(({ clients }) => clients > 1);
  const reads = unbatched.map((load) =>
    makeWorkload({ ...load, operation: 'mixed', readPercent: READ_PERCENT }),
  );
  return { puts, unbatched, reads };
}

const planPublishedRows = (options: BenchOptions, rows: readonly BenchRow[]): MeasurementPlan =>
  planRows(options, rows, { seconds: SECONDS });

const PARTS = {
  comparison: {
    plan: (options) => {
      requirePeers(COMPARED);
      const { puts, reads } = publishedLoads(options);
      const subjects = selectSubjects(options, COMPARED);
      const readers = subjects.filter((subject) => systemOf(subject) !== 'cometbft');
      return planPublishedRows(options, [...makeRows(subjects, puts), ...makeRows(readers, reads)]);
    },
    lead: ({ rows }) => summarizeComparison(rows, PUBLISHED_PAIRS),
    sections: ({ rows }) => [
      {
        title: 'Operations per second',
        plot: () => groupedBarChart(comparedRows(rows), 'perSecond', 'operations per second'),
        table: figureMatrix(comparedRows(rows), 'perSecond'),
      },
      ...ratioSections(rows, [...PUBLISHED_PAIRS, ENCRYPTED_PAIR, ...LINK_PAIRS]),
      ...detailSections(rows),
    ],
  },
  encrypted: {
    plan: (options) => {
      const { unbatched, reads } = publishedLoads(options);
      return planPublishedRows(
        options,
        makeRows(selectSubjects(options, BOTH_LINKS), [...unbatched, ...reads]),
      );
    },
    lead: ({ rows }) => summarizeComparison(rows, LINK_PAIRS),
    sections: ({ rows }) => [
      ...ratioSections(rows, [PLAIN_PAIR, ENCRYPTED_PAIR, ...LINK_PAIRS]),
      ...figureSections(rows),
    ],
  },
  ablation: {
    ...ablationReport,
    plan: (options) =>
      planPublishedRows(
        options,
        makeRows(ABLATION_SUBJECTS, selectWorkloads(options, ABLATION_IN_FLIGHT)),
      ),
  },
  scale: {
    ...scaleReport,
    plan: (options) =>
      planRows(
        options,
        makeRows(
          selectSubjects(options, SCALE_SUBJECTS),
          selectWorkloads(options, SCALE_IN_FLIGHT),
        ),
        { seconds: SECONDS, warmUpSeconds: SCALE_WARM_UP_SECONDS },
      ),
  },
  failover: {
    ...failoverReport,
    plan: (options) => {
      requirePeers(FAILOVER_SUBJECTS);
      return planFailovers(options, FAILOVER_SUBJECTS, Math.max(KILLS, options.rounds ?? 0));
    },
  },
  features: {
    ...featuresReport,
    plan: (options) => {
      requirePeers([ETCD_PAIR.base]);
      return planFeatures(options);
    },
  },
} satisfies Record<string, PublishedPart>;

export type PartName = keyof typeof PARTS;
export const PART_NAMES = Object.keys(PARTS) as readonly PartName[];

/** Without a name, it is the first part. @throws RangeError */
export function partNamed(name: string | null | undefined): PartName {
  const found = PART_NAMES.find((one) => one === (name ?? one));
  if (found !== undefined) return found;
  throw new RangeError(`--part takes one of ${PART_NAMES.join(', ')}, not '${name}'`);
}

/** The result of each part that a result has. Releases before 0.17.0 measured the first three in one run. */
export function splitIntoParts(result: BenchResult): BenchResult[] {
  if (result.part !== undefined) return [result];
  const { rows } = result;
  const isUnbatched = ({ subject, workload }: MeasuredRow) =>
    BOTH_LINKS.includes(subject.id) && workload.clients > 1;
  return [
    { ...result, part: 'comparison', rows: comparedRows(rows) },
    { ...result, part: 'encrypted', rows: rows.filter(isUnbatched) },
    { ...result, part: 'ablation', rows: ablationRows(rows) },
  ];
}

export const publishReport: BenchReport = {
  name: 'publish',
  summary: 'measures the figures of README and manual, one part after another, and rewrites them',
  title: 'The published figures',
  flags: ['part', 'seconds', 'warm-up', 'rounds', 'windows', 'minutes', ...ROW_OUTPUT_FLAGS],
  plan: (options) => {
    if (options.rounds !== null && options.rounds < PUBLISHED_ROUNDS_MIN)
      throw new RangeError(`published figures need at least ${PUBLISHED_ROUNDS_MIN} --rounds`);
    const part = partNamed(options.part);
    const plan = PARTS[part].plan(options);
    const { version: release } = JSON.parse(
      readFileSync(new URL('package.json', REPOSITORY_URL), 'utf8'),
    ) as { version: string };
    const measure: MeasurementPlan['measure'] = async (context) => ({
      ...(await plan.measure(context)),
      part,
      release,
    });
    return { ...plan, minutes: MINUTES, measure };
  },
  lead: (result) => PARTS[partNamed(result.part)].lead(result),
  sections: (result) => PARTS[partNamed(result.part)].sections(result),
};
