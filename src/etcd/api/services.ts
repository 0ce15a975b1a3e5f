/** The services of an etcd server. They take decoded requests, and know neither connections nor formats. */
import type { Role } from '../../base/role.ts';
import type { Sealer } from '../../client/sealing/sealer.ts';
import { administration } from './administration.ts';
import type { Services } from './calls.ts';
import { Compaction } from './compaction.ts';
import { Headers } from './headers.ts';
import { KeyValueService } from './kv/calls.ts';
import { LeaseService } from './lease/calls.ts';
import { Countdown } from './lease/countdown.ts';
import { Pools } from './pool.ts';
import type { ClusterClient, ClusterMember, Log, OwnNode, Place } from './ports.ts';
import { Recipes } from './recipes/calls.ts';
import { Cluster } from './state/cluster.ts';
import { Committed } from './state/committed.ts';
import { OwnState } from './state/own-state.ts';
import { Sealing } from './state/sealing.ts';
import type { Time } from './state/times.ts';
import { watchService } from './watch/calls.ts';
import { WatchHub } from './watch/hub.ts';

export interface ServiceOptions {
  readonly node: OwnNode;
  readonly client: ClusterClient;
  /** Returns the current role of `client`; null if the cluster does not list it. */
  readonly ownRole: () => Role | null;
  /** Identifies the cluster, for example the digest of its genesis document. */
  readonly cluster: string;
  /** The name of this node. */
  readonly own: string;
  readonly members: (reached: Place) => Promise<readonly ClusterMember[]>;
  readonly log: Log;
  readonly time: Time;
  /** W21: seals values of programs; null or undefined if they pass unchanged. */
  readonly sealer?: Sealer | null | undefined;
}

export interface OpenServices {
  readonly services: Services;
  readonly state: OwnState;
  readonly committed: Committed;
  readonly pools: Pools;
  /** Starts the background work: lease expiry and compaction. */
  start(): void;
  close(): void;
}

export function openServices(options: ServiceOptions): OpenServices {
  const { node, own, ownRole, members, log, time, cluster: clusterName } = options;
  const pools = new Pools(time);
  const committed = new Committed(options.client, time);
  const sealing = new Sealing(options.sealer ?? null);
  const state = new OwnState(node, committed, pools.answers, time, sealing);
  const cluster = new Cluster(options.client, state, time);
  const headers = new Headers(state, clusterName, own);
  const hub = new WatchHub({ state, headers, time, log });
  const countdown = new Countdown({ state, cluster, time, log, own, ownRole });
  const compaction = new Compaction({ state, cluster, time, log, ownRole });
  const recipes = new Recipes({ state, cluster, headers, hub });
  return {
    services: {
      KV: new KeyValueService({ state, cluster, headers, compaction }),
      Lease: new LeaseService({ state, cluster, headers, time, countdown }),
      Watch: watchService({ state, headers, time, hub }),
      Lock: recipes,
      Election: recipes,
      ...administration({ state, headers, time, own, node, members, clusterName }),
    },
    state,
    committed,
    pools,
    start: () => {
      void countdown.run();
      void compaction.run();
    },
    close: () => {
      for (const part of [compaction, countdown, hub, state, pools]) part.close();
    },
  };
}
