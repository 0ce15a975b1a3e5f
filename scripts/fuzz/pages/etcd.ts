/** One run: programs use a node or a gateway concurrently, while other servers write, compact and sweep. */
import type { Random } from '../../../src/base/random.ts';
import type { EtcdBackend } from '../../../src/etcd/api/ports.ts';
import { LaggingNode, openGateway } from './backends.ts';
import {
  checkDeletion,
  checkLease,
  checkLeases,
  checkList,
  checkOldKeys,
  checkTransaction,
} from './calls.ts';
import { LaggingVoter, ModelCluster } from './cluster.ts';
import { writeElsewhere } from './draw.ts';
import { CheckedServer } from './server.ts';
import { CheckedWatchStream } from './watches.ts';
import { PagesWorld, type EtcdBoundary } from './world.ts';

const CALLS = 12;
const FIRST_WRITES = 12;
/** Other servers then pause until the next call, because tiny pages could not keep up with them forever. */
const WRITES_PER_CALL = 8;
const CHECKS = [
  checkList,
  checkList,
  checkList,
  checkList,
  checkTransaction,
  checkTransaction,
  checkOldKeys,
  checkOldKeys,
  checkLease,
  checkLeases,
];

async function runPrograms(server: CheckedServer, streamCount: number): Promise<void> {
  const { cluster } = server;
  const { world } = cluster;
  const { random } = world;
  const streams = Array.from({ length: streamCount }, () => new CheckedWatchStream(server));
  const [compactsOneIn, pauseMsMax] = [random.pick([6, 25, 200]), random.pick([10, 25, 80])];
  let callsLeft = CALLS;
  let writesLeft = 0;
  const write = async (): Promise<void> => {
    while (callsLeft >= 0) {
      await world.sleep(pauseMsMax);
      for (let left = random.between(1, 5); left > 0 && writesLeft-- > 0; left--)
        await writeElsewhere(cluster, compactsOneIn);
      if (writesLeft > 0 && world.oneIn(20)) cluster.known.epoch++;
    }
  };
  const call = async (_: unknown, program: number): Promise<void> => {
    while (callsLeft-- > 0) {
      writesLeft = WRITES_PER_CALL;
      for (const [at, stream] of streams.entries())
        if (stream.hasFailed) streams[at] = new CheckedWatchStream(server);
        else if (world.oneIn(2)) stream.act();
      await random.pick(program === 0 ? [...CHECKS, checkDeletion] : CHECKS)(server);
    }
  };
  await Promise.all([write(), ...Array.from({ length: random.between(1, 3) }, call)]);
  await Promise.all(streams.map((stream) => stream.finish()));
}

/** Without watches, only counts read the history. */
function observeCounts(node: EtcdBackend, { crossed }: PagesWorld): void {
  const ask = node.ask.bind(node);
  node.ask = (query) => {
    if (query.type === 'history') crossed.add('count from the history');
    return ask(query);
  };
}

/** Returns the boundaries that the run has crossed. @throws FuzzInvariantError */
export async function crossEtcdPages(
  random: Random,
  kind: 'node' | 'gateway',
): Promise<ReadonlySet<EtcdBoundary>> {
  const world = new PagesWorld(random);
  const cluster = new ModelCluster(world, await LaggingVoter.open(world.machineSizes));
  for (let left = FIRST_WRITES; left > 0; left--) await writeElsewhere(cluster, 100);
  const node =
    kind === 'gateway'
      ? await openGateway(cluster)
      : new LaggingNode(cluster, await LaggingVoter.open(world.machineSizes));
  const streamCount = random.pick([0, 0, 1, 2]);
  if (streamCount === 0) observeCounts(node, world);
  await world.complete(runPrograms(new CheckedServer(cluster, node), streamCount));
  return world.crossed;
}
