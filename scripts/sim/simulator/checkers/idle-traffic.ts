/** V4: checks that traitors leave nothing behind that keeps the links between honest nodes busy. */
import { Random } from '../../../../src/base/random.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { decodePeerMessage } from '../../../../src/wire/peer.ts';
import { SimCluster, type SimClusterDeps } from '../cluster.ts';
import { withoutFaults } from '../faultless-plan.ts';
import { convergeOrThrow } from '../liveness.ts';
import { InvariantViolation } from './checker.ts';

/** In this time, the voters replace a traitor that led, unless their timeouts have backed off far. */
const SETTLE_MS = 5_000;
const WINDOW_MS = 60_000;
/** The traffic of the control repeats with each heartbeat, so a short sample is enough. */
const CONTROL_MS = 1_000;
const CONTROL_FACTOR = 1.5;
/** V4: a piece with 64 headers has about 7 KB. */
const SMALL_EVIDENCE_BYTES_MAX = 8_192;

interface Traffic {
  /** All bytes between nodes, except evidence. */
  bytes: number;
  readonly evidence: { readonly from: string; readonly isLarge: boolean }[];
}

/** Stops the traitors permanently, and watches the others for a minute. The clients must have paused. */
export async function assertIdleTraffic(world: SimCluster, runtime: SimClusterDeps): Promise<void> {
  removeTraitors(world);
  await world.run(world.scheduler.nowMs + SETTLE_MS);
  await convergeOrThrow(world);
  const nodes = world.honestNodes.map((node) => ({ node, held: node.status.evidence.length }));
  const { bytes, evidence } = await measure(world, WINDOW_MS);
  const usualBytes = await controlBytes(world, runtime);
  if (bytes > CONTROL_FACTOR * usualBytes)
    fail(`the nodes send ${bytes} bytes`, `a cluster that never had a traitor sends ${usualBytes}`);
  const peers = nodes.length - 1;
  for (const { node, held } of nodes) {
    const sent = evidence.filter(({ from }) => from === node.id);
    const large = sent.filter(({ isLarge }) => isLarge).length;
    const pieces = node.status.evidence.length;
    // A node that gets a piece late still passes it on to all peers, once.
    const broadcasts = (pieces - held) * peers;
    if (large > 1 + broadcasts)
      fail(`${node.id} sends ${large} large pieces of evidence`, `it may send ${1 + broadcasts}`);
    // The window may overlap two rounds.
    if (sent.length > 2 * pieces * peers + broadcasts)
      fail(`${node.id} sends ${sent.length} pieces of evidence`, `it has only ${pieces}`);
  }
}

function fail(found: string, expected: string): never {
  throw new InvariantViolation('idle traffic', `${found} in an idle minute, but ${expected}`);
}

/** Also cuts their links, because a restart may still be scheduled. */
function removeTraitors({ nodes, network, random }: SimCluster): void {
  const traitors = nodes.filter(({ isHonest }) => !isHonest);
  for (const traitor of traitors) traitor.crash(random);
  const links = traitors.flatMap(({ address: a }) =>
    nodes.flatMap(({ address: b }) => [`${a}>${b}`, `${b}>${a}`]),
  );
  network.partition(new Set(links));
  network.tap = null;
}

async function measure(world: SimCluster, forMs: number): Promise<Traffic> {
  const { network, scheduler, nodeIds, context } = world;
  const traffic: Traffic = { bytes: 0, evidence: [] };
  const { watch } = network;
  network.watch = (flight) => {
    watch?.(flight);
    const { from, to, frame } = flight;
    if (!nodeIds.includes(from as NodeId) || !nodeIds.includes(to as NodeId)) return;
    const decoded = decodePeerMessage(frame, context);
    if (decoded.ok && decoded.value.kind === 'evidence')
      traffic.evidence.push({ from, isLarge: frame.length > SMALL_EVIDENCE_BYTES_MAX });
    else traffic.bytes += frame.length;
  };
  await world.run(scheduler.nowMs + forMs - 1);
  network.watch = watch;
  return traffic;
}

/** What a new cluster with as many members sends in the window. */
async function controlBytes(
  { plan, history }: SimCluster,
  runtime: SimClusterDeps,
): Promise<number> {
  const nodes = history.configuration.members.length;
  const control = new SimCluster(
    { ...withoutFaults(plan), nodes, traitors: [], crashes: false },
    new Random(1),
    runtime,
    { isChecked: false },
  );
  for (const node of control.nodes) node.start();
  await runtime.settled();
  await control.run(CONTROL_MS);
  const { bytes } = await measure(control, CONTROL_MS);
  return (bytes * WINDOW_MS) / CONTROL_MS;
}
