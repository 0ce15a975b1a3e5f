/** Draws loads below the capacity, and runs them in simulated time, with the window of C14 or without it. */
import { Random } from '../../../src/base/random.ts';
import { AdmissionWindow } from '../../../src/client/admission.ts';
import type { ClientClock, OrderedReadReason } from '../../../src/client/ports.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { logUniform } from '../../../scripts/sim/simulator/calm/parameters.ts';
import {
  openClientInSimulator,
  simulatedClientClock,
} from '../../../scripts/sim/simulator/clients/library.ts';
import { get, LoadedCluster, localGet, mix, put, type Call } from './open-loop.ts';

/** The calls of the first so many round trips get so many more, because a new client does not know the bandwidth. */
const COLD_ROUND_TRIPS = 3;
/** The nodes' share of a round trip. */
const CLUSTER_MS = 10;
const VOTERS = 4;
/** About what a call and its result need besides the value. */
const OVERHEAD_BYTES = 100;

/** The last `ms` of every `everyMs`. */
interface Interruption {
  readonly ms: number;
  readonly everyMs: number;
}

export interface OrdinaryLoad {
  readonly kind: 'put' | 'get' | 'put and get' | 'local get';
  readonly roundTripMs: number;
  readonly bytesPerMs: number;
  readonly valueBytes: number;
  readonly bursts: number;
  readonly callsPerBurst: number;
  readonly periodMs: number;
  readonly timeoutMs: number;
  /** The size of one patient call of the same kind in the middle of the load; 0 for none. */
  readonly largeBytes: number;
  /** The network holds the client's frames back. */
  readonly stall: Interruption;
  /** The program blocks its event loop. */
  readonly pause: Interruption;
}

export interface LoadResult {
  readonly failures: readonly string[];
  /** C5: why reads went through the log. */
  readonly reasons: readonly OrderedReadReason[];
  readonly entries: number;
}

export function drawOrdinaryLoad(seed: number): OrdinaryLoad {
  const random = new Random(seed).fork();
  const interruption = (): Interruption => {
    const ms = logUniform(random, 100, 1_500);
    return { ms: random.chance(2, 5) ? ms : 0, everyMs: ms + logUniform(random, ms, 4_000) };
  };
  const kind = random.pick(['put', 'put', 'get', 'get', 'put and get', 'local get'] as const);
  const roundTripMs = random.chance(1, 5) ? 2 : 2 * logUniform(random, 40, 600);
  const bytesPerMs = logUniform(random, 2_000, 125_000);
  const callsPerBurst = logUniform(random, 8, kind === 'local get' ? 100 : 600);
  const valueBytes = Math.ceil(logUniform(random, 20_000, 1_500_000) / callsPerBurst);
  const largeBytes = random.chance(1, 4) ? logUniform(random, 100_000, 1_000_000) : 0;
  const transferMs = (bytes: number): number => (VOTERS * bytes) / bytesPerMs;
  const burstMs = transferMs(callsPerBurst * (valueBytes + OVERHEAD_BYTES));
  const periodMs = Math.ceil(2 * burstMs) + logUniform(random, 100, 3_000);
  const bursts = Math.max(4, Math.ceil(Math.min(6_000 / periodMs, 1_500 / callsPerBurst)));
  const [stall, pause] = [interruption(), interruption()];
  const leastMs = roundTripMs + CLUSTER_MS + burstMs + transferMs(largeBytes) + stall.ms + pause.ms;
  const timeoutMs = logUniform(random, 1.1 * leastMs, 3 * leastMs);
  const calls = { kind, valueBytes, bursts, callsPerBurst, periodMs, timeoutMs, largeBytes };
  return { ...calls, roundTripMs, bytesPerMs, stall, pause };
}

export function runWithWindow(load: OrdinaryLoad): Promise<LoadResult> {
  return run(load, COLD_ROUND_TRIPS * (load.roundTripMs + CLUSTER_MS));
}

/** Runs the load in a client whose windows admit every call at once. */
export async function runWideOpen(load: OrdinaryLoad): Promise<LoadResult> {
  const { prototype } = AdmissionWindow;
  const original = Object.getOwnPropertyDescriptors(prototype);
  Object.defineProperties(prototype, {
    hasRoom: { get: () => true },
    fillsBatch: { value: () => false },
    admit: { value: (waiting: unknown) => waiting },
  });
  try {
    return await run(load, 0);
  } finally {
    Object.defineProperties(prototype, original);
  }
}

