/** A simulated cluster with real clients, in which a test decides how long each frame takes. */
import { Random } from '../../src/base/random.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { tickIntervalMs } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import type { TangaroaState } from '../../src/consensus/tangaroa/state.ts';
import { RoundTripTimer } from '../../src/network/connection.ts';
import { TICKS_PER_PING } from '../../src/replica/replica.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { NO_NETWORK_FAULTS, type LatencyModel } from '../../scripts/sim/simulator/network.ts';
import { NO_PLAN_OVERRIDES, type SimPlan } from '../../scripts/sim/simulator/plan.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

export interface FrameHop {
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
  readonly sentMs: number;
  readonly kind: PeerMessage['kind'] | 'ping' | 'request' | 'reply';
}

/** Returns how long a frame takes. */
export type FrameDelay = (hop: FrameHop) => number;

export const HOP_MS = 1;
/** By then, a leader is elected and all clients are linked. */
const SETTLED_MS = 1_000;

export class TimedCluster implements LatencyModel {
  readonly world: SimCluster;
  readonly clientIds: readonly string[];
  delay: FrameDelay = () => HOP_MS;
  /** The highest accumulated delay of a leader at any honest voter (S5). */
  debtMsMax = 0;
  readonly #timers = new Map<string, RoundTripTimer>();
  #libraries: readonly TangaroaClient[] = [];
  #answers: { readonly client: number; readonly atMs: number; readonly tookMs: number }[] = [];

  constructor(overrides: Partial<SimPlan> = {}) {
    const drawn = randomSimPlan(1, {
      ...NO_PLAN_OVERRIDES,
      nodes: overrides.nodes ?? 4,
      traitors: 0,
    });
    const quick = {
      syncMsMax: 1,
      skewMs: 0,
      driftPpm: 0,
      network: NO_NETWORK_FAULTS,
      batchesWait: true,
    };
    const none = { programs: 0, faultyClients: 0, etcd: null, changes: null, snapshots: null };
    const plan = { ...drawn, ...quick, ...none, clients: 1, ...overrides };
    // The checkers would take most of the time. Random seeds run the same rules under them.
    this.world = new SimCluster(plan, new Random(1), NODE_RUNTIME, { isChecked: false });
    const { clients } = this.world.genesis.configuration;
    this.clientIds = clients.flatMap(({ id }) => (this.world.kindOf(id) === 'honest' ? [id] : []));
    this.world.network.shaper = this;
  }

  /** Starts the nodes, and returns their idle clients. */
  async open(settledMs = SETTLED_MS): Promise<readonly TangaroaClient[]> {
    const { world } = this;
    for (const node of world.nodes) node.start();
    this.#ping();
    this.#libraries = this.clientIds.map((id) => openClientInSimulator(id as never, world));
    await this.run(settledMs);
    return this.#libraries;
  }

