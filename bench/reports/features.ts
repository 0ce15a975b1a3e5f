/** The CPU time of each feature beside etcd's, at two sizes. */
import { median } from '../../scripts/lib/figures/statistics.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { makeTable, type TextTable } from '../../scripts/lib/text/table.ts';
import { pluralize } from '../../src/base/text.ts';
import type { BenchOptions } from '../arguments.ts';
import { etcdVersion } from '../cluster/etcd.ts';
import { refuseSystems, subjectInfo, SYSTEM_NAMES, systemOf } from '../cluster/subjects.ts';
import type { SubjectInfo } from '../contract.ts';
import { selectFeatureRows, type FeatureRow } from '../features/rows.ts';
import {
  measureFeatures,
  SIZE_FACTOR,
  type FeatureRun,
  type FeatureTiming,
} from '../features/run.ts';
import { etcdApiTargetOf, keyValueTargetOf, startEtcdTarget } from '../features/targets.ts';
import { barChart } from '../html/bar-chart.ts';
import { EMPTY_REPORT_DATA, type BenchResult } from '../run/result.ts';
import { ETCD_INSTALL_HINT, requireEtcd } from './peers.ts';
import {
  selectSubjects,
  selectTiming,
  SUBJECT_FLAGS,
  type BenchReport,
  type MeasurementPlan,
} from './plan.ts';
import type { ReportSection } from './sections.ts';

export const FEATURE_ROUNDS = 3;
const RATIO_GOAL = 10;
/** A job grows beyond linear if ten times the size takes more than this many times the CPU time. */
const GROWTH_MAX = 2 * SIZE_FACTOR;
/** Less than this cannot be told from the time at rest. */
const NOISE_MS = 2;

type Size = 0 | 1;
const SIZES: readonly Size[] = [0, 1];

function cpuMsOf(timing: FeatureTiming | undefined, size: Size): number | null {
  return timing === undefined ? null : median(timing.samples[size].map(({ cpuMs }) => cpuMs));
}

/** One line of the table: a row on one build of Tangaroa. */
class FeatureLine {
  readonly timing: FeatureTiming;
  readonly etcd: FeatureTiming | undefined;

  constructor(timing: FeatureTiming, all: readonly FeatureTiming[]) {
    this.timing = timing;
    this.etcd = all.find(({ id, subject }) => id === timing.id && systemOf(subject) === 'etcd');
  }

  /** Null without etcd, or if a time is noise. */
  ratio(size: Size): number | null {
    const [own, etcd] = [cpuMsOf(this.timing, size) ?? 0, cpuMsOf(this.etcd, size) ?? 0];
    return Math.min(own, etcd) < NOISE_MS ? null : own / etcd;
  }

  /** If etcd's time is noise, this is a lower bound. */
  get rank(): number {
    return (cpuMsOf(this.timing, 1) ?? 0) / Math.max(NOISE_MS, cpuMsOf(this.etcd, 1) ?? 0);
  }

  get isSuperlinear(): boolean {
    const [small, large] = SIZES.map((size) => cpuMsOf(this.timing, size) ?? 0) as [number, number];
    return small >= NOISE_MS && large > GROWTH_MAX * small;
  }
}

/** The builds of Tangaroa in a result, this one last. */
function buildsOf(timings: readonly FeatureTiming[]): SubjectInfo[] {
  const subjects = new Map(timings.map(({ subject }) => [subject.id, subject]));
  const builds = [...subjects.values()].filter((subject) => systemOf(subject) !== 'etcd');
  return builds.sort((a, b) => a.id.localeCompare(b.id));
}

/** The worst ratio comes first. */
function linesOf(
  timings: readonly FeatureTiming[],
  build = buildsOf(timings).at(-1),
): FeatureLine[] {
  const own = timings.filter(({ subject }) => subject.id === build?.id);
  return own.map((timing) => new FeatureLine(timing, timings)).sort((a, b) => b.rank - a.rank);
}

const show = (value: number | null): string =>
  value === null ? '–' : Math.max(0, value).toLocaleString('en', { maximumSignificantDigits: 2 });
const both = (of: (size: Size) => number | null): string =>
  SIZES.map((size) => show(of(size))).join(' / ');

export function featureTable(timings: readonly FeatureTiming[], build?: SubjectInfo): TextTable {
  return makeTable<FeatureLine>(
    [
      { title: 'job', left: true, of: ({ timing }) => timing.id },
      { title: 'size', of: ({ timing }) => `${timing.size.toLocaleString('en')} ${timing.unit}` },
      {
        title: 'CPU ms',
        meaning: 'of all servers and the client, at a tenth of the size / at the size',
        of: ({ timing }) => both((size) => cpuMsOf(timing, size)),
      },
      { title: "etcd's", of: ({ etcd }) => both((size) => cpuMsOf(etcd, size)) },
      {
        title: '× etcd',
        meaning: `left out if a time is below ${NOISE_MS} ms`,
        of: (line) => both((size) => line.ratio(size)),
      },
      { title: 'growth', left: true, of: (line) => (line.isSuperlinear ? 'superlinear' : '') },
    ],
    linesOf(timings, build),
  );
}

