/** All reports, and the flags that each accepts. */
import type { BenchFlag, BenchOptions } from '../arguments.ts';
import { ablationReport } from './ablation.ts';
import { backupsReport } from './backups.ts';
import { buildsReport } from './builds.ts';
import { costsReport } from './costs.ts';
import { etcdApiReport } from './etcd-api.ts';
import { failoverReport } from './failover.ts';
import { featuresReport } from './features.ts';
import { framesReport } from './frames.ts';
import { monitoringReport } from './monitoring.ts';
import { overheadReport } from './overhead.ts';
import { peersReport } from './peers.ts';
import type { BenchReport, MeasurementPlan } from './plan.ts';
import { publishReport } from './publish.ts';
import { readsReport } from './reads.ts';
import { receiptsReport } from './receipts.ts';
import { scaleReport } from './scale.ts';
import { snapshotsReport } from './snapshots.ts';
import { wanReport } from './wan.ts';
import { watchesReport } from './watches.ts';
import { workloadsReport } from './workloads.ts';

/** In the order of the help. */
export const REPORTS: readonly BenchReport[] = [
  workloadsReport,
  overheadReport,
  ablationReport,
  buildsReport,
  scaleReport,
  failoverReport,
  peersReport,
  etcdApiReport,
  featuresReport,
  wanReport,
  readsReport,
  receiptsReport,
  monitoringReport,
  watchesReport,
  snapshotsReport,
  backupsReport,
  costsReport,
  framesReport,
  publishReport,
];

/** Every report accepts these. */
const COMMON_FLAGS: readonly BenchFlag[] = ['directory', 'json', 'html', 'from', 'help'];
/** These choose how a result is shown, so `--from` accepts them. */
export const OUTPUT_FLAGS: readonly BenchFlag[] = [
  'json',
  'csv',
  'html',
  'chart',
  'compare',
  'from',
  'verbose',
  'processes',
  'help',
];

export function findReport(name: string): BenchReport {
  const report = REPORTS.find((one) => one.name === name);
  if (report === undefined) throw new RangeError(`there is no report '${name}'`);
  return report;
}

export function reportsAccepting(flag: BenchFlag): string[] {
  const accepts = ({ flags }: BenchReport) => COMMON_FLAGS.includes(flag) || flags.includes(flag);
  return REPORTS.filter(accepts).map(({ name }) => name);
}

function refuseUnusedFlags(report: string, given: readonly BenchFlag[]): void {
  for (const flag of given) {
    const accepting = reportsAccepting(flag);
    if (!accepting.includes(report))
      throw new RangeError(
        `the report ${report} has no use for --${flag}: leave it out, or choose ${accepting.length > 1 ? 'one of ' : ''}${accepting.join(', ')}`,
      );
  }
}

/** Throws a `RangeError` if an option would have no effect. */
export async function planReport(
  report: BenchReport,
  options: BenchOptions,
): Promise<MeasurementPlan> {
  refuseUnusedFlags(report.name, options.given);
  return await report.plan(options);
}

/** Throws a `RangeError` if an option would have no effect on a stored result of `report`. */
export function checkFlagsForResult(report: string, options: BenchOptions): void {
  const { name } = findReport(report);
  const unused = options.given.find((flag) => !OUTPUT_FLAGS.includes(flag));
  if (unused !== undefined)
    throw new RangeError(`--from measures nothing, so it has no use for --${unused}`);
  if (options.namesReport && options.report !== name)
    throw new RangeError(`${options.from} holds the report ${name}, not ${options.report}`);
  refuseUnusedFlags(name, options.given);
}
