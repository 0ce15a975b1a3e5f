/** A simulated cluster whose last voter falls behind in one of the ways from which a node can catch up. */
import { Random } from '../../../src/base/random.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { positionOfKey } from '../../../src/storage/log-records.ts';
import type { TangaroaAttackDescriptor } from '../../../scripts/adversary/traitor.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import type { SimNode } from '../../../scripts/sim/simulator/node/node.ts';
import type { SimPlan } from '../../../scripts/sim/simulator/plan.ts';
import { faultlessPlan, FREQUENT_SNAPSHOTS } from '../faultless-cluster.ts';

export const NEEDS = ['entries', 'lost entries', 'a snapshot'] as const;
export type Need = (typeof NEEDS)[number];

export interface Traitors {
  /** Indexes from 0. The first node leads. */
  readonly nodes: readonly number[];
  readonly make: TangaroaAttackDescriptor['make'];
}

export const NO_TRAITORS: Traitors = { nodes: [], make: () => ({}) };

const SNAPSHOTS: NonNullable<SimPlan['snapshots']> = {
  ...FREQUENT_SNAPSHOTS,
  sizes: { ...FREQUENT_SNAPSHOTS.sizes, spacingBytesMin: 8_192 },
};

export class LaggingCluster {
  readonly world: SimCluster;
  readonly victim: SimNode;
  readonly client: TangaroaClient;
  readonly #need: Need;

  constructor(
    need: Need,
    { nodes, make }: Traitors = NO_TRAITORS,
    { isChecked = false, ...plan }: Partial<SimPlan> & { isChecked?: boolean } = {},
  ) {
    const attacks = [{ name: 'script', trigger: { type: 'always' } as const }];
    const traitors = nodes.map((node) => ({ node, attacks, twin: false, rollsBack: false }));
    const script = { tangaroa: { name: 'script', tries: '', make } };
    const world = new SimCluster(
      {
        ...faultlessPlan(),
        snapshots: need === 'a snapshot' ? SNAPSHOTS : null,
        traitors,
        ...plan,
      },
      new Random(1),
      { ...NODE_RUNTIME, scripts: new Map([['script', script as never]]) },
      { isChecked },
    );
    for (const node of world.nodes) node.start();
    const { clients } = world.genesis.configuration;
    this.client = openClientInSimulator(
      clients.find(({ id }) => world.kindOf(id) === 'honest')!.id,
      world,
    );
    this.world = world;
    this.victim = world.nodes.at(-1)!;
    this.#need = need;
  }

  /** Runs for `ms`, or until `isDone`. Returns the time that has passed. */
  async run(ms: number, isDone?: () => boolean): Promise<number> {
    const sinceMs = this.world.scheduler.nowMs;
    await this.world.run(sinceMs + ms, isDone);
    return this.world.scheduler.nowMs - sinceMs;
  }

  /** Writes one entry after another. */
  async write(entries: number): Promise<void> {
    let written = 0;
    void (async () => {
      for (; written < entries; written++)
        await this.client.put(`key ${written}`, 'v'.repeat(100), { timeoutMs: 60_000 });
    })();
    await this.run(60_000, () => written === entries);
    if (written < entries) throw new Error(`only ${written} of ${entries} writes succeeded`);
  }

  /** Leaves the victim stopped, and without so many entries. */
  async fallBehind(entries: number): Promise<this> {
    const { victim, world } = this;
    await this.run(1_000);
    if (this.#need !== 'lost entries') victim.crash(world.random);
    await this.write(entries + 1);
    await this.run(2_000);
    if (this.#need !== 'lost entries') return this;
    victim.crash(world.random);
    await this.run(100);
    const isLost = (index = 0): boolean => index > 2 && index <= 2 + entries;
    const { log } = victim.directory;
    await log.load((await log.image()).filter(([key]) => !isLost(positionOfKey(key)?.index)));
    return this;
  }

  /** How many entries the victim has yet to apply. */
  get lag(): number {
    const applied = (node: SimNode): number =>
      node.isReady ? (node.poll()?.core.applied ?? 0) : 0;
    return Math.max(...this.world.honestNodes.map(applied)) - applied(this.victim);
  }

  /** Starts the victim unless it runs, and returns how long it takes to catch up; Infinity beyond `withinMs`. */
  async catchUpMs(withinMs: number = 30_000): Promise<number> {
    if (!this.victim.up) this.victim.start();
    for (let ms = 0; ms < withinMs; ms += 100) {
      if (this.lag === 0) return ms;
      await this.run(100);
    }
    return Infinity;
  }
}
