/** The services Cluster, Maintenance, Auth and Health, as far as they apply to this server (W15). */
import { checkEnd, type Caller, type Exchange, type Services } from './calls.ts';
import { EtcdError, etcdError } from './errors.ts';
import { memberId, type Headers } from './headers.ts';
import type { Received, Sent } from './messages/types.ts';
import type { ClusterMember, NodeStatus, OwnNode, Place } from './ports.ts';
import type { OwnState } from './state/own-state.ts';
import type { Freshness } from './state/view.ts';
import { pause, type Time } from './state/times.ts';

/** The version of etcd that this API corresponds to. Clients use it to decide which calls they may make. */
export const ETCD_VERSION = '3.6.1';
export const STORAGE_VERSION = '3.6.0';

const SERVING = 1;
const NOT_SERVING = 2;
const SERVICE_UNKNOWN = 3;
/** How often the server checks its own health while a client watches it. */
const LOOK_MS = 1_000;
/** The values of `AlarmRequest.action`. */
const GET = 0;
const ACTIVATE = 1;
/** etcd's numbers for the alarm types. */
const ALARMS = { NOSPACE: 1, CORRUPT: 2 } as const;
const NO_ALARMS = 'etcdserver: alarms cannot be raised here';

export interface AdministrationDeps {
  readonly state: OwnState;
  readonly headers: Headers;
  readonly node: OwnNode;
  readonly clusterName: string;
  readonly own: string;
  readonly members: (reached: Place) => Promise<readonly ClusterMember[]>;
  readonly time: Time;
}

export function administration(deps: AdministrationDeps): Services {
  const header = async (freshness: Freshness = 'known'): Promise<Sent<'HeaderResponse'>> => {
    const { revision } = await deps.state.ask({ type: 'state' }, freshness);
    return { header: deps.headers.of(revision) };
  };
  return {
    Cluster: {
      memberList: async ({ linearizable }: Received<'MemberListRequest'>, caller: Caller) => {
        const of = await header(linearizable ? 'newest' : 'known');
        return { ...of, members: await membersOf(deps, caller) };
      },
    },
    Maintenance: {
      status: () => statusOf(deps, header),
      alarm: async ({ action }: Received<'AlarmRequest'>) => {
        if (action === ACTIVATE) throw new EtcdError('UNIMPLEMENTED', NO_ALARMS);
        const alarms = action === GET ? alarmsIn(await deps.node.status()) : [];
        const memberID = memberId(deps.clusterName, deps.own);
        return {
          ...(await header()),
          alarms: alarms.map((alarm) => ({ memberID, alarm: ALARMS[alarm] })),
        };
      },
      // Succeeds without doing anything, because this store needs no defragmentation.
      defragment: () => Promise.resolve({}),
    },
    Auth: {
      authStatus: async () => ({ ...(await header()), authRevision: 1 }),
      authDisable: () => header(),
      // After this error, clients that have a password continue without authentication.
      authenticate: () => Promise.reject(etcdError('auth-not-enabled')),
    },
    Health: {
      check: async ({ service }: Received<'HealthCheckRequest'>) => {
        const status = await healthOf(service, deps);
        if (status === SERVICE_UNKNOWN) throw new EtcdError('NOT_FOUND', 'unknown service');
        return { status };
      },
      watch: async (exchange: Exchange<Received<'HealthCheckRequest'>, object>) => {
        const { requests, send, signal } = exchange;
        for await (const { service } of requests)
          for (let told = 0; !signal.aborted; await pause(deps.time, LOOK_MS, signal)) {
            const status = await healthOf(service, deps);
            if (status !== told) await send({ status });
            told = status;
          }
        checkEnd(exchange);
      },
    },
  };
}

/**
 * The server only reports its health as a whole, under the empty name. As in etcd, a server without a quorum still
 * counts as serving. Otherwise supervisors would restart it.
 */
async function healthOf(service: string, { state }: AdministrationDeps): Promise<number> {
  if (service !== '') return SERVICE_UNKNOWN;
  const status = state.ask({ type: 'state' }, 'known');
  return status.then(
    () => SERVING,
    () => NOT_SERVING,
  );
}

/**
 * The active alarms of a node. NOSPACE clears when space is freed (Q2). CORRUPT clears when the node has repaired its
 * state, which it does automatically (K6).
 */
export function alarmsIn({ isFull, isWrong }: NodeStatus): readonly (keyof typeof ALARMS)[] {
  return [...(isFull ? (['NOSPACE'] as const) : []), ...(isWrong ? (['CORRUPT'] as const) : [])];
}

/** Lists this node first, because some programs try the members in their order. */
async function membersOf(
  { members, own, clusterName }: AdministrationDeps,
  { reached }: Pick<Caller, 'reached'>,
): Promise<readonly Sent<'Member'>[]> {
  const all = await members(reached);
  const ownFirst = all.toSorted((a, b) => Number(b.name === own) - Number(a.name === own));
  return ownFirst.map(({ name, peerUrl, clientUrls }) => ({
    ID: memberId(clusterName, name),
    name,
    peerURLs: [peerUrl],
    clientURLs: clientUrls,
  }));
}

async function statusOf(
  { state, node, clusterName, own }: AdministrationDeps,
  headerNow: () => Promise<Sent<'HeaderResponse'>>,
): Promise<Sent<'StatusResponse'>> {
  // Read before the header, so that the header's revision includes the applied entry.
  const { applied, term } = state.progress;
  const { header } = await headerNow();
  const status = await node.status();
  const { leader, committed, quota, stateBytes } = status;
  const id = memberId(clusterName, own).toBigInt();
  return {
    header,
    version: ETCD_VERSION,
    storageVersion: STORAGE_VERSION,
    dbSize: stateBytes,
    dbSizeInUse: stateBytes,
    dbSizeQuota: quota,
    ...(leader === null ? {} : { leader: memberId(clusterName, leader) }),
    raftIndex: Math.max(committed, applied),
    raftAppliedIndex: applied,
    raftTerm: term,
    errors: [
      ...(leader === null ? [etcdError('no-leader').message] : []),
      ...alarmsIn(status).map((alarm) => `memberID:${id} alarm:${alarm} `),
    ],
    downgradeInfo: {},
  };
}
