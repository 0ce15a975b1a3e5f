/** One of the playground's clusters: real nodes on a simulated network, to which the user's actions are applied. */
import { Random } from '../../../src/base/random.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import {
  removeNodeFromCluster,
  replaceVoters,
  addNodeAsStandby,
  type MembershipChanger,
} from '../../sim/simulator/changes/next-node-change.ts';
import type { SimNode } from '../../sim/simulator/node/node.ts';
import type { SimRuntime } from '../../sim/simulator/runtime.ts';
import { SimCluster } from '../../sim/simulator/cluster.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { attacksAfter } from './active-attacks.ts';
import { PlaygroundClient } from './page-client.ts';
import { buildPlaygroundPlan } from './plan.ts';
import { findLeaderView, formatLinkName, type ClientView } from './scene.ts';
import {
  CLIENT_NAMES,
  type PlaygroundAction,
  type StartAttackAction,
  type PlaygroundSetup,
} from './setup.ts';
import { ClusterRecorder } from './recorder.ts';

const SLOW_LINK_LAG_MS = 150;

export class PlaygroundCluster {
  readonly protocol: ProtocolName;
  readonly recorder: ClusterRecorder;
  readonly #world: SimCluster;
  readonly #random: Random;
  readonly #clients: PlaygroundClient[] = [];
  #activeLies: readonly StartAttackAction[] = [];
  /** The nodes that have lied in this cluster. */
  readonly #liars = new Set<NodeId>();
  readonly #lies: readonly StartAttackAction[];
  readonly #cut = new Set<string>();
  readonly #slow = new Set<string>();

  /** `lies` lists all attacks that will ever start in this run. */
  constructor(
    setup: PlaygroundSetup,
    protocol: ProtocolName,
    lies: readonly StartAttackAction[],
    runtime: SimRuntime,
  ) {
    this.protocol = protocol;
    this.#lies = lies;
    this.#random = new Random(setup.seed);
    const plan = buildPlaygroundPlan(setup, protocol, lies, (lie) =>
      this.#activeLies.includes(lie),
    );
    this.#world = new SimCluster(plan, this.#random.fork(), runtime, {
      isChecked: false,
      observer: {
        executed: (node, entry, outcomes) =>
          this.recorder.record.commits.addExecuted(
            this.#world.scheduler.nowMs,
            node,
            entry,
            outcomes,
          ),
        applied: () => undefined,
      },
      traitorRandom: this.#random.fork(),
      makeClient: (id, deps) => {
        const client = new PlaygroundClient(id, {
          ...deps,
          leader: () => findLeaderView(this.recorder.scene())?.id ?? null,
        });
        this.#clients.push(client);
        return client;
      },
    });
    this.#world.network.faults = plan.network;
    this.recorder = new ClusterRecorder(this.#world, {
      nameOf: (id) => CLIENT_NAMES[this.#clients.findIndex((client) => client.id === id)] ?? id,
      clients: () => this.#clients.map(viewOf),
      attacksOf: (node) =>
        this.#activeLies.flatMap((lie) => (lie.node === node ? (lie.attacks[protocol] ?? []) : [])),
      hasLied: (node) => this.#liars.has(node),
      links: () => ({ cut: [...this.#cut].sort(), slow: [...this.#slow].sort() }),
    });
    for (const node of this.#world.nodes) node.start();
    this.recorder.capture();
  }

  get nextMs(): number {
    return this.#world.scheduler.nextMs ?? Infinity;
  }

  runTo(ms: number): Promise<void> {
    return this.#world.run(ms);
  }

  /** Whether the cluster can apply this action. It can only start attacks that were passed to its constructor. */
  supports(action: PlaygroundAction): boolean {
    return action.type !== 'lie' || this.#lies.includes(action);
  }

  /** Applies an action after all other events up to this time. */
  async act(action: PlaygroundAction, atMs: number): Promise<void> {
    const { scheduler } = this.#world;
    await this.runTo(atMs);
    scheduler.after(atMs - scheduler.nowMs, () => this.#do(action));
    await this.runTo(atMs);
  }

  #do(action: PlaygroundAction): void {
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
      case 'end':
      case 'honest':
        this.#activeLies = attacksAfter(this.#activeLies, action);
        if (action.type === 'lie' && action.attacks[this.protocol] !== null)
          this.#liars.add(action.node);
        break;
      case 'add':
        this.#change(replaceVoters([], [action.node]));
        break;
      case 'standby':
        this.#change(addNodeAsStandby(action.node));
        break;
      case 'remove':
        this.#change(removeNodeFromCluster(action.node));
        break;
      case 'replace':
        this.#change(replaceVoters([action.nodes[0]], [action.nodes[1]]));
        break;
      default:
        this.#changeLinks(action);
    }
  }

  #changeLinks(
    action: Extract<PlaygroundAction, { type: 'cut' | 'mend' | 'slow' | 'split' | 'heal' }>,
  ): void {
    const { network, nodes } = this.#world;
    switch (action.type) {
      case 'cut':
        this.#cut.add(formatLinkName(action.nodes));
        break;
      case 'slow':
        this.#slow.add(formatLinkName(action.nodes));
        break;
      case 'mend':
        this.#cut.delete(formatLinkName(action.nodes));
        this.#slow.delete(formatLinkName(action.nodes));
        break;
      case 'split':
        for (const { id } of nodes)
          for (const inside of action.nodes)
            if (!action.nodes.includes(id)) this.#cut.add(formatLinkName([inside, id]));
        break;
      case 'heal':
        this.#cut.clear();
        this.#slow.clear();
        break;
    }
    network.partition(new Set([...this.#cut].flatMap(bothWays)));
    network.lagMs = new Map(
      [...this.#slow].flatMap(bothWays).map((pair) => [pair, SLOW_LINK_LAG_MS]),
    );
  }

  #client(name: string): PlaygroundClient | undefined {
    return this.#clients[CLIENT_NAMES.findIndex((each) => each === name)];
  }

  #node(id: NodeId): SimNode | undefined {
    return this.#world.nodes.find((node) => node.id === id);
  }

  /** Changes the membership. This does nothing in the plain Raft cluster, which has no administrator. */
  #change(change: MembershipChanger): void {
    this.#world.clients.administrator?.conclude(change);
  }
}

function viewOf({ requests }: PlaygroundClient, number: number): ClientView {
  return { name: CLIENT_NAMES[number] as ClientView['name'], requests };
}

function bothWays(link: string): readonly string[] {
  const [a, b] = link.split('-');
  return [`${a}>${b}`, `${b}>${a}`];
}
