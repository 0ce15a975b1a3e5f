/** Draws a steady load of up to half the capacity with one disturbance, and runs it in simulated time. */
import { Random } from '../../../src/base/random.ts';
import { logUniform } from '../../../scripts/sim/simulator/calm/parameters.ts';
import {
  get,
  LoadedCluster,
  localGet,
  mix,
  put,
  scan,
  type Call,
  type Setting,
} from './open-loop.ts';

const VOTERS = 4;
/** About what a frame needs besides its values. */
const FRAME_BYTES = 240;
/** L8, C7: the probes and reply modes on an idle link. */
const IDLE_QUERIES_PER_SECOND = 0.1;
/** C4: what a writer's search for the leader needs of the link, and of each node. */
const SEARCH = { bytesPerMs: 50, framesPerMs: 0.01 } as const;
/** client-library.md promises recovery up to this share. At 40 %, some loads stay slow for minutes after a peak. */
const PEAK_SHARE_MAX = 0.3;
const PEAK_FACTOR = 4;
const RECOVERY_MS = 60_000;
const MEASURED_MS = 10_000;

/** The frames of a call in a healthy cluster: to the nodes, from them, and at the busiest one. Then its values. */
const COSTS = {
  put: { up: 1, down: VOTERS, atNode: 2, valuesUp: 1, valuesDown: 0 },
  get: { up: VOTERS, down: VOTERS, atNode: 2, valuesUp: 0, valuesDown: VOTERS },
  scan: { up: VOTERS, down: VOTERS, atNode: 2, valuesUp: 0, valuesDown: 5 * VOTERS },
  'local get': { up: 1, down: 1, atNode: 2 / VOTERS, valuesUp: 0, valuesDown: 1 },
} as const;

type CallKind = keyof typeof COSTS;

export interface DisturbedLoad {
  readonly clients: number;
  readonly kinds: readonly CallKind[];
  readonly valueBytes: number;
  readonly perSecond: number;
  readonly timeoutMs: number;
  readonly distanceMs: number;
  readonly bottleneck: 'link' | 'nodes';
  /** The steady load's share of the bottleneck, without the writers' reserve. */
  readonly share: number;
  /** Writers get the reserve for copies and searches that client-library.md asks for, unless this is set. */
  readonly lacksReserve?: true;
  /**
   * A burst is work for `disturbanceMs` at once. A pause holds the clients' frames back for that time. A peak offers four
   * times the steady load for that time.
   */
  readonly disturbance: 'burst' | 'pause' | 'peak';
  readonly disturbanceMs: number;
}

export interface PhaseReport {
  readonly failures: number;
  /** What has crossed the clients' link for each offered call. */
  readonly frames: number;
  readonly bytes: number;
  readonly medianMs: number;
}

export function drawDisturbedLoad(seed: number): DisturbedLoad {
  const random = new Random(seed).fork();
  const kind = (): CallKind => random.pick(['put', 'put', 'local get', 'get', 'scan'] as const);
  const load: DisturbedLoad = {
    clients: random.pick([1, 2, 4, 8, 16, 32]),
    kinds: random.chance(2, 3) ? [kind()] : [kind(), kind(), kind()],
    valueBytes: logUniform(random, 100, 50_000),
    perSecond: logUniform(random, 8, 24),
    timeoutMs: random.pick([3_000, 10_000, 30_000, 30_000]),
    distanceMs: random.chance(2, 3) ? 0 : logUniform(random, 5, 150),
    bottleneck: random.pick(['link', 'link', 'nodes'] as const),
    share: random.pick([0.2, 0.3, 0.4, 0.5, 0.5]),
    disturbance: random.pick(['burst', 'burst', 'pause'] as const),
    disturbanceMs: logUniform(random, 1_000, 10_000),
  };
  const share = Math.min(load.share, PEAK_SHARE_MAX);
  return random.chance(1, 3) ? { ...load, disturbance: 'peak', share } : load;
}

