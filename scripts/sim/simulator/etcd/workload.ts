/** Starts the etcd servers and etcd clients of a run. */
import type { Configuration } from '../../../../src/consensus/model/configuration.ts';
import { configurationOfEntry } from '../../../../src/consensus/model/entry.ts';
import type { Epoch } from '../../../../src/consensus/model/ids.ts';
import { EtcdResponseChecker } from '../checkers/etcd-answers.ts';
import { EtcdHistoryChecker } from '../checkers/etcd-history.ts';
import { EtcdLockChecker } from '../checkers/etcd-locks.ts';
import { HEALED_NETWORK_DELAY_MS } from '../features.ts';
import type { EtcdWorkload } from '../runtime.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimEtcdServer } from './server.ts';
import { FaultyEtcdVoter } from './faulty-voter.ts';
import { EtcdLeaseHolder } from './lease-holder.ts';
import { ENDLESS_TTL_SECONDS, EtcdLockClient } from './lock-client.ts';
import type { SimEtcdClientDeps } from './checked-call.ts';
import { EtcdWorkloadClient } from './workload-client.ts';
import { makeCommandDecrypter, simulatedSealer } from './sealing.ts';
import { SimGateway, SimNodeEtcdServer } from './servers.ts';
import { EtcdWatchClient } from './watcher.ts';

const WATCHERS = 2;
const HOLDERS = 1;
const LOCK_CLIENTS = 3;

/** The configuration under which the entry at `index` is executed. */
function configurationAt(index: number, { history, genesis }: SimCluster): Configuration {
  const proof = history.proofsAfter(0 as Epoch).findLast(({ entry }) => entry.header.index < index);
  return proof === undefined ? genesis.configuration : configurationOfEntry(proof.entry);
}

export function openEtcdWorkload(world: SimCluster): EtcdWorkload | null {
  const { plan, scheduler, random, checkers, trace } = world;
  const { etcd } = plan;
  // If the network stays slow, many calls time out and leases take long to expire. Such runs skip leases, locks and
  // the final calls.
  const isSlow = plan.healedDelayMsMax > HEALED_NETWORK_DELAY_MS;
  if (etcd === null) return null;
  const sealer = etcd.seals ? simulatedSealer() : null;
  const open = sealer === null ? undefined : makeCommandDecrypter(sealer);
  const history = new EtcdHistoryChecker(
    () => scheduler.nowMs,
    open,
    (index) => configurationAt(index, world),
  );
  checkers.add(history);
  const answers = new EtcdResponseChecker(history, (who, what) =>
    trace.add(scheduler.nowMs, who, what),
  );
  const nodes = etcd.servers.map((id) => new SimNodeEtcdServer(id, world, sealer));
  const { readers = [] } = etcd;
  const portless = readers
    .filter((id) => world.isHonest(id))
    .map((id) => new SimNodeEtcdServer(id, world, null));
  const traitors = readers
    .filter((id) => !world.isHonest(id))
    .map((id) => new FaultyEtcdVoter(id, history.model, world));
  const gateways = Array.from(
    { length: etcd.gateways },
    (_, i) => new SimGateway(`gateway-${i + 1}`, world, sealer),
  );
  const servers = (): readonly SimEtcdServer[] => {
    // A node's server starts when it is first asked for.
    for (const each of portless) void each.endpoint;
    return [...nodes, ...gateways].flatMap(({ endpoint }) => endpoint ?? []);
  };
  // When a node's process ends, call `servers()` for its side effect: it closes that node's etcd server, and
  // restarts a gateway that knows no other node.
  checkers.add({ name: history.name, ended: () => void servers() });
  const deps = (): SimEtcdClientDeps => ({
    answers,
    servers,
    random: random.fork(),
    sleep: (ms) => new Promise((resolve) => scheduler.after(ms, resolve)),
  });
  const programs = Array.from(
    { length: etcd.programs },
    (_, i) => new EtcdWorkloadClient(`etcd${i + 1}`, { ...etcd, insists: !isSlow }, deps()),
  );
  const holders = Array.from(
    { length: isSlow ? 0 : HOLDERS },
    (_, i) => new EtcdLeaseHolder(`lease${i + 1}`, BigInt(i + 1) << 32n, deps()),
  );
  const watchers = Array.from(
    { length: WATCHERS },
    (_, i) => new EtcdWatchClient(`watch${i + 1}`, deps()),
  );
  const locks = new EtcdLockChecker(history);
  checkers.add(locks);
  const lockClients = Array.from(
    { length: isSlow ? 0 : LOCK_CLIENTS },
    (_, i) => new EtcdLockClient(`lock${i + 1}`, BigInt(HOLDERS + i + 1) << 32n, locks, deps()),
  );
  const busy = new Set<string>();
  return {
    get answered() {
      return programs.reduce((sum, { answered }) => sum + answered, 0);
    },
    get missing() {
      const { revision, leases } = history.model;
      const lagging = watchers.filter((one) => one.receivedRevision < revision);
      const expiring = [...leases].filter(([, { ttl }]) => ttl < ENDLESS_TTL_SECONDS);
      return [
        ...locks.leftovers,
        ...[...busy].map((name) => `${name} waits for an answer`),
        ...lagging.map(
          (one) => `${one.name} has received revision ${one.receivedRevision} of ${revision}`,
        ),
        ...expiring.map(([lease, { ttl }]) => `the lease ${lease} of ${ttl} s has not expired`),
      ];
    },
    resume: () => {
      const fail = (error: unknown): void =>
        scheduler.after(0, () => {
          throw error;
        });
      for (const one of [...programs, ...holders, ...lockClients]) {
        busy.add(one.name);
        one.run().then(() => void busy.delete(one.name), fail);
      }
      for (const one of [...watchers, ...traitors]) one.run().catch(fail);
      // Stop the lease holders early, so that the last leases expire while the other clients still work.
      scheduler.after(plan.stormMs, () => {
        for (const one of [...holders, ...traitors]) one.pause();
      });
    },
    pause: () => {
      for (const one of [...programs, ...lockClients]) one.pause();
    },
  };
}
