/**
 * Opens etcd servers in a simulated cluster, built from the production components: a node's server (W9), and a gateway
 * (W19).
 */
import type { TangaroaClient } from '../../../client/client.ts';
import type { Sealer } from '../../../client/sealing/sealer.ts';
import type { ClientId, NodeId } from '../../../consensus/model/ids.ts';
import type { ClusterClient, OwnNode } from '../../../etcd/api/ports.ts';
import { openServices, type OpenServices } from '../../../etcd/api/services.ts';
import type { Time } from '../../../etcd/api/state/times.ts';
import { StateReader } from '../../../machine/state-reader.ts';
import { DistantNode } from '../../../server/etcd/distant-node.ts';
import { SharedNumbers, shareProgress } from '../../../server/etcd/shared.ts';
import { ClusterStatus } from '../../../etcd/gateway/cluster-status.ts';
import { GatewayNode } from '../../../etcd/gateway/gateway-node.ts';
import type { ProgressFeed } from '../../../server/progress.ts';
import { openLibrary } from '../clients/library.ts';
import { EDITION } from '../two-services.ts';
import type { World } from '../world.ts';
import { Endpoint } from './endpoint.ts';
import { timeOf } from './time.ts';

/** The client of a server, by its name in the configuration. */
function libraryOf(name: string, world: World): TangaroaClient {
  const { clients } = world.genesis.configuration;
  return openLibrary(clients.find((client) => client.name === name)?.id as ClientId, world);
}

function servicesOf(
  own: string,
  {
    node,
    client,
    time,
  }: { readonly node: OwnNode; readonly client: ClusterClient; readonly time: Time },
  { genesis, trace, scheduler }: World,
  sealer: Sealer | null,
): OpenServices {
  return openServices({
    node,
    client,
    time,
    own,
    sealer,
    cluster: genesis.clusterId,
    ownRole: () => 'writer',
    members: () => Promise.resolve([]),
    log: (_, code, text) => trace.add(scheduler.nowMs, own, `server: ${code}: ${text}`),
  });
}

/** `progress` belongs to the node's current process. */
function openBeside(
  id: NodeId,
  progress: ProgressFeed,
  world: World,
  sealer: Sealer | null,
): Endpoint {
  const { scheduler } = world;
  const client = libraryOf(id, world);
  const shared = new SharedNumbers();
  shared.applied = progress.now.applied;
  const node: DistantNode = new DistantNode(
    { progress: progress.now, shared: shared.buffer },
    {
      state: new StateReader(world.node(id).directory.state.reader(), { id, role: 'reader' }),
      edition: EDITION,
      askStatus: () => undefined,
    },
  );
  // Deliver asynchronously, like a message between threads.
  const stop = shareProgress(progress, shared, (now) =>
    scheduler.after(0, () => node.hear({ type: 'progress', progress: now })),
  );
  const time = timeOf(world);
  const close = (): void => {
    stop();
    void client.close();
  };
  const inner = servicesOf(id, { node, client, time }, world, sealer);
  return new Endpoint(id, { inner, close, mayReplaceState: true });
}

/** The etcd server of a node. It starts and ends with the node's process. */
export class NodeServer {
  readonly id: NodeId;
  readonly #world: World;
  readonly #sealer: Sealer | null;
  #progress: ProgressFeed | null = null;
  #endpoint: Endpoint | null = null;

  constructor(id: NodeId, world: World, sealer: Sealer | null) {
    this.id = id;
    this.#world = world;
    this.#sealer = sealer;
  }

  /** Null unless the node runs. */
  get endpoint(): Endpoint | null {
    const { progress } = this.#world.node(this.id);
    if (progress !== this.#progress) {
      this.#endpoint?.close();
      this.#endpoint = progress && openBeside(this.id, progress, this.#world, this.#sealer);
    }
    this.#progress = progress;
    return this.#endpoint;
  }
}

export function openGateway(name: string, world: World, sealer: Sealer | null): Endpoint {
  const client = libraryOf(name, world);
  const time = timeOf(world);
  const status = new ClusterStatus(client, time);
  const node = new GatewayNode({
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
  return new Endpoint(name, { inner, close, mayReplaceState: false });
}