  /** Starts the nodes, and then the clients. Each has one put of `valueBytes` in flight. */
  async start(valueBytes = 5, settledMs = SETTLED_MS): Promise<this> {
    await this.open(settledMs);
    const value = 'x'.repeat(valueBytes);
    for (const [client, library] of this.#libraries.entries())
      void (async () => {
        for (;;) {
          const sentMs = this.nowMs;
          await library.put(`key ${client}`, value, { timeoutMs: 60_000 });
          this.#answers.push({ client, atMs: this.nowMs, tookMs: this.nowMs - sentMs });
        }
      })();
    return this;
  }

  /** Kills a node. Simulated connections only close when they are used, so the clients use them. */
  kill(node: NodeId): void {
    this.world.node(node).crash(new Random(1));
    for (const library of this.#libraries) void library.statusAll();
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs;
  }

  /** The elections after the first one. */
  get elections(): number {
    return this.world.elections.size - 1;
  }

  get leader(): NodeId | undefined {
    return this.world.nodes.find((node) => node.up && node.status.role === 'leader')?.id;
  }

  /** The causes for which voters replaced slow leaders, such as `n1 disk`. */
  get findings(): readonly string[] {
    const all = this.world.nodes.flatMap((node) => node.poll()?.slowLeaders ?? []);
    return [...new Set(all.map(({ leader, cause }) => `${leader} ${cause}`))].sort();
  }

  get states(): readonly TangaroaState[] {
    if (this.world.plan.protocol === 'raft') return [];
    return this.world.honestNodes.flatMap(({ core }) =>
      core ? [core.core.state as TangaroaState] : [],
    );
  }

  /** Runs for `ms`, or until `isDone`. Returns the time that has passed. */
  async run(ms: number, isDone = (): boolean => false): Promise<number> {
    const sinceMs = this.nowMs;
    await this.world.run(sinceMs + ms, () => {
      this.debtMsMax = Math.max(this.debtMsMax, ...this.states.map((s) => s.timing.debtMs));
      return isDone();
    });
    return this.nowMs - sinceMs;
  }

  /** Runs for `ms`, and returns the figures of one client, or of all. `pauseMs`: the longest time without an answer. */
  async measure(ms: number, client?: number) {
    this.#answers = [];
    const sinceMs = this.nowMs;
    await this.run(ms);
    const answers = this.#answers.filter((each) => client === undefined || each.client === client);
    const times = [sinceMs, ...answers.map(({ atMs }) => atMs), this.nowMs];
    return {
      perSecond: (1_000 * answers.length) / ms,
      meanMs: answers.reduce((sum, { tookMs }) => sum + tookMs, 0) / answers.length,
      pauseMs: Math.max(...times.slice(1).map((atMs, at) => atMs - (times[at] ?? 0))),
    };
  }

  delayMs({ from, to, frame }: Parameters<LatencyModel['delayMs']>[0]): number {
    const { nodeIds, context } = this.world;
    const isNode = (id: string): boolean => nodeIds.includes(id as never);
    return this.delay({
      from,
      to,
      bytes: frame.length,
      sentMs: this.nowMs,
      get kind() {
        if (!isNode(from)) return 'request';
        if (!isNode(to)) return 'reply';
        const decoded = decodePeerMessage(frame, context);
        if (!decoded.ok) throw new Error(decoded.reason);
        return decoded.value.kind;
      },
    });
  }

  roundTripMs(from: string, to: string): number | undefined {
    return this.#timers.get(`${from}>${to}`)?.roundTripMs(this.nowMs);
  }

  /** All nodes ping each other as often as real ones do. */
  #ping(): void {
    const { scheduler, nodeIds, genesis } = this.world;
    const carry = (from: string, to: string, arrive: () => void): void =>
      scheduler.after(
        this.delay({ from, to, bytes: 14, sentMs: this.nowMs, kind: 'ping' }),
        arrive,
      );
    for (const from of nodeIds)
      for (const to of nodeIds.filter((id) => id !== from)) {
        const timer = this.#timers.get(`${from}>${to}`) ?? new RoundTripTimer();
        this.#timers.set(`${from}>${to}`, timer);
        const nonce = timer.ping(this.nowMs);
        if (nonce === null) continue;
        carry(from, to, () => carry(to, from, () => timer.pong(nonce, this.nowMs)));
      }
    scheduler.after(TICKS_PER_PING * tickIntervalMs(genesis.configuration.parameters), () =>
      this.#ping(),
    );
  }
}

/** Everything that a node sends takes `ms` longer. */
export function senderDelay(node: string, ms: number): FrameDelay {
  return ({ from }) => HOP_MS + (from === node ? ms : 0);
}

/** A node reads and sends only in the last `runMs` of every period. */
export function throttlingDelay(
  node: () => string | undefined,
  periodMs: number,
  runMs: number,
): FrameDelay {
  const waitMs = (id: string, atMs: number): number =>
    id === node() ? Math.max(0, periodMs - runMs - (atMs % periodMs)) : 0;
  return ({ from, to, sentMs }) => {
    const arrivedMs = sentMs + waitMs(from, sentMs) + HOP_MS;
    return arrivedMs + waitMs(to, arrivedMs) - sentMs;
  };
}

/** Frames queue in the order of their sending. `queueOf` names the queue of a frame, or null for none. */
export function queueingDelay(
  queueOf: (hop: FrameHop) => string | null,
  serviceMs: (hop: FrameHop) => number,
): FrameDelay {
  const freeAtMs = new Map<string, number>();
  return (hop) => {
    const queue = queueOf(hop);
    if (queue === null) return HOP_MS;
    const doneMs = Math.max(hop.sentMs, freeAtMs.get(queue) ?? 0) + serviceMs(hop);
    freeAtMs.set(queue, doneMs);
    return Math.floor(doneMs - hop.sentMs) + HOP_MS;
  };
}

/** The time of a frame on a link of so many Mbit/s. */
export function transmissionTime(mbits: number): (hop: FrameHop) => number {
  return ({ bytes }) => bytes / (125 * mbits);
}

/** Nodes get requests, also forwarded ones, only after `ms(hop)`. They do everything else in time. */
export function requestDelay(nodes: readonly string[], ms: (hop: FrameHop) => number): FrameDelay {
  return (hop) => {
    const isHeld = nodes.includes(hop.to) && (hop.kind === 'request' || hop.kind === 'forward');
    return HOP_MS + (isHeld ? ms(hop) : 0);
  };
}
