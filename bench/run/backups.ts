/** Measures a backup of a cluster under load, and a new cluster restored from it. */
import { dirname, join } from 'node:path';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { subjectInfo } from '../cluster/subjects.ts';
import { clusterDirectoryOf, runTangaroaCommand } from '../cluster/tangaroa.ts';
import type {
  BenchRunContext,
  BenchSubject,
  RunningCluster,
  SubjectInfo,
  Workload,
} from '../contract.ts';
import { mergeWindows } from '../load/measurement.ts';
import type { LoadGenerator } from '../load/process.ts';
import { withLoadedCluster } from './loaded-cluster.ts';
import { runRecordingFailure, type MeasurementFailure } from './rounds.ts';

interface Backup {
  seconds: number;
  bytes: number;
  newBytes: number;
}

/** `puts` is the throughput in each interval during the backup. */
type BackupUnderLoad = Backup & { puts: readonly number[] };

export interface BackupRestoreResult {
  subject: SubjectInfo;
  workload: Workload;
  /** Results of earlier releases lack it. */
  state?: BackupPlan['state'];
  /** The first backup of a separate, idle cluster with the same state. */
  atRest: Backup;
  /** The throughput in each interval before the first backup. */
  before: readonly number[];
  first: BackupUnderLoad;
  /** The throughput in each interval between the two backups. */
  between: readonly number[];
  /** An incremental backup. Little of the state has changed since the first one. */
  next: BackupUnderLoad;
  /** An incremental backup without any write since the previous one. */
  unchanged: Backup;
  /** Missing if the run ended before the restore. */
  restoreSeconds?: number;
  /** The time from the start of the restored nodes to their first acknowledged put. */
  serveSeconds?: number;
}

const INTERVAL_SECONDS = 2;
const INTERVALS = 8;
/** Time for V8 to optimize the code that these puts run. */
const WARM_UP_SECONDS = 20;
const TIMEOUT_FLAG = ['--timeout', '10m'];

function parseBackupOutput({ seconds, output }: { seconds: number; output: string }): Backup {
  const { bytes, newBytes } = JSON.parse(output.slice(output.lastIndexOf('{'))) as Backup;
  return { seconds, bytes, newBytes };
}

/** The command that backs up the cluster in `home`. */
const backupCommand = (home: string) => {
  const target = join(dirname(home), 'backup');
  return ['backup', target, '--cluster', home, '--key', 'admin', '--json', ...TIMEOUT_FLAG];
};

/** Restores a cluster from the backup of the cluster in `home`. */
async function restore(
  home: string,
  nodes: number,
  context: BenchRunContext,
): Promise<{ restoreSeconds: number; serveSeconds: number }> {
  const directory = dirname(home);
  const from = [join(directory, 'backup'), '--cluster', home];
  const target = join(directory, 'restored');
  const ports = await findFreePorts('127.0.0.1', nodes);
  const names = ports.map((_, at) => `node${at + 1}`);
  const addresses = ports.map((port, at) => `--address=${names[at]}=127.0.0.1:${port}`);
  const command = ['restore', ...from, '--to', target, '--key', 'admin', ...addresses];
  const { seconds } = await runTangaroaCommand(directory, command, context).done;
  const started = names.map((name) =>
    runTangaroaCommand(directory, ['start', join(target, name)], context),
  );
  const put = ['put', 'first', 'put', '--cluster', target, '--key', 'admin', ...TIMEOUT_FLAG];
  try {
    const { seconds: serveSeconds } = await runTangaroaCommand(directory, put, context).done;
    return { restoreSeconds: seconds, serveSeconds };
  } finally {
    for (const { child, done } of started) {
      child.process.kill('SIGKILL');
      await done.catch(() => undefined);
    }
  }
}

async function measureBackups(
  cluster: RunningCluster,
  load: LoadGenerator,
  workload: Workload,
  context: BenchRunContext,
) {
  const home = clusterDirectoryOf(cluster);
  const directory = dirname(home);
  const command = backupCommand(home);
  const measure = async (shouldContinue: (done: number) => boolean) => {
    const rates: number[] = [];
    while (shouldContinue(rates.length))
      rates.push(mergeWindows([await load.measure(workload, INTERVAL_SECONDS)]).perSecond);
    return rates;
  };
  const backUp = async () => {
    const { child, done } = runTangaroaCommand(directory, command, context);
    const puts = await measure(() => child.isLive());
    const backup = parseBackupOutput(await done);
    context.log(`copied ${backup.newBytes} bytes in ${Math.round(backup.seconds)} s`);
    return { ...backup, puts };
  };
  await load.measure(workload, WARM_UP_SECONDS);
  const before = await measure((count) => count < INTERVALS);
  const first = await backUp();
  const between = await measure((count) => count < INTERVALS);
  const next = await backUp();
  await runTangaroaCommand(directory, command, context).done;
  const unchanged = parseBackupOutput(await runTangaroaCommand(directory, command, context).done);
  return { workload, before, first, between, next, unchanged };
}

interface BackupPlan {
  /** The load during the backups. */
  workload: Workload;
  /** The data that the cluster holds before the load starts. */
  state: { valueBytes: number; keys: number };
}

export async function runBackupAndRestore(
  subject: BenchSubject,
  { workload, state }: BackupPlan,
  context: BenchRunContext,
): Promise<{ copies: readonly BackupRestoreResult[]; failures: readonly MeasurementFailure[] }> {
  const { label, nodes } = subject;
  const setup = { clients: workload.clients, ...state, warmUpSeconds: 0 };
  const copies: BackupRestoreResult[] = [];
  const failures: MeasurementFailure[] = [];
  const location = { round: 1, where: `${label}, a backup` };
  await runRecordingFailure(failures, location, context, async () => {
    const atRest = await withLoadedCluster(subject, setup, context, async (cluster) => {
      const home = clusterDirectoryOf(cluster);
      const { done } = runTangaroaCommand(dirname(home), backupCommand(home), context);
      return parseBackupOutput(await done);
    });
    context.log(`copied ${atRest.newBytes} bytes at rest in ${Math.round(atRest.seconds)} s`);
    await withLoadedCluster(subject, setup, context, async (cluster, load) => {
      const backups = await measureBackups(cluster, load, workload, context);
      const measured = { subject: subjectInfo(subject), state, atRest, ...backups };
      copies[0] = measured;
      await cluster.stop();
      copies[0] = { ...measured, ...(await restore(clusterDirectoryOf(cluster), nodes, context)) };
    });
  });
  return { copies, failures };
}
