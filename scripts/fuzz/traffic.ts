/**
 * Real traffic to mutate: frames between the nodes and clients of a simulated cluster, and the data that one node
 * stored. The cluster uses the real host, core, codec and log, and its seed makes it the same each time. A traitor
 * causes messages that honest nodes rarely send: suspicions, refusals, evidence, proofs.
 */
import { Random } from '../../src/base/random.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import { randomSimPlan } from '../sim/simulator/random-plan.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from '../sim/simulator/protocol-profiles.ts';
import { FEATURES_AFTER_RECORDED_SEEDS } from '../sim/simulator/features.ts';
import { FaultInjector } from '../sim/simulator/faults.ts';
import { nodeIdOfAddress } from '../sim/simulator/network.ts';
import { NO_PLAN_OVERRIDES, type SimPlan } from '../sim/simulator/plan.ts';
import { SimCluster } from '../sim/simulator/cluster.ts';
import { NODE_RUNTIME } from '../sim/node-runtime.ts';

export interface PeerFrame {
  readonly atMs: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly frame: Uint8Array;
}

export interface ClientFrame {
  readonly atMs: number;
  readonly node: NodeId;
  readonly client: ClientId;
  readonly frame: Uint8Array;
}

export interface RecordedTraffic {
  readonly world: SimCluster;
  readonly peers: readonly PeerFrame[];
  readonly toNodes: readonly ClientFrame[];
  readonly toClients: readonly ClientFrame[];
  /** The faults that happened during the recording, and their numbers. */
  readonly exercised: FaultInjector['exercised'];
}

/** With this seed, the node that the fuzzer replaces follows over half of the traffic, in both protocols. */
const SEED = 20_272;
const STORM_MS = 4_000;
const FRAMES_MAX = 12_000;

/** Four nodes, two clients, and one client that breaks the rules. Most targets use this cluster. */
export function planOf(protocol: ProtocolName, attacks: readonly string[] | null): SimPlan {
  const plan = randomSimPlan(SEED, {
    ...NO_PLAN_OVERRIDES,
    protocol,
    nodes: 4,
    traitors: protocol === 'tangaroa' ? 1 : 0,
    attacks,
    stormMs: STORM_MS,
    without: FEATURES_AFTER_RECORDED_SEEDS,
  });
  return {
    ...plan,
    clients: 2,
    programs: 0,
    faultyClients: protocol === 'tangaroa' ? 1 : 0,
    areBesideNodes: false,
    changes: null,
    snapshots: null,
    etcd: null,
    thinkMsMax: 40,
    // The traitor has the highest id, so all others dial it, and it leads last.
    traitors: plan.traitors.map((traitor) => ({ ...traitor, node: 3, twin: false })),
    diskFailures: false,
    clockJumps: false,
    skewMs: 0,
    driftPpm: 0,
  };
}

async function record(protocol: ProtocolName): Promise<RecordedTraffic> {
  const { catalogue: arsenal } = SIM_SETTINGS_BY_PROTOCOL[protocol];
  const attacks = protocol === 'tangaroa' ? arsenal.attacks.map(({ name }) => name) : null;
  const random = new Random(SEED);
  const world = new SimCluster(planOf(protocol, attacks), random, NODE_RUNTIME);
  const peers: PeerFrame[] = [];
  const toNodes: ClientFrame[] = [];
  const toClients: ClientFrame[] = [];
  const { network, scheduler } = world;
  const overheard = network.tap;
  network.tap = (from, to, frame) => {
    overheard?.(from, to, frame);
    if (peers.length < FRAMES_MAX)
      peers.push({
        atMs: scheduler.nowMs,
        from: nodeIdOfAddress(from),
        to: nodeIdOfAddress(to),
        frame,
      });
  };
  for (const node of world.nodes) {
    const deliver = node.clientFrame.bind(node);
    node.clientFrame = (client, frame) => {
      toNodes.push({ atMs: scheduler.nowMs, node: node.id, client, frame });
      deliver(client, frame);
    };
  }
  const answer = world.sendToClient.bind(world);
  world.sendToClient = (node, client, frame) => {
    toClients.push({ atMs: scheduler.nowMs, node, client, frame });
    answer(node, client, frame);
  };
  for (const node of world.nodes) node.start();
  for (const client of world.clients.honest) client.resume();
  const { exercised } = new FaultInjector(world, random.fork(), STORM_MS);
  await world.run(STORM_MS);
  return { world, peers, toNodes, toClients, exercised };
}

const recorded = new Map<ProtocolName, Promise<RecordedTraffic>>();

/** Records the traffic once in a process. */
export function trafficOf(protocol: ProtocolName): Promise<RecordedTraffic> {
  const known = recorded.get(protocol);
  if (known !== undefined) return known;
  const traffic = record(protocol);
  recorded.set(protocol, traffic);
  return traffic;
}

/** Picks a number of frames of each kind, spread over the whole run. The second byte is the kind. */
export function sampleFrames(
  frames: readonly { readonly frame: Uint8Array }[],
  each: number,
): Uint8Array[] {
  const byKind = new Map<number, Uint8Array[]>();
  for (const { frame } of frames) {
    const kind = frame[1] ?? 0;
    const known = byKind.get(kind);
    if (known === undefined) byKind.set(kind, [frame]);
    else known.push(frame);
  }
  return [...byKind.values()].flatMap((of) => {
    const step = Math.max(1, Math.floor(of.length / each));
    return of.filter((_, i) => i % step === 0).slice(0, each);
  });
}
