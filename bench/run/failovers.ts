/** Throttles, stops and kills leaders in several rounds. Each round has a new cluster for every subject in turn. */
import { subjectInfo } from '../cluster/subjects.ts';
import type { BenchRunContext, BenchSubject, RoundTiming, RunningCluster } from '../contract.ts';
import {
  BACKOFF_RESET_TIMEOUT_MS,
  CATCH_UP_TIMEOUT_MS,
  type KillLeaderTask,
} from '../load/kill.ts';
import type { LoadGenerator } from '../load/process.ts';
import { LEADER_CHANGE_TIMEOUT_MS, type ThrottleResult } from '../load/throttle.ts';
import { closedLoopWorkload } from '../workloads.ts';
import { EMPTY_REPORT_DATA, type LeaderKillResult, type ReportData } from './result.ts';
import { withLoadedCluster } from './loaded-cluster.ts';
import { orderForRound, runRecordingFailure, type MeasurementFailure } from './rounds.ts';

type KillPlan = RoundTiming & { kills: number; valueBytes: number };

/** A small steady load, with a put in flight at all times. */
export const FAILOVER_IN_FLIGHT = 8;
const STEADY_MS = 500;
/** How long the load runs to find out whether other programs use the machine. */
const SAMPLE_SECONDS = 0.4;
/** Kills happen at different moments between two heartbeats. Steps of the golden ratio spread them evenly. */
const SPREAD_MS = 200;
const GOLDEN = 0.618_033_988_75;

/** How long the load runs before kill number `at`. */
export function delayBeforeKillMs(at: number): number {
  return STEADY_MS + SPREAD_MS * ((at * GOLDEN) % 1);
}

export function killsPerRound(kills: number, rounds: number): number[] {
  return Array.from(
    { length: rounds },
    (_, at) => Math.floor((kills * (at + 1)) / rounds) - Math.floor((kills * at) / rounds),
  );
}

function steadyLoad(cluster: RunningCluster, valueBytes: number) {
  return { inFlight: FAILOVER_IN_FLIGHT, valueBytes, processes: cluster.processes() };
}

async function killOnce(
  cluster: RunningCluster,
  load: LoadGenerator,
  { valueBytes, at, signal }: Pick<KillLeaderTask, 'valueBytes' | 'signal'> & { at: number },
): Promise<LeaderKillResult> {
  const workload = closedLoopWorkload('put', FAILOVER_IN_FLIGHT, valueBytes);
  const { othersCores, stealCores } = await load.measure(workload, SAMPLE_SECONDS);
  if (signal === 'SIGKILL') cluster.expectKill();
  const afterMs = delayBeforeKillMs(at);
  const task = { ...steadyLoad(cluster, valueBytes), afterMs, signal };
  const { node, outageMs } = await load.do('killLeader', task, afterMs + BACKOFF_RESET_TIMEOUT_MS);
  if (signal === 'SIGKILL') await cluster.restart(node);
  const catchUpMs = await load.do('waitForCatchUp', node, CATCH_UP_TIMEOUT_MS);
  return { node, outageMs, catchUpMs, othersCores, stealCores };
}

function throttleOnce(
  cluster: RunningCluster,
  load: LoadGenerator,
  { valueBytes, seconds, warmUpSeconds }: KillPlan,
): Promise<ThrottleResult> {
  const times = { warmUpMs: 1_000 * warmUpSeconds, windowMs: 1_000 * seconds };
  const expectedMs = times.warmUpMs + 2 * times.windowMs + LEADER_CHANGE_TIMEOUT_MS;
  return load.do('throttleLeader', { ...steadyLoad(cluster, valueBytes), ...times }, expectedMs);
}

export async function runFailovers(
  subjects: readonly BenchSubject[],
  plan: KillPlan,
  context: BenchRunContext,
): Promise<ReportData> {
  const { rounds, valueBytes, warmUpSeconds } = plan;
  const throttled = new Map<string, ThrottleResult[]>(subjects.map(({ id }) => [id, []]));
  const measured = new Map<string, Record<'kill' | 'hang', LeaderKillResult>[]>(
    subjects.map(({ id }) => [id, []]),
  );
  const failures: MeasurementFailure[] = [];
  for (const [index, share] of killsPerRound(plan.kills, rounds).entries()) {
    for (const subject of orderForRound(subjects, index + 1)) {
      const mine = measured.get(subject.id) ?? [];
      if (share === 0 || context.isLate()) continue;
      const setup = { clients: 1, keys: 0, valueBytes, warmUpSeconds };
      const location = { round: index + 1, where: subject.label };
      await runRecordingFailure(failures, location, context, () =>
        withLoadedCluster(subject, setup, context, async (cluster, load) => {
          if (!load.isClusterWarm)
            context.note(
              `${subject.label}: the cost of a put had not settled when the warm-up ended; raise --warm-up`,
            );
          const throttle = await throttleOnce(cluster, load, plan);
          throttled.get(subject.id)?.push(throttle);
          const kept = Math.round((100 * throttle.afterPerSecond) / throttle.beforePerSecond);
          context.log(`${subject.label}: ${throttle.node} throttled, ${kept} % of the puts remain`);
          for (let count = 0; count < share && !context.isLate(); count++) {
            const trial = { valueBytes, at: mine.length };
            const hang = await killOnce(cluster, load, { ...trial, signal: 'SIGSTOP' });
            const kill = await killOnce(cluster, load, { ...trial, signal: 'SIGKILL' });
            // Both count, or neither, so that no result shows the kill alone.
            mine.push({ kill: { ...kill, round: index + 1 }, hang: { ...hang, round: index + 1 } });
            context.log(
              `${subject.label}: kill ${mine.length} of ${plan.kills}: ${kill.node}, ${Math.round(kill.outageMs)} ms; ${hang.node} hung: ${Math.round(hang.outageMs)} ms`,
            );
          }
        }),
      );
    }
  }
  const workload = closedLoopWorkload('put', FAILOVER_IN_FLIGHT, valueBytes);
  const outages = subjects.flatMap((subject) => {
    const of = measured.get(subject.id) ?? [];
    const [kills, hangs] = [of.map(({ kill }) => kill), of.map(({ hang }) => hang)];
    const throttles = throttled.get(subject.id) ?? [];
    return throttles.length === 0
      ? []
      : [{ subject: subjectInfo(subject), workload, kills, hangs, throttles }];
  });
  return { ...EMPTY_REPORT_DATA, outages, failures };
}