async function run(load: OrdinaryLoad, coldMs: number): Promise<LoadResult> {
  const { valueBytes, largeBytes, bursts, periodMs } = load;
  const cluster = await LoadedCluster.start({ valueBytes });
  const { timed } = cluster;
  await cluster.until(cluster.client.put('large', new Uint8Array(largeBytes)));
  await cluster.client.close();

  const program = new InterruptedProgram(cluster, load);
  const reasons: OrderedReadReason[] = [];
  const client = openClientInSimulator(timed.clientIds[0] as ClientId, timed.world, {
    clock: program.clock,
    onOrderedRead: (reason) => reasons.push(reason),
  });
  cluster.clients = [client];
  const { index } = await cluster.until(client.put('ready', 'yes'));

  program.start();
  const call = callOf(load, valueBytes);
  for (let atMs = 0; atMs < bursts * periodMs; atMs += periodMs)
    program.after(atMs, () => {
      const timeoutMs = load.timeoutMs + (atMs < coldMs ? coldMs : 0);
      for (let i = 0; i < load.callsPerBurst; i++) void cluster.begin(call, timeoutMs);
    });
  const large: Call = (_, __, timeoutMs) => callOf(load, largeBytes)(client, 'large', timeoutMs);
  if (largeBytes > 0)
    program.after(Math.round(0.4 * bursts * periodMs), () => void cluster.begin(large, 60_000));
  const calls = bursts * load.callsPerBurst + Math.sign(largeBytes);
  await timed.run(600_000, () => cluster.ended.length === calls);
  if (cluster.ended.length < calls) throw new Error('some calls have not ended');
  const failures = cluster.ended.flatMap(({ error, beganMs }) =>
    error === null ? [] : [`the call at ${beganMs - program.startMs} ms: ${error.message}`],
  );
  return { failures, reasons, entries: cluster.entries - Number(index) };
}

function callOf({ kind }: OrdinaryLoad, valueBytes: number): Call {
  const write = put(valueBytes);
  return { put: write, get, 'put and get': mix(write, get), 'local get': localGet }[kind];
}

/** The timers and the network link of a program, with the pauses and stalls of a load. */
class InterruptedProgram {
  readonly clock: ClientClock;
  startMs = Infinity;
  readonly #cluster: LoadedCluster;
  readonly #pause: Interruption;

  constructor(cluster: LoadedCluster, { bytesPerMs, roundTripMs, stall, pause }: OrdinaryLoad) {
    const { timed } = cluster;
    this.#cluster = cluster;
    this.#pause = pause;
    this.clock = simulatedClientClock({ scheduler: this, wallMs: () => timed.world.wallMs() });
    cluster.limit({ bytesPerMs, distanceMs: roundTripMs / 2 });
    const { delay, clientIds } = timed;
    timed.delay = (hop) => {
      const isReply = clientIds.includes(hop.to);
      if (!isReply && !clientIds.includes(hop.from)) return delay(hop);
      const sentMs = this.#resumedMs(stall, hop.sentMs);
      const arrivedMs = sentMs + delay({ ...hop, sentMs });
      // As in Node, a program that resumes runs its timers before it reads.
      return (isReply ? this.#resumedMs(pause, arrivedMs) + 1 : arrivedMs) - hop.sentMs;
    };
  }

  get nowMs(): number {
    return this.#cluster.timed.nowMs;
  }

  start(): void {
    this.startMs = this.nowMs;
  }

  after(delayMs: number, callback: () => void): void {
    const atMs = this.#resumedMs(this.#pause, this.nowMs + delayMs);
    this.#cluster.timed.world.scheduler.after(atMs - this.nowMs, callback);
  }

  /** The first time from `atMs` on that is outside the interruption. */
  #resumedMs({ ms, everyMs }: Interruption, atMs: number): number {
    if (atMs < this.startMs) return atMs;
    const leftMs = everyMs - ((atMs - this.startMs) % everyMs);
    return leftMs <= ms ? atMs + leftMs : atMs;
  }
}
