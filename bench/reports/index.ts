/** All reports, in the order of the help. */
import type { Result } from '../run/result.ts';
import { ablation } from './ablation.ts';
import { backups } from './backups.ts';
import { etcdApi } from './etcd-api.ts';
import { failover } from './failover.ts';
import { monitoring } from './monitoring.ts';
import { overhead } from './overhead.ts';
import { peers } from './peers.ts';
import type { Report } from './plan.ts';
import { reads } from './reads.ts';
import { receipts } from './receipts.ts';
import { scale } from './scale.ts';
import { snapshots } from './snapshots.ts';
import { wan } from './wan.ts';
import { watches } from './watches.ts';
import { workloads } from './workloads.ts';

export const REPORTS: readonly Report[] = [
  workloads,
  overhead,
  ablation,
  scale,
  failover,
  peers,
  etcdApi,
  wan,
  reads,
  receipts,
  monitoring,
  watches,
  snapshots,
  backups,
];

/** The sections of a report, if anything was measured. */
export function sectionsOf(result: Result) {
  const { report, rows, outages, absences = [], copies = [] } = result;
  const isMeasured = [rows, outages, absences, copies].some((found) => found.length > 0);
  return isMeasured ? reportNamed(report).sections(result) : [];
}

export function reportNamed(name: string): Report {
  const report = REPORTS.find((one) => one.name === name);
  if (report === undefined) throw new RangeError(`there is no report '${name}'`);
  return report;
}
