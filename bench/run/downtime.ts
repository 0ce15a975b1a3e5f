/** Measures a node that is down during many writes, and then restarts and catches up under load. */
import { join } from 'node:path';
import process from 'node:process';
import { measureDiskUsage } from '../../src/storage/disk-use.ts';
import { subjectInfo } from '../cluster/subjects.ts';
import { clusterDirectoryOf } from '../cluster/tangaroa.ts';
import type {
  BenchRunContext,
  BenchSubject,
  RunningCluster,
  SubjectInfo,
  Workload,
} from '../contract.ts';
import { median } from '../../scripts/lib/figures/statistics.ts';
import { sampleResidentMemory, type ResidentMemory } from '../../scripts/lib/host/proc.ts';
import { CATCH_UP_TIMEOUT_MS } from '../load/kill.ts';
import { mergeWindows, type WindowMeasurement } from '../load/measurement.ts';
import type { LoadGenerator } from '../load/process.ts';
import { withLoadedCluster } from './loaded-cluster.ts';
import { runRecordingFailure, type MeasurementFailure } from './rounds.ts';

/** All sizes are bytes. */
type DiskUsage = Record<'log' | 'state' | 'snapshots', number>;

export interface NodeDowntimeResult {
  subject: SubjectInfo;
  workload: Workload;
  /** The number of puts while the node was down. */
  puts: number;
  awaySeconds: number;
  /** For each interval of the downtime, the disk usage of the running node that used most. */
  disk: readonly DiskUsage[];
  /** The time from the node's restart until it had applied all that the others had applied at that restart. */
  backMs: number;
  /** The throughput while the node caught up. */
  perSecondBack: number;
  /** The throughput afterwards, as the median of several intervals. */
  perSecondAfter: number;
  /** The highest latency of a put during the downtime and after the catch-up. Results of earlier releases lack it. */
  longestMs?: number;
  /** The peak of each kind of memory, over all nodes. */
  memory?: ResidentMemory | null;
}

const INTERVAL_SECONDS = 5;
const INTERVALS_AFTER = 3;
/** How often to read the memory: a node maps files for a compaction for less than a second. */
const MEMORY_MS = 100;

const total = ({ log, state, snapshots }: DiskUsage) => log + state + snapshots;

async function largestDiskUsage(cluster: string, nodes: readonly string[]): Promise<DiskUsage> {
  const disks = await Promise.all(nodes.map((node) => measureDiskUsage(join(cluster, node))));
  return disks.reduce((most, disk) => (total(disk) > total(most) ? disk : most));
}

/** Kills a node that does not lead. */
function killFollower(cluster: RunningCluster, last: WindowMeasurement): string {
  const follower = last.processes.find(({ role, leads }) => role === 'node' && !leads);
  const found = cluster.processes().find(({ name }) => name === follower?.name);
  if (found === undefined) throw new Error('there is no follower');
  cluster.expectKill();
  process.kill(found.pid, 'SIGKILL');
  return found.name;
}

/** Samples the memory of all nodes until `end`, which returns the highest value of each kind. */
function watchMemory(cluster: RunningCluster): { end: () => ResidentMemory | null } {
  let most: ResidentMemory | null = null;
  const timer = setInterval(() => {
    for (const { pid } of cluster.processes()) {
      const one = sampleResidentMemory(pid);
      if (one === null) continue;
      most = {
        ownBytes: Math.max(most?.ownBytes ?? 0, one.ownBytes),
        mappedBytes: Math.max(most?.mappedBytes ?? 0, one.mappedBytes),
      };
    }
  }, MEMORY_MS);
  return {
    end: () => {
      clearInterval(timer);
      return most;
    },
  };
}

async function measureDowntime(
  cluster: RunningCluster,
  load: LoadGenerator,
  { puts, workload }: { puts: number; workload: Workload },
  { log }: BenchRunContext,
) {
  const away = killFollower(cluster, await load.measure(workload, INTERVAL_SECONDS));
  const others = cluster.processes().flatMap(({ name }) => (name === away ? [] : [name]));
  const fromMs = performance.now();
  const disk: DiskUsage[] = [];
  let written = 0;
  let longestMs = 0;
  const measure = async () => {
    const measured = mergeWindows([await load.measure(workload, INTERVAL_SECONDS)]);
    longestMs = Math.max(longestMs, measured.latency?.max ?? 0);
    return measured;
  };
  while (written < puts) {
    written += (await measure()).operations;
    disk.push(await largestDiskUsage(clusterDirectoryOf(cluster), others));
    log(`${away} is down: ${written} of ${puts} puts`);
  }
  const awaySeconds = (performance.now() - fromMs) / 1000;
  await cluster.restart(away);
  const back = { node: away, workload };
  const { backMs, perSecond } = await load.do('measureCatchUpUnderLoad', back, CATCH_UP_TIMEOUT_MS);
  log(`${away} has caught up after ${Math.round(backMs)} ms`);
  const after: number[] = [];
  while (after.length < INTERVALS_AFTER) after.push((await measure()).perSecond);
  return {
    workload,
    puts: written,
    awaySeconds,
    disk,
    backMs,
    perSecondBack: perSecond,
    perSecondAfter: median(after),
    longestMs,
  };
}

export async function runNodeDowntime(
  subject: BenchSubject,
  plan: { puts: number; workload: Workload },
  context: BenchRunContext,
): Promise<{ absences: readonly NodeDowntimeResult[]; failures: readonly MeasurementFailure[] }> {
  const { clients, valueBytes, keys = 0 } = plan.workload;
  const setup = { clients, valueBytes, keys, warmUpSeconds: 0 };
  const absences: NodeDowntimeResult[] = [];
  const failures: MeasurementFailure[] = [];
  const location = { round: 1, where: `${subject.label}, a node away` };
  await runRecordingFailure(failures, location, context, () =>
    withLoadedCluster(subject, setup, context, async (cluster, load) => {
      const memory = watchMemory(cluster);
      const measured = await measureDowntime(cluster, load, plan, context).finally(memory.end);
      absences.push({ subject: subjectInfo(subject), ...measured, memory: memory.end() });
    }),
  );
  return { absences, failures };
}
