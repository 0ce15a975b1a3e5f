/**
 * Opens etcd servers in a simulated cluster, built from the production components: a node's server (W9), and a gateway
 * (W19).
 */
import type { TangaroaClient } from '../../../../src/client/client.ts';
import type { Sealer } from '../../../../src/client/sealing/sealer.ts';
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import type { ClientId, Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { ClusterClient, EtcdBackend } from '../../../../src/etcd/api/ports.ts';
import { openEtcdServices, type RunningEtcdServices } from '../../../../src/etcd/api/services.ts';
import type { ServerClock } from '../../../../src/etcd/api/state/clock.ts';
import { CrossThreadStateReader } from '../../../../src/machine/state-reader.ts';
import { EtcdNodeProxy } from '../../../../src/server/etcd/node-proxy.ts';
import {
  SharedMemoryProgress,
  publishProgressToThread,
} from '../../../../src/server/etcd/shared-progress.ts';
import { ClusterStatusCache } from '../../../../src/etcd/gateway/cluster-status.ts';
import { GatewayBackend } from '../../../../src/etcd/gateway/backend.ts';
import type { NodeProgressFeed } from '../../../../src/server/progress.ts';
import { isStranded, openClientInSimulator } from '../clients/library.ts';
import { SIM_ETCD_FORMAT_VERSION } from '../combined-machine.ts';
import type { SimCluster } from '../cluster.ts';
import { SimEtcdServer } from './server.ts';
import { simulatedServerClock } from './time.ts';

/** Opens the Tangaroa client that an etcd server uses. `name` is that client's name in the configuration. */
export function libraryOf(
  name: string,
  world: SimCluster,
  epochs: readonly EpochProof[] = [],
): TangaroaClient {
  const { clients } = world.genesis.configuration;
  return openClientInSimulator(
    clients.find((client) => client.name === name)?.id as ClientId,
    world,
    {},
    epochs,
  );
}

function servicesOf(
  own: string,
  {
    node,
    client,
    time,
  }: { readonly node: EtcdBackend; readonly client: ClusterClient; readonly time: ServerClock },
  { genesis, history, trace, scheduler }: SimCluster,
  sealer: Sealer | null,
): RunningEtcdServices {
  return openEtcdServices({
    node,
    client,
    time,
    own,
    sealer,
    cluster: genesis.clusterId,
    ownRole: () => history.configuration.clients.find(({ name }) => name === own)?.role ?? null,
    mayVote: () => history.configuration.voters.some((id) => id === own),
    members: () => Promise.resolve([]),
    log: (_, code, text) => trace.add(scheduler.nowMs, own, `server: ${code}: ${text}`),
  });
}

/** Opens the etcd server of a node. `progress` is the progress feed of the node's current process. */
function openNodeServer(
  id: NodeId,
  progress: NodeProgressFeed,
  world: SimCluster,
  sealer: Sealer | null,
): SimEtcdServer {
  const { scheduler } = world;
  const client = libraryOf(id, world);
  const shared = new SharedMemoryProgress();
  shared.applied = progress.now.applied;
  const node: EtcdNodeProxy = new EtcdNodeProxy(
    { progress: progress.now, shared: shared.buffer },
    {
      state: new CrossThreadStateReader(world.node(id).directory.state.reader(), {
        id,
        role: 'reader',
      }),
      edition: SIM_ETCD_FORMAT_VERSION,
      requestStatus: () => undefined,
    },
  );
  // Deliver asynchronously, like a message between threads.
  const stop = publishProgressToThread(progress, shared, (now) =>
    scheduler.after(0, () => node.onMessage({ type: 'progress', progress: now })),
  );
  const time = simulatedServerClock(world);
  const close = (): void => {
    stop();
    void client.close();
  };
  const inner = servicesOf(id, { node, client, time }, world, sealer);
  return new SimEtcdServer(id, { inner, close, mayReplaceState: true });
}

/** The etcd server of a node. It starts and ends with the node's process. */
export class SimNodeEtcdServer {
  readonly id: NodeId;
  readonly #world: SimCluster;
  readonly #sealer: Sealer | null;
  #progress: NodeProgressFeed | null = null;
  #endpoint: SimEtcdServer | null = null;

  constructor(id: NodeId, world: SimCluster, sealer: Sealer | null) {
    this.id = id;
    this.#world = world;
    this.#sealer = sealer;
  }

  /** Null unless the node runs. */
  get endpoint(): SimEtcdServer | null {
    const { progress } = this.#world.node(this.id);
    if (progress !== this.#progress) {
      this.#endpoint?.close();
      this.#endpoint = progress && openNodeServer(this.id, progress, this.#world, this.#sealer);
    }
    this.#progress = progress;
    return this.#endpoint;
  }
}

/** A gateway and its operator, who restarts it with the newest `epochs.json` once all nodes that it knows have left. */
export class SimGateway {
  readonly #world: SimCluster;
  readonly #sealer: Sealer | null;
  #client: TangaroaClient;
  #endpoint: SimEtcdServer;

  constructor(name: string, world: SimCluster, sealer: Sealer | null) {
    this.#world = world;
    this.#sealer = sealer;
    this.#client = libraryOf(name, world);
    this.#endpoint = openSimGateway(name, world, sealer, this.#client);
  }

  get endpoint(): SimEtcdServer {
    const [world, { name }] = [this.#world, this.#endpoint];
    if (isStranded(this.#client, world)) {
      world.trace.add(world.scheduler.nowMs, name, 'restarts with the newest epochs.json');
      this.#endpoint.close();
      this.#client = libraryOf(name, world, world.history.proofsAfter(0 as Epoch));
      this.#endpoint = openSimGateway(name, world, this.#sealer, this.#client);
    }
    return this.#endpoint;
  }
}

export function openSimGateway(
  name: string,
  world: SimCluster,
  sealer: Sealer | null,
  client: TangaroaClient = libraryOf(name, world),
): SimEtcdServer {
  const time = simulatedServerClock(world);
  const status = new ClusterStatusCache(client, time);
  const node = new GatewayBackend({
    client,
    time,
    status: () => status.now(),
    leadership: () => status.leadership,
  });
  const inner = servicesOf(name, { node, client, time }, world, sealer);
  const close = (): void => {
    node.close();
    void client.close();
  };
  return new SimEtcdServer(name, { inner, close, mayReplaceState: false });
}
