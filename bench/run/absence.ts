/** Measures a node that is away while clients write much, and returns while the load goes on. */
import { dirname, join } from 'node:path';
import process from 'node:process';
import { measureDisk } from '../../src/storage/disk-use.ts';
import type { Cluster, Subject, Workload } from '../contract.ts';
import { median } from '../figures/statistics.ts';
import { CATCH_UP_MS } from '../load/kill.ts';
import type { Load } from '../load/process.ts';
import type { Measurement } from '../load/window.ts';
import { sampleResident } from '../machine/proc.ts';
import type { Resident } from '../machine/proc.ts';
import { attempt, withCluster } from './rounds.ts';
import type { Failure, RunContext } from './rounds.ts';

/** bytes */
interface Disk {
  log: number;
  state: number;
  snapshots: number;
}

export interface Absence {
  subject: { id: string; label: string; nodes: number };
  workload: Workload;
  /** while the node was away */
  puts: number;
  awaySeconds: number;
  /** of the largest of the others, at the end of each stretch of its absence */
  disk: readonly Disk[];
  /** from the start of its process until it had applied what the others had by then */
  backMs: number;
  /** puts, until it was back */
  perSecondBack: number;
  /** puts of the whole cluster afterwards, the median of some stretches */
  perSecondAfter: number;
  /** that a put waited, while the node was away and after it was back; earlier releases do not tell */
  longestMs?: number;
  /** the most that a node had of each kind */
  memory?: Resident | null;
}

/** The length of each measured stretch of load. */
const STRETCH_SECONDS = 5;
const STRETCHES_AFTER = 3;
/** How often to read the memory: a node maps files for a compaction for less than a second. */
const MEMORY_MS = 100;

const total = ({ log, state, snapshots }: Disk) => log + state + snapshots;

async function largest(cluster: string, nodes: readonly string[]): Promise<Disk> {
  const disks = await Promise.all(nodes.map((node) => measureDisk(join(cluster, node))));
  return disks.reduce((most, disk) => (total(disk) > total(most) ? disk : most));
}

/** Kills a node that does not lead. */
function killFollower(cluster: Cluster, last: Measurement): string {
  const follower = last.processes.find(({ role, leads }) => role === 'node' && !leads);
  const found = cluster.processes().find(({ name }) => name === follower?.name);
  if (found === undefined) throw new Error('there is no follower');
  cluster.expectKill();
  process.kill(found.pid, 'SIGKILL');
  return found.name;
}

/** Samples the memory of all nodes until `end`, which returns the highest value of each kind. */
function watchMemory(cluster: Cluster): { end: () => Resident | null } {
  let most: Resident | null = null;
  const timer = setInterval(() => {
    for (const { pid } of cluster.processes()) {
      const one = sampleResident(pid);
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

async function measureAbsence(
  cluster: Cluster,
  load: Load,
  { puts, workload }: { puts: number; workload: Workload },
  { say }: RunContext,
) {
  const { genesisFile } = cluster.target as { genesisFile: string };
  const stretch = { workload, warmUpSeconds: 0, seconds: STRETCH_SECONDS };
  const away = killFollower(cluster, await load.measure(cluster, stretch));
  const others = cluster.processes().flatMap(({ name }) => (name === away ? [] : [name]));
  const fromMs = performance.now();
  const disk: Disk[] = [];
  let written = 0;
  let longestMs = 0;
  const measure = async () => {
    const measured = await load.measure(cluster, stretch);
    longestMs = Math.max(longestMs, measured.latency?.max ?? 0);
    return measured;
  };
  while (written < puts) {
    written += (await measure()).operations;
    disk.push(await largest(dirname(genesisFile), others));
    say(`${away} is away: ${written} of ${puts} puts`);
  }
  const awaySeconds = (performance.now() - fromMs) / 1000;
  await cluster.restart(away);
  const back = { node: away, workload };
  const { backMs, perSecond } = await load.do(cluster, 'untilBack', back, CATCH_UP_MS);
  say(`${away} is back after ${Math.round(backMs)} ms`);
  const after: number[] = [];
  while (after.length < STRETCHES_AFTER) after.push((await measure()).perSecond);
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

export async function runAbsence(
  subject: Subject,
  plan: { puts: number; workload: Workload },
  context: RunContext,
): Promise<{ absences: readonly Absence[]; failures: readonly Failure[] }> {
  const { id, label, nodes } = subject;
  const { clients, valueBytes, keys = null } = plan.workload;
  const wish = { name: 'absence', clients, valueBytes, keys, seconds: 1 };
  const absences: Absence[] = [];
  const failures: Failure[] = [];
  await attempt(failures, { round: 1, where: () => `${label}, a node away` }, context, () =>
    withCluster(subject, wish, context, async (cluster, load) => {
      const memory = watchMemory(cluster);
      try {
        const measured = await measureAbsence(cluster, load, plan, context);
        absences.push({ subject: { id, label, nodes }, ...measured, memory: memory.end() });
      } finally {
        memory.end();
      }
    }),
  );
  return { absences, failures };
}
