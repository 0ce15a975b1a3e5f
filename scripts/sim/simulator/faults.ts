/** Injects the faults of the plan during the fault phase of a run (the "storm"), at times that the seed determines. */
import type { Random } from '../../../src/base/random.ts';
import { NO_NETWORK_FAULTS, type ProcessAddress } from './network.ts';
import type { SimNode } from './node/node.ts';
import type { SimCluster } from './cluster.ts';

/** The kinds of faults. A run counts each kind, so that one that never occurs is noticed. */
export type FaultKind =
  | 'crashes'
  | 'blackouts'
  | 'partitions'
  | 'flaps'
  | 'isolations'
  | 'clock jumps'
  | 'clock stops'
  | 'disk failures'
  | 'slow disks'
  | 'old disks'
  | 'absences'
  | 'directed endings'
  | 'lost states'
  | 'damaged logs'
  | 'resignations';

export class FaultInjector {
  readonly exercised: Map<FaultKind, number> = new Map<FaultKind, number>();
  readonly #world: SimCluster;
  readonly #random: Random;
  readonly #untilMs: number;

  constructor(world: SimCluster, random: Random, untilMs: number) {
    this.#world = world;
    this.#random = random;
    this.#untilMs = untilMs;
    world.network.faults = world.plan.network;
    this.#start();
  }

