/**
 * Open-loop loads in simulated time: calls begin on a schedule, whether or not earlier ones were answered. The clients
 * share a network link of limited bandwidth, and each node needs time for their frames.
 */
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { TangaroaError } from '../../../src/client/errors.ts';
import type { SimPlan } from '../../../scripts/sim/simulator/plan.ts';
import { HOP_MS, queueingDelay, TimedCluster, type FrameHop } from '../timed-cluster.ts';

export const TIMEOUT_MS = 3_000;
const KEYS = 5;
/** Calls begin in groups, as they do in the turns of an event loop. */
const TURN_MS = 5;

export type Call = (client: TangaroaClient, key: string, timeoutMs: number) => Promise<unknown>;

export interface Setting {
  readonly clients?: number;
  readonly protocol?: SimPlan['protocol'];
  /** The size of the stored values. */
  readonly valueBytes: number;
  /** The bandwidth of the clients' link in each direction. */
  readonly bytesPerMs?: number;
  /** The time of a node for each frame to or from a client, and for each of its bytes. */
  readonly work?: { readonly frameMs: number; readonly byteMs: number };
  /** The delay between clients and nodes in each direction. */
  readonly distanceMs?: number;
}

export interface EndedCall {
  readonly beganMs: number;
  readonly endedMs: number;
  readonly error: TangaroaError | null;
}

export interface PeakReport {
  /** The successful calls a second of a closed loop. */
  readonly capacity: number;
  /** The successful calls of the peak's last two thirds, as a share of the stated capacity. */
  readonly share: number;
  /** The frames and bytes on the clients' link for each of these calls, as a multiple of those in a closed loop. */
  readonly frames: number;
  readonly bytes: number;
  /** How long after the peak the last failed call began. */
  readonly recoveryMs: number;
  /** The share of the failed calls whose outcome is unknown. */
  readonly unknown: number;
  readonly longestMs: number;
  readonly elections: number;
}

export class LoadedCluster {
  readonly timed: TimedCluster;
  readonly ended: EndedCall[] = [];
  /** What has crossed the clients' link. */
  readonly traffic = { frames: 0, bytes: 0 };
  clients: readonly TangaroaClient[] = [];
  #turn = 0;

  private constructor({ clients = 1, protocol = 'tangaroa' }: Setting) {
    this.timed = new TimedCluster({ clients, protocol });
  }

  /** Stores the values, and lets the first `writers` clients write once. */
  static async start(setting: Setting, writers = Infinity): Promise<LoadedCluster> {
    const cluster = new LoadedCluster(setting);
    cluster.limit(setting);
    cluster.clients = await cluster.timed.open();
    const value = new Uint8Array(setting.valueBytes);
    for (let i = 0; i < KEYS; i++) await cluster.until(cluster.client.put(`k${i}`, value));
    for (const client of cluster.clients.slice(0, writers))
      await cluster.until(client.put('ready', 'yes'));
    return cluster;
  }

  get client(): TangaroaClient {
    return this.clients[0]!;
  }

  get entries(): number {
    return Math.max(...this.timed.world.nodes.map((node) => node.poll()?.applied.index ?? 0));
  }

  /** The latencies of the ended calls, in ascending order. */
  get latenciesMs(): readonly number[] {
    return this.ended.map((call) => call.endedMs - call.beganMs).sort((a, b) => a - b);
  }

  limit({ bytesPerMs = Infinity, work, distanceMs = 0 }: Omit<Setting, 'valueBytes'>): void {
    const clients = new Set(this.timed.clientIds);
    const isUp = ({ from }: FrameHop): boolean => clients.has(from);
    const link = queueingDelay(
      (hop) => (isUp(hop) ? 'up' : 'down'),
      ({ bytes }) => bytes / bytesPerMs,
    );
    const node = queueingDelay(
      (hop) => (isUp(hop) ? hop.to : hop.from),
      ({ bytes }) => (work === undefined ? 0 : work.frameMs + bytes * work.byteMs),
    );
    this.timed.delay = (hop) => {
      if (!isUp(hop) && !clients.has(hop.to)) return HOP_MS;
      this.traffic.frames++;
      this.traffic.bytes += hop.bytes;
      return distanceMs + link(hop) + node(hop);
    };
  }

  /** Holds back the frames from and to the clients for the next `ms`. */
  pause(ms: number): void {
    const { delay, clientIds, nowMs } = this.timed;
    this.timed.delay = (hop) => {
      const heldMs = nowMs + ms - hop.sentMs;
      const isHeld = heldMs > 0 && (clientIds.includes(hop.from) || clientIds.includes(hop.to));
      return isHeld ? heldMs + delay({ ...hop, sentMs: nowMs + ms }) : delay(hop);
    };
  }