/** C5: a poll goes through the log once the voters were silent for four seconds, and for half of its time. */
function usesLog({ kinds, timeoutMs, disturbanceMs }: DisturbedLoad): boolean {
  const mayFallBack = timeoutMs > 4_000 && timeoutMs < 3 * disturbanceMs;
  return kinds.some((kind) => kind === 'put' || (kind !== 'local get' && mayFallBack));
}

/** The capacity follows from the load, not from a measurement, so every build gets the same link and the same rate. */
function settingOf(load: DisturbedLoad): Setting {
  const { clients, kinds, valueBytes, distanceMs } = load;
  // Only local reads leave links idle. A query on such a link costs a node as much as a read, so it counts as load.
  const leavesLinksIdle =
    load.bottleneck === 'nodes' && kinds.every((kind) => kind === 'local get');
  const idlePerSecond = leavesLinksIdle ? clients * VOTERS * IDLE_QUERIES_PER_SECOND : 0;
  const callMs = (1_000 * load.share) / (load.perSecond + idlePerSecond);
  const mean = (cost: keyof (typeof COSTS)[CallKind]): number =>
    kinds.reduce((sum, kind) => sum + COSTS[kind][cost], 0) / kinds.length;
  const setting = { clients, valueBytes, distanceMs };
  const hasReserve = usesLog(load) && load.lacksReserve !== true;
  const [copies, writers] = hasReserve ? [VOTERS, clients] : [1, 0];
  if (load.bottleneck === 'nodes') {
    const framesPerMs = (copies * mean('atNode')) / callMs + writers * SEARCH.framesPerMs;
    return { ...setting, work: { frameMs: 1 / framesPerMs, byteMs: 0 } };
  }
  const bytes = Math.max(
    mean('up') * FRAME_BYTES + mean('valuesUp') * valueBytes,
    mean('down') * FRAME_BYTES + mean('valuesDown') * valueBytes,
  );
  return { ...setting, bytesPerMs: (copies * bytes) / callMs + writers * SEARCH.bytesPerMs };
}

/** Reports the steady load before the disturbance, the minute after it, and the steady load after that minute. */
export async function runDisturbed(
  load: DisturbedLoad,
): Promise<Record<'before' | 'during' | 'after', PhaseReport>> {
  const { clients, valueBytes, distanceMs, perSecond, timeoutMs, disturbanceMs } = load;
  const cluster = await LoadedCluster.start({ clients, valueBytes, distanceMs });
  const calls = { put: put(valueBytes), get, scan, 'local get': localGet };
  const call = mix(...load.kinds.map((kind) => calls[kind]));
  cluster.limit(settingOf(load));
  await cluster.offer(call, perSecond, 3_000, timeoutMs);
  const before = await measure(cluster, call, load, MEASURED_MS);
  const pauseMs = load.disturbance === 'pause' ? disturbanceMs : 0;
  if (pauseMs > 0) cluster.pause(pauseMs);
  else if (load.disturbance === 'peak')
    await cluster.offer(call, PEAK_FACTOR * perSecond, disturbanceMs, timeoutMs);
  else
    for (let i = 0; i < (disturbanceMs * perSecond) / (1_000 * load.share); i++)
      void cluster.begin(call, timeoutMs);
  const during = await measure(cluster, call, load, pauseMs + RECOVERY_MS);
  return { before, during, after: await measure(cluster, call, load, MEASURED_MS) };
}

async function measure(
  cluster: LoadedCluster,
  call: Call,
  { perSecond, timeoutMs }: DisturbedLoad,
  ms: number,
): Promise<PhaseReport> {
  const { ended, traffic } = cluster;
  ended.length = traffic.frames = traffic.bytes = 0;
  await cluster.offer(call, perSecond, ms, timeoutMs);
  const calls = (perSecond * ms) / 1_000;
  return {
    failures: ended.filter(({ error }) => error !== null).length,
    frames: traffic.frames / calls,
    bytes: traffic.bytes / calls,
    medianMs: cluster.latenciesMs[ended.length >> 1] ?? Infinity,
  };
}
