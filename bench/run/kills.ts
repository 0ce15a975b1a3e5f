/** Throttles and kills leaders in several rounds. Each round has a new cluster for every subject in turn. */
import type { Cluster, Pace, Subject } from '../contract.ts';
import { CALM_MS, CATCH_UP_MS } from '../load/kill.ts';
import type { Load } from '../load/process.ts';
import { REPLACE_MS } from '../load/throttle.ts';
import type { Throttle } from '../load/throttle.ts';
import { NOTHING } from './result.ts';
import type { Findings, Kill } from './result.ts';
import { attempt, withCluster } from './rounds.ts';
import type { Failure, RunContext } from './rounds.ts';

type KillPlan = Pace & { kills: number; valueBytes: number };

const WISH = { clients: 1, keys: null, seconds: 1 };
/** A small steady load, with a put under way at any time. */
const IN_FLIGHT = 8;
const STEADY_MS = 500;
/** A new cluster gets this many times the usual warm-up, since V8 still compiles the program. */
const WARM_UPS = 5;
/** Kills happen at different moments between two heartbeats. Steps of the golden ratio spread them evenly. */
const SPREAD_MS = 200;
const GOLDEN = 0.618_033_988_75;

/**
 * @param at number of the kill
 * @returns milliseconds of load before it
 */
export function killAfterMs(at: number): number {
  return STEADY_MS + SPREAD_MS * ((at * GOLDEN) % 1);
}

/** Distributes the kills over the rounds. */
export function sharesOf(kills: number, rounds: number): number[] {
  return Array.from(
    { length: rounds },
    (_, at) => Math.floor((kills * (at + 1)) / rounds) - Math.floor((kills * at) / rounds),
  );
}

async function killOnce(
  cluster: Cluster,
  load: Load,
  { valueBytes, at }: { valueBytes: number; at: number },
): Promise<Kill> {
  cluster.expectKill();
  const afterMs = killAfterMs(at);
  const task = { inFlight: IN_FLIGHT, valueBytes, afterMs, processes: cluster.processes() };
  const { node, outageMs } = await load.do(cluster, 'killLeader', task, afterMs + CALM_MS);
  await cluster.restart(node);
  return { node, outageMs, catchUpMs: await load.do(cluster, 'caughtUp', node, CATCH_UP_MS) };
}

function throttleOnce(
  cluster: Cluster,
  load: Load,
  { valueBytes, seconds, warmUpSeconds }: KillPlan,
): Promise<Throttle> {
  const times = { warmUpMs: 1_000 * WARM_UPS * warmUpSeconds, windowMs: 1_000 * seconds };
  const task = { inFlight: IN_FLIGHT, valueBytes, processes: cluster.processes(), ...times };
  return load.do(cluster, 'throttleLeader', task, times.warmUpMs + 2 * times.windowMs + REPLACE_MS);
}

export async function runKills(
  subjects: readonly Subject[],
  plan: KillPlan,
  context: RunContext,
): Promise<Findings> {
  const { rounds, kills, valueBytes } = plan;
  const throttled = new Map<string, Throttle[]>(subjects.map(({ id }) => [id, []]));
  const measured = new Map<string, Kill[]>(subjects.map(({ id }) => [id, []]));
  const failures: Failure[] = [];
  for (const [index, share] of sharesOf(kills, rounds).entries()) {
    for (const subject of subjects) {
      const mine = measured.get(subject.id) ?? [];
      const name = `kills${index}-${subject.id.replaceAll(/[^a-z0-9]+/gu, '-')}`;
      if (share === 0 || context.isLate()) continue;
      const wish = { ...WISH, valueBytes, name };
      const place = { round: index + 1, where: () => subject.label };
      await attempt(failures, place, context, () =>
        withCluster(subject, wish, context, async (cluster, load) => {
          const throttle = await throttleOnce(cluster, load, plan);
          throttled.get(subject.id)?.push(throttle);
          const kept = Math.round((100 * throttle.afterPerSecond) / throttle.beforePerSecond);
          context.say(`${subject.label}: ${throttle.node} throttled, ${kept} % of the puts remain`);
          for (let count = 0; count < share && !context.isLate(); count++) {
            const kill = await killOnce(cluster, load, { valueBytes, at: mine.length });
            mine.push(kill);
            context.say(
              `${subject.label}: kill ${mine.length} of ${kills}: ${kill.node}, ${Math.round(kill.outageMs)} ms`,
            );
          }
        }),
      );
    }
  }
  const outages = subjects.flatMap(({ id, label, nodes }) => {
    const of = measured.get(id) ?? [];
    const throttles = throttled.get(id) ?? [];
    return of.length === 0 ? [] : [{ subject: { id, label, nodes }, kills: of, throttles }];
  });
  return { ...NOTHING, outages, failures };
}
