/** A cluster of a run: real nodes over simulated links, and the actions on them. */
import { Random } from '../../../base/random.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import { remove, replaceVoters, standBy } from '../../simulator/changes/next-node-change.ts';
import type { NodeChange } from '../../simulator/changes/next-node-change.ts';
import type { SimNode } from '../../simulator/node/node.ts';
import type { Runtime } from '../../simulator/runtime.ts';
import { World } from '../../simulator/world.ts';
import type { ProtocolName } from '../../../wire/protocol.ts';
import { PageClient } from './page-client.ts';
import { planOf } from './plan.ts';
import type { ClientView } from './scene.ts';
import { leaderIn } from './scene.ts';
import type { Action, Lie, Setup } from './setup.ts';
import { CLIENTS } from './setup.ts';
import { Watcher } from './watcher.ts';

/** The additional delay of messages on a slow link. */
const SLOW_MS = 150;

export class Cluster {
  readonly protocol: ProtocolName;
  readonly watcher: Watcher;
  readonly #world: World;
  readonly #random: Random;
  readonly #clients: PageClient[] = [];
  /** The attacks that are active now. */
  readonly #lying = new Set<Lie>();
  readonly #lies: readonly Lie[];
  readonly #cut = new Set<string>();
  readonly #slow = new Set<string>();

  /** `lies` lists all attacks that will ever start in this run. */
  constructor(setup: Setup, protocol: ProtocolName, lies: readonly Lie[], runtime: Runtime) {
    this.protocol = protocol;
    this.#lies = lies;
    this.#random = new Random(setup.seed);
    const plan = planOf(setup, protocol, lies, (lie) => this.#lying.has(lie));
    this.#world = new World(plan, this.#random.fork(), runtime, {
      isChecked: false,
      traitorRandom: this.#random.fork(),
      makeClient: (id, deps) => {
        const client = new PageClient(id, deps, () => leaderIn(this.watcher.scene())?.id ?? null);
        this.#clients.push(client);
        return client;
      },
    });
    this.#world.network.faults = plan.network;
    this.watcher = new Watcher(this.#world, {
      nameOf: (id) => CLIENTS[this.#clients.findIndex((client) => client.id === id)] ?? id,
      clients: () => this.#clients.map(viewOf),
      isLying: (node) => [...this.#lying].some((lie) => lie.node === node && this.#isArmed(lie)),
      links: () => ({ cut: [...this.#cut].sort(), slow: [...this.#slow].sort() }),
    });
    for (const node of this.#world.nodes) node.start();
  }

  #isArmed(lie: Lie): boolean {
    return lie.attacks[this.protocol] !== null;
  }

  /** The time of the next event. */
  get nextMs(): number {
    return this.#world.scheduler.nextMs ?? Infinity;
  }

  /** Runs all events up to this time. */
  runTo(ms: number): Promise<void> {
    return this.#world.run(ms);
  }

  /** Whether the cluster can apply this action. It can only start attacks that were passed to its constructor. */
  knows(action: Action): boolean {
    return action.type !== 'lie' || this.#lies.includes(action);
  }

  /** Applies an action after all other events up to this time. */
  async act(action: Action, atMs: number): Promise<void> {
    const { scheduler } = this.#world;
    await this.runTo(atMs);
    scheduler.after(atMs - scheduler.nowMs, () => this.#do(action));
    await this.runTo(atMs);
  }

  #do(action: Action): void {
    switch (action.type) {
      case 'write':
        this.#client(action.client)?.write(action.key, action.value, action.node);
        break;
      case 'read':
        this.#client(action.client)?.read(action.key, action.node);
        break;
      case 'kill':
        this.#node(action.node)?.crash(this.#random);
        break;
      case 'restart':
        this.#node(action.node)?.start();
        break;
      case 'lie':
        this.#lying.add(action);
        break;
      case 'honest':
        for (const lie of this.#lying) if (lie.node === action.node) this.#lying.delete(lie);
        break;
      case 'add':
        this.#change(replaceVoters([], [action.node]));
        break;
      case 'standby':
        this.#change(standBy(action.node));
        break;
      case 'remove':
        this.#change(remove(action.node));
        break;
      case 'replace':
        this.#change(replaceVoters([action.nodes[0]], [action.nodes[1]]));
        break;
      default:
        this.#changeLinks(action);
    }
  }

  #changeLinks(
    action: Extract<Action, { type: 'cut' | 'mend' | 'slow' | 'split' | 'heal' }>,
  ): void {
    const { network, nodes } = this.#world;
    switch (action.type) {
      case 'cut':
        this.#cut.add(linkName(action.nodes));
        break;
      case 'slow':
        this.#slow.add(linkName(action.nodes));
        break;
      case 'mend':
        this.#cut.delete(linkName(action.nodes));
        this.#slow.delete(linkName(action.nodes));
        break;
      case 'split':
        for (const { id } of nodes)
          for (const inside of action.nodes)
            if (!action.nodes.includes(id)) this.#cut.add(linkName([inside, id]));
        break;
      case 'heal':
        this.#cut.clear();
        this.#slow.clear();
        break;
    }
    network.partition(new Set([...this.#cut].flatMap(bothWays)));
    network.lagMs = new Map([...this.#slow].flatMap(bothWays).map((pair) => [pair, SLOW_MS]));
  }

  #client(name: string): PageClient | undefined {
    return this.#clients[CLIENTS.findIndex((each) => each === name)];
  }

  #node(id: NodeId): SimNode | undefined {
    return this.#world.nodes.find((node) => node.id === id);
  }

  /** Changes the membership. Plain Raft does not support this. */
  #change(change: NodeChange): void {
    this.#world.clients.administrator?.conclude(change);
  }
}

function viewOf({ requests }: PageClient, number: number): ClientView {
  return { name: CLIENTS[number] as ClientView['name'], requests };
}

/** The name of a link, with the lower node name first. */
export function linkName([a, b]: readonly [NodeId, NodeId]): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

function bothWays(link: string): readonly string[] {
  const [a, b] = link.split('-');
  return [`${a}>${b}`, `${b}>${a}`];
}