  async until<T>(promise: Promise<T>): Promise<T> {
    let isDone = false;
    const mark = (): boolean => (isDone = true);
    promise.then(mark, mark);
    await this.timed.run(600_000, () => isDone);
    if (!isDone) throw new Error('a call has not ended within ten simulated minutes');
    return promise;
  }

  /** Begins a call in the next client, and records how it ends. */
  async begin(call: Call, timeoutMs: number): Promise<void> {
    const turn = this.#turn++;
    const beganMs = this.timed.nowMs;
    const client = this.clients[turn % this.clients.length]!;
    const error = await call(client, `k${turn % KEYS}`, timeoutMs).then(
      () => null,
      (thrown: unknown) => thrown as TangaroaError,
    );
    this.ended.push({ beganMs, endedMs: this.timed.nowMs, error });
  }

  /** Makes `count` calls at once, and returns the errors of all calls so far. */
  async failuresOf(call: Call, count: number, timeoutMs = 30_000): Promise<readonly string[]> {
    await this.until(Promise.all(Array.from({ length: count }, () => this.begin(call, timeoutMs))));
    return this.ended.flatMap(({ error }) => error?.message ?? []);
  }

  /** Measures a closed loop with `inFlight` calls, after it has run for as long again. */
  async closedLoop(call: Call, inFlight: number, ms = 3_000) {
    let isOver = false;
    const loops = Array.from({ length: inFlight }, async () => {
      while (!isOver) await this.begin(call, 30_000);
    });
    await this.timed.run(ms);
    const figures = await this.#measure(() => this.timed.run(ms));
    isOver = true;
    await this.until(Promise.all(loops));
    return figures;
  }

  async offer(call: Call, perSecond: number, ms: number, timeoutMs = TIMEOUT_MS): Promise<void> {
    const { scheduler } = this.timed.world;
    let begun = 0;
    for (let atMs = TURN_MS; atMs <= ms; atMs += TURN_MS) {
      const due = Math.floor((atMs * perSecond) / 1_000) - begun;
      begun += due;
      if (due > 0)
        scheduler.after(atMs, () => {
          for (let i = 0; i < due; i++) void this.begin(call, timeoutMs);
        });
    }
    await this.timed.run(ms);
  }

  /** Measures a closed loop, offers twice `perSecond` for `peakMs`, and then 40 %. So all builds get equal rates. */
  async peak(
    call: Call,
    inFlight: number,
    perSecond: number,
    peakMs = 12_000,
  ): Promise<PeakReport> {
    const capacity = await this.closedLoop(call, inFlight);
    this.ended.length = 0;
    await this.offer(call, 0.4 * perSecond, 1_000);
    await this.offer(call, 2 * perSecond, peakMs / 3);
    const during = await this.#measure(() => this.offer(call, 2 * perSecond, (2 * peakMs) / 3));
    const calmMs = this.timed.nowMs;
    await this.offer(call, 0.4 * perSecond, TIMEOUT_MS + 3_000);
    await this.timed.run(TIMEOUT_MS + 1_000);
    const failed = this.ended.filter(({ error }) => error !== null);
    const unknown = failed.filter(({ error }) => error?.outcome === 'unknown');
    return {
      capacity: capacity.perSecond,
      share: during.perSecond / perSecond,
      frames: during.frames / capacity.frames,
      bytes: during.bytes / capacity.bytes,
      recoveryMs: failed.reduce((ms, { beganMs }) => Math.max(ms, beganMs - calmMs), 0),
      unknown: unknown.length / Math.max(1, failed.length),
      longestMs: this.ended.reduce((ms, one) => Math.max(ms, one.endedMs - one.beganMs), 0),
      elections: this.timed.elections,
    };
  }

  /** The successful calls a second during `run`, and the frames and bytes for each. */
  async #measure(run: () => Promise<unknown>) {
    const [sinceMs, from, before] = [this.timed.nowMs, this.ended.length, { ...this.traffic }];
    await run();
    const succeeded = this.ended.slice(from).filter(({ error }) => error === null).length;
    return {
      perSecond: (1_000 * succeeded) / (this.timed.nowMs - sinceMs),
      frames: (this.traffic.frames - before.frames) / succeeded,
      bytes: (this.traffic.bytes - before.bytes) / succeeded,
    };
  }
}

export const get: Call = (client, key, timeoutMs) => client.get(key, { timeoutMs });

export const localGet: Call = (client, key, timeoutMs) =>
  client.get(key, { timeoutMs, consistency: 'local' });

export const scan: Call = (client, _, timeoutMs) =>
  client.scanPage({ prefix: 'k' }, { timeoutMs, limit: 5 });

export function put(valueBytes: number): Call {
  const value = new Uint8Array(valueBytes);
  return (client, key, timeoutMs) => client.put(key, value, { timeoutMs });
}

/** Makes the calls in turn. */
export function mix(...calls: readonly Call[]): Call {
  let turn = 0;
  return (...args) => calls[turn++ % calls.length]!(...args);
}
