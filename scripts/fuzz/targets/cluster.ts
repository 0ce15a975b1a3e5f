/**
 * A whole simulated cluster. The fuzzer changes the frames of its first leader, and signs them with the leader's key.
 * Everything that the simulator checks must hold: agreement, execution exactly once, memory limits, links between
 * honest parties, and an answer for every honest client.
 */
import { Random } from '../../../src/base/random.ts';
import { assertLiveness, hasClusterConverged } from '../../sim/simulator/liveness.ts';
import { NO_NETWORK_FAULTS } from '../../sim/simulator/network.ts';
import { SimCluster } from '../../sim/simulator/cluster.ts';
import { NODE_RUNTIME } from '../../sim/node-runtime.ts';
import { otherFuzzCluster, otherClusterPlan } from '../fuzz-cluster.ts';
import { BYTE_MUTATIONS } from '../mutate.ts';
import { resealFrame } from '../reseal.ts';
import type { FuzzTarget, FuzzVerdict } from '../target.ts';
import { semanticMutation } from '../semantic-mutation.ts';

const TRAITOR = 'n1';
const STORM_MS = 700;

/** Changes `share` of 256 frames. The seed determines how. */
function meddler(
  world: SimCluster,
  share: number,
  seed: number,
): (frame: Uint8Array) => Uint8Array {
  const { context, stolenKeys } = otherFuzzCluster();
  const random = new Random(seed);
  const lie = semanticMutation(context, {
    ...stolenKeys,
    // Nodes are right to execute what the fuzzer signs with the faulty client's key.
    onRequestSigned: (digest) => world.checkers.requests.asked(digest, 'a request of the fuzzer'),
  });
  const seen: Uint8Array[] = [];
  return (frame) => {
    if (seen.length < 400) seen.push(frame);
    if (random.below(256) >= share) return frame;
    const other = (): Uint8Array => random.pick(seen);
    if (random.chance(1, 8)) return other();
    const change = random.chance(1, 3) ? random.pick(BYTE_MUTATIONS) : lie;
    const changed = change(frame, random, other) ?? frame;
    return random.chance(7, 8) ? resealFrame(changed, stolenKeys) : changed;
  };
}

/** The first byte is the share of frames that are changed; the others are the seed. */
async function run(input: Uint8Array): Promise<FuzzVerdict> {
  const [share = 0, ...seed] = input.subarray(0, 5);
  const world = new SimCluster(otherClusterPlan(), new Random(7), NODE_RUNTIME);
  const meddle = meddler(
    world,
    share,
    seed.reduce((sum, byte) => 256 * sum + byte, 0),
  );
  const { network } = world;
  const send = network.send.bind(network);
  network.send = (from, to, frame) => send(from, to, from === TRAITOR ? meddle(frame) : frame);
  network.faults = NO_NETWORK_FAULTS;
  for (const node of world.nodes) node.start();
  for (const client of world.clients.honest) client.resume();
  await world.run(STORM_MS);
  for (const client of world.clients.honest) client.pause();
  const boundMs = world.protocol.livenessBoundMs(world.honestNodes.map(({ status }) => status));
  await world.run(world.scheduler.nowMs + boundMs, () => hasClusterConverged(world));
  assertLiveness(world, boundMs);
  world.checkers.finished();
  const evidence = world.honestNodes.flatMap((node) => node.status.evidence);
  const term = Math.max(...world.honestNodes.map(({ status }) => status.term));
  return `term ${Math.min(term, 8)}, ${world.elections.size} elected, ${Math.min(evidence.length, 8)} proven`;
}

export const clusterTarget: FuzzTarget = {
  name: 'cluster',
  takes: 'a simulated cluster of four, whose first leader the fuzzer controls, with its key',
  holds: 'everything that the simulator checks, and every honest client is answered',
  shape: 'bytes',
  seeds: () => [0, 8, 40, 128, 255].map((share) => Uint8Array.of(share, 1)),
  run,
};