  #start(): void {
    const { plan, nodes } = this.#world;
    const random = this.#random;
    this.#injectPeriodically(plan.crashes, 2_500, 'crashes', () => this.#crash(random.pick(nodes)));
    this.#injectPeriodically(plan.crashes && random.chance(1, 3), 10_000, 'blackouts', () => {
      for (const node of nodes) this.#crash(node);
    });
    this.#injectPeriodically(plan.partitions, 3_000, 'partitions', () => this.#partition());
    this.#injectPeriodically(plan.flapping, 150, 'flaps', () => {
      if (random.chance(1, 2)) this.#partition();
      else this.#world.network.partition(new Set());
    });
    this.#injectPeriodically(plan.isolations, 600, 'isolations', () => this.#isolate());
    this.#injectPeriodically(plan.clockJumps, 4_000, 'clock jumps', () => {
      random.pick(nodes).clock.skewMs += random.pick([-3_600_000, -500, 500, 8_000]);
    });
    this.#injectPeriodically(plan.clockStops, 4_000, 'clock stops', () =>
      random.pick(nodes).clock.stop(random.pick([100, 1_000, 8_000])),
    );
    this.#injectPeriodically(plan.diskFailures, 6_000, 'disk failures', () =>
      random.pick(nodes).failDisk(random.pick(['full', 'torn'])),
    );
    this.#injectPeriodically(plan.slowDisks, 4_000, 'slow disks', () =>
      this.#slowDown(random.pick(nodes)),
    );
    this.#injectPeriodically(plan.resigns, 2_000, 'resignations', () => this.#resign());
    const honest = this.#world.honestNodes;
    this.#injectPeriodically(plan.snapshots !== null, 4_000, 'absences', () =>
      this.#keepDown(random.pick(honest)),
    );
    this.#injectPeriodically(plan.snapshots?.losesStates === true, 4_000, 'lost states', () =>
      this.#loseState(random.pick(honest)),
    );
    const isDamaged = plan.snapshots?.damagesLogs === true && plan.nodes > 1;
    this.#injectPeriodically(isDamaged, 2_000, 'damaged logs', () =>
      this.#damageLog(honest[0] as SimNode),
    );
    for (const node of nodes)
      if (this.#rollsBack(node))
        this.#injectPeriodically(true, 5_000, 'old disks', () => this.#rollBack(node));
  }

  #injectPeriodically(enabled: boolean, everyMs: number, kind: FaultKind, act: () => void): void {
    if (!enabled) return;
    const { scheduler } = this.#world;
    const again = (): void => {
      if (scheduler.nowMs >= this.#untilMs) return;
      this.exercised.set(kind, (this.exercised.get(kind) ?? 0) + 1);
      act();
      scheduler.after(this.#random.below(2 * everyMs), again);
    };
    scheduler.after(this.#random.below(2 * everyMs), again);
  }

  #crash(node: SimNode): void {
    if (!node.up) return;
    const { plan, scheduler } = this.#world;
    const downMs = this.#random.pick([1, 100, 1_000, 4_000]);
    const go = (): void => {
      node.crash(this.#random);
      scheduler.after(downMs, () => node.start());
    };
    if (plan.crashInside) node.interrupt(this.#random.below(6), go);
    else go();
  }

  /** Keeps a node down long enough for the others to delete the entries that it needs next. */
  #keepDown(node: SimNode): void {
    node.crash(this.#random);
    this.#world.scheduler.after(this.#random.between(1_000, 8_000), () => node.start());
  }

  /**
   * Crashes a node and deletes its state machine's data. The first honest node may also lose its snapshot parts, if
   * other voters have them.
   */
  #loseState(node: SimNode): void {
    const { honestNodes, scheduler, history } = this.#world;
    if (!node.up) return;
    node.crash(this.#random);
    // A sole voter keeps its snapshot parts, because no other node has a copy.
    const isFirstOfMany = node === honestNodes[0] && history.configuration.voters.length > 1;
    node.loseState(isFirstOfMany && this.#random.chance(1, 2));
    scheduler.after(this.#random.pick([100, 4_000]), () => node.start());
  }

  /** Crashes a node and damages its log. A sole voter is spared, because no other node could supply the lost entry. */
  #damageLog(node: SimNode): void {
    if (!node.up || this.#world.history.configuration.voters.length === 1) return;
    node.crash(this.#random);
    node.damageLog(this.#random.fork());
    this.#world.scheduler.after(this.#random.pick([100, 4_000]), () => node.start());
  }

  /** Asks a random node to resign, usually a leader. Any other node resigns once it becomes leader. */
  #resign(): void {
    const { nodes } = this.#world;
    const leaders = nodes.filter(({ status }) => status.role === 'leader');
    const asked = leaders.length > 0 && this.#random.chance(2, 3) ? leaders : nodes;
    this.#random.pick(asked).resign();
  }

  /** Isolates a leader while it is sending messages, until the other nodes have probably elected another leader. */
  #isolate(): void {
    const leaders = this.#world.nodes.filter(({ status }) => status.role === 'leader');
    if (leaders.length === 0) return;
    const leader = this.#random.pick(leaders);
    leader.interrupt(this.#random.below(this.#world.nodes.length), () => this.#cutOff(leader));
  }

  /** Isolates the leader alone, or with a few followers. */
  #cutOff(leader: SimNode): void {
    const { network, nodes, plan, scheduler, genesis } = this.#world;
    const inside = new Set([leader.address]);
    const few = this.#random.below(Math.ceil(nodes.length / 2));
    for (let i = 0; i < few; i++) inside.add(this.#random.pick(nodes).address);
    network.partition(this.#between(inside, plan.oneWay));
    const { electionTimeoutMs } = genesis.configuration.parameters;
    const forMs = electionTimeoutMs + this.#random.below(4 * electionTimeoutMs);
    scheduler.after(forMs, () => network.partition(new Set()));
  }

  /**
   * Returns the links between the nodes in `inside` and all others. With `isOneWay`, each direction of a link is
   * included at random.
   */
  #between(inside: ReadonlySet<ProcessAddress>, isOneWay: boolean): ReadonlySet<string> {
    const cut = new Set<string>();
    for (const { address: a } of this.#world.nodes)
      for (const { address: b } of this.#world.nodes) {
        if (!inside.has(a) || inside.has(b)) continue;
        if (!isOneWay || this.#random.chance(1, 2)) cut.add(`${a}>${b}`);
        if (!isOneWay || this.#random.chance(1, 2)) cut.add(`${b}>${a}`);
      }
    return cut;
  }

  #slowDown(node: SimNode): void {
    const { plan, scheduler } = this.#world;
    node.syncMsMax = this.#random.between(100, 2_000);
    scheduler.after(this.#random.below(3_000), () => (node.syncMsMax = plan.syncMsMax));
  }

  #rollsBack(node: SimNode): boolean {
    const { plan, nodeIds } = this.#world;
    return plan.traitors.some(({ node: at, rollsBack }) => rollsBack && nodeIds[at] === node.id);
  }

  /** Copies a traitor's disk, or restarts the traitor from the last copy. */
  #rollBack(node: SimNode): void {
    if (!node.up) return;
    if (this.#random.chance(1, 2)) return node.backUp();
    node.crash(this.#random);
    node.directory.rollBack();
    this.#world.scheduler.after(100, () => node.start());
  }

  /** Cuts the network into two parts, or cuts single links or directions, for a while. */
  #partition(): void {
    const { network, nodes, plan } = this.#world;
    const random = this.#random;
    const cut = new Set<string>();
    const addresses = nodes.map(({ address }) => address);
    const side = new Set(addresses.filter(() => random.chance(1, 2)));
    const byLink = random.chance(1, 3);
    for (const a of addresses) {
      for (const b of addresses) {
        if (a === b) continue;
        const apart = byLink ? random.chance(1, 4) : side.has(a) !== side.has(b);
        if (!apart) continue;
        cut.add(`${a}>${b}`);
        if (!plan.oneWay) cut.add(`${b}>${a}`);
      }
    }
    network.partition(cut);
  }
}

/** Ends all faults: links are restored, clocks agree, and all disks and nodes work. Attacks continue. */
export function healAllFaults(world: SimCluster): void {
  const { healedDelayMsMax } = world.plan;
  world.network.faults = {
    ...NO_NETWORK_FAULTS,
    // A slow network delays every frame, so that no election succeeds through a few lucky fast frames.
    delayMsMin: Math.max(1, Math.floor(healedDelayMsMax / 2) - 10),
    delayMsMax: healedDelayMsMax,
  };
  world.network.partition(new Set());
  for (const node of world.nodes) {
    node.clearFaults();
    if (!node.up) node.start();
  }
}