/** Pairs the rows of two builds, which may come from two runs. `timings` has the later build, and etcd. */
export function featureChangeSection(
  earlier: readonly FeatureTiming[],
  timings: readonly FeatureTiming[],
): ReportSection {
  const [build] = buildsOf(earlier);
  const beforeOf = ({ timing }: FeatureLine) => {
    const found = earlier.find(
      ({ id, size, subject }) =>
        id === timing.id && size === timing.size && subject.id === build?.id,
    );
    return found && new FeatureLine(found, timings);
  };
  const table = makeTable<FeatureLine>(
    [
      { title: 'job', left: true, of: ({ timing }) => timing.id },
      { title: 'ms before', of: (line) => both((size) => cpuMsOf(beforeOf(line)?.timing, size)) },
      { title: 'ms now', of: ({ timing }) => both((size) => cpuMsOf(timing, size)) },
      { title: '× etcd before', of: (line) => both((size) => beforeOf(line)?.ratio(size) ?? null) },
      { title: '× etcd now', of: (line) => both((size) => line.ratio(size)) },
    ],
    linesOf(timings),
  );
  return { title: 'Before and now', table };
}

function runsOf(subject: SubjectInfo, rows: readonly FeatureRow[], clone: string) {
  const isEtcd = systemOf(subject) === 'etcd';
  const jobOf = ({ job, etcdJob }: FeatureRow) => (isEtcd ? etcdJob : job);
  // Each service needs its own cluster. etcd gets two as well, so that it holds the same keys.
  return [false, true].map((isEtcdApi) => ({
    start: isEtcd ? startEtcdTarget : (isEtcdApi ? etcdApiTargetOf : keyValueTargetOf)(clone),
    rows: rows.filter(({ via }) => (via === 'port' || via === 'gateway') === isEtcdApi),
    jobOf,
  }));
}

export function planFeatures(options: BenchOptions): MeasurementPlan {
  const { before } = options;
  const hasEtcd = etcdVersion() !== null;
  const names = [
    ...(before === null ? [] : ['before:4']),
    'tangaroa:4',
    ...(hasEtcd ? ['etcd:3'] : []),
  ];
  const subjects = selectSubjects(options, names);
  const others = SYSTEM_NAMES.filter((name) => !['before', 'tangaroa', 'etcd'].includes(name));
  refuseSystems(
    subjects,
    others,
    'is not among the subjects of features: before, tangaroa and etcd',
  );
  requireEtcd(subjects);
  const rows = selectFeatureRows(options.rows);
  const rounds = options.rounds ?? FEATURE_ROUNDS;
  const runs = subjects.flatMap((subject): FeatureRun[] => {
    const clone = systemOf(subject) === 'before' && before !== null ? before : REPO_ROOT;
    return runsOf(subject, rows, clone).map((run) => ({
      ...run,
      subject: subjectInfo(subject),
      rounds,
    }));
  });
  return {
    pace: { ...selectTiming(options), rounds },
    rows: [],
    settings: runs.map(({ subject, rows: own }) => [subject, own.map(({ id }) => id)]),
    notes: hasEtcd ? [] : [`etcd is not installed, so there are no ratios. ${ETCD_INSTALL_HINT}`],
    measure: async (context) => {
      const parts = [];
      for (const run of runs) parts.push(await measureFeatures(run, context));
      const features = parts.flatMap(({ timings }) => timings);
      return {
        ...EMPTY_REPORT_DATA,
        features,
        failures: parts.flatMap(({ failures }) => failures),
      };
    },
  };
}

function summarize({ features = [] }: BenchResult): string {
  const lines = linesOf(features);
  const names = (found: readonly FeatureLine[]) =>
    found.length === 0 ? '' : ` (${found.map(({ timing }) => timing.id).join(', ')})`;
  const compared = lines.filter(({ etcd }) => etcd !== undefined);
  const slow = compared.filter(({ rank }) => rank > RATIO_GOAL);
  const steep = lines.filter(({ isSuperlinear }) => isSuperlinear);
  const growth = `${steep.length} of ${pluralize(lines.length, 'job')} grew faster than linearly${names(steep)}.`;
  if (compared.length === 0) return growth;
  return `${slow.length} of ${pluralize(compared.length, 'job')} took more than ${RATIO_GOAL} times etcd's CPU time. ${growth}`;
}

function cpuPlot(lines: readonly FeatureLine[]): string {
  const barOf = (timing: FeatureTiming, color: number) => ({
    name: timing.subject.label,
    segments: [{ color, name: timing.subject.label, value: Math.max(0, cpuMsOf(timing, 1) ?? 0) }],
  });
  const groups = lines.map(({ timing, etcd }) => ({
    name: timing.id,
    bars: (etcd === undefined ? [timing] : [timing, etcd]).map(barOf),
  }));
  return barChart({ unit: 'CPU ms', groups, ownScales: true });
}

export const featuresReport: BenchReport = {
  name: 'features',
  summary: "the CPU time of each feature beside etcd's, through each interface, at two sizes",
  title: 'Features beside etcd',
  flags: [...SUBJECT_FLAGS, 'rows', 'rounds', 'minutes', 'compare'],
  plan: planFeatures,
  lead: summarize,
  sections: ({ features = [] }) => {
    const builds = buildsOf(features);
    const tables = builds.map((build) => ({
      title: build.label,
      table: featureTable(features, build),
      plot: () => cpuPlot(linesOf(features, build)),
    }));
    return [...tables, ...(builds.length > 1 ? [featureChangeSection(features, features)] : [])];
  },
};
