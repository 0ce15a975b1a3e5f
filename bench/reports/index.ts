/** All reports, in the order of the help. */
import type { BenchResult } from '../run/result.ts';
import { ablationReport } from './ablation.ts';
import { backupsReport } from './backups.ts';
import { etcdApiReport } from './etcd-api.ts';
import { failoverReport } from './failover.ts';
import { monitoringReport } from './monitoring.ts';
import { overheadReport } from './overhead.ts';
import { peersReport } from './peers.ts';
import type { BenchReport } from './plan.ts';
import { readsReport } from './reads.ts';
import { receiptsReport } from './receipts.ts';
import { scaleReport } from './scale.ts';
import type { ReportSection } from './sections.ts';
import { snapshotsReport } from './snapshots.ts';
import { wanReport } from './wan.ts';
import { watchesReport } from './watches.ts';
import { workloadsReport } from './workloads.ts';

export const REPORTS: readonly BenchReport[] = [
  workloadsReport,
  overheadReport,
  ablationReport,
  scaleReport,
  failoverReport,
  peersReport,
  etcdApiReport,
  wanReport,
  readsReport,
  receiptsReport,
  monitoringReport,
  watchesReport,
  snapshotsReport,
  backupsReport,
];

/** The sections of a report, if anything was measured. */
export function reportSections(result: BenchResult): ReportSection[] {
  const { report, rows, outages, absences = [], copies = [] } = result;
  const isMeasured = [rows, outages, absences, copies].some((found) => found.length > 0);
  return isMeasured ? findReport(report).sections(result) : [];
}

export function findReport(name: string): BenchReport {
  const report = REPORTS.find((one) => one.name === name);
  if (report === undefined) throw new RangeError(`there is no report '${name}'`);
  return report;
}
