/** The services Cluster, Maintenance, Auth and Health, as far as they apply to this server (W15). */
import {
  throwIfServerEndedStream,
  type EtcdCaller,
  type CallStream,
  type EtcdServices,
} from './calls.ts';
import { EtcdError, etcdError } from './errors.ts';
import { etcdMemberId, type ResponseHeaderBuilder } from './headers.ts';
import type { InboundProto, OutboundProto } from './messages/types.ts';
import type { ClusterMember, EtcdNodeStatus, EtcdBackend, Endpoint } from './ports.ts';
import type { EtcdStateReader } from './state/state-reader.ts';
import type { ReadFreshness } from './state/view.ts';
import { sleepOnClock, type ServerClock } from './state/clock.ts';

/** The version of etcd that this API corresponds to. Clients use it to decide which calls they may make. */
export const ETCD_VERSION = '3.6.1';
export const ETCD_STORAGE_VERSION = '3.6.0';

const SERVING = 1;
const NOT_SERVING = 2;
const SERVICE_UNKNOWN = 3;
const HEALTH_POLL_MS = 1_000;
/** The values of `AlarmRequest.action`. */
const GET = 0;
const ACTIVATE = 1;
/** etcd's numbers for the alarm types. */
const ALARMS = { NOSPACE: 1, CORRUPT: 2 } as const;
const NO_ALARMS = 'etcdserver: Tangaroa does not support raising alarms';

export interface AdministrationDeps {
  readonly state: EtcdStateReader;
  readonly headers: ResponseHeaderBuilder;
  readonly node: EtcdBackend;
  readonly clusterName: string;
  readonly own: string;
  readonly members: (reached: Endpoint) => Promise<readonly ClusterMember[]>;
  readonly time: ServerClock;
}

const noUser = (): Promise<never> => Promise.reject(etcdError('user-not-found'));
const noRole = (): Promise<never> => Promise.reject(etcdError('role-not-found'));

export function createAdminServices(deps: AdministrationDeps): EtcdServices {
  const header = async (
    freshness: ReadFreshness = 'known',
  ): Promise<OutboundProto<'HeaderResponse'>> => {
    const { revision } = await deps.state.ask({ type: 'state' }, freshness);
    return { header: deps.headers.of(revision) };
  };
  return {
    Cluster: {
      memberList: async (
        { linearizable }: InboundProto<'MemberListRequest'>,
        caller: EtcdCaller,
      ) => {
        const of = await header(linearizable ? 'newest' : 'known');
        return { ...of, members: await membersOf(deps, caller) };
      },
    },
    Maintenance: {
      status: () => statusOf(deps, header),
      alarm: async ({ action }: InboundProto<'AlarmRequest'>) => {
        if (action === ACTIVATE) throw new EtcdError('UNIMPLEMENTED', NO_ALARMS);
        const alarms = action === GET ? activeAlarms(await deps.node.status()) : [];
        const memberID = etcdMemberId(deps.clusterName, deps.own);
        return {
          // W15: as in etcd, this needs a quorum.
          ...(await header('newest')),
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
      // W15: the answers of an etcd without users and roles. Some clients list the roles to test their connection.
      userList: () => header(),
      roleList: () => header(),
      userGet: noUser,
      userDelete: noUser,
      userChangePassword: noUser,
      userGrantRole: noUser,
      userRevokeRole: noUser,
      roleGet: noRole,
      roleDelete: noRole,
      roleGrantPermission: noRole,
      roleRevokePermission: noRole,
    },
    Health: {
      check: async ({ service }: InboundProto<'HealthCheckRequest'>) => {
        const status = await healthOf(service, deps);
        if (status === SERVICE_UNKNOWN) throw new EtcdError('NOT_FOUND', 'unknown service');
        return { status };
      },
      watch: async (exchange: CallStream<InboundProto<'HealthCheckRequest'>, object>) => {
        const { requests, send, signal } = exchange;
        for await (const { service } of requests)
          for (
            let reported = 0;
            !signal.aborted;
            await sleepOnClock(deps.time, HEALTH_POLL_MS, signal)
          ) {
            const status = await healthOf(service, deps);
            if (status !== reported) await send({ status });
            reported = status;
          }
        throwIfServerEndedStream(exchange);
      },
    },
  };
}

/**
 * The server only reports its health as a whole, under the empty service name. As in etcd, a server without a quorum
 * counts as serving, so that supervisors do not restart it.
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
 * NOSPACE clears when space is freed (Q2). CORRUPT clears when the node has repaired its state, which it does
 * automatically (K6).
 */
export function activeAlarms({
  isFull,
  isWrong,
}: EtcdNodeStatus): readonly (keyof typeof ALARMS)[] {
  return [...(isFull ? (['NOSPACE'] as const) : []), ...(isWrong ? (['CORRUPT'] as const) : [])];
}

/** Lists this node first, because some etcd clients try the members in the listed order. */
async function membersOf(
  { members, own, clusterName }: AdministrationDeps,
  { reached }: Pick<EtcdCaller, 'reached'>,
): Promise<readonly OutboundProto<'Member'>[]> {
  const all = await members(reached);
  const ownFirst = all.toSorted((a, b) => Number(b.name === own) - Number(a.name === own));
  return ownFirst.map(({ name, peerUrl, clientUrls }) => ({
    ID: etcdMemberId(clusterName, name),
    name,
    peerURLs: [peerUrl],
    clientURLs: clientUrls,
  }));
}

async function statusOf(
  { state, node, clusterName, own }: AdministrationDeps,
  headerNow: () => Promise<OutboundProto<'HeaderResponse'>>,
): Promise<OutboundProto<'StatusResponse'>> {
  // The progress is read before the header, so that the header's revision includes the entry `applied`.
  const { applied, term } = state.progress;
  const { header } = await headerNow();
  const status = await node.status();
  const { leader, committed, quota, stateBytes } = status;
  const id = etcdMemberId(clusterName, own).toBigInt();
  return {
    header,
    version: ETCD_VERSION,
    storageVersion: ETCD_STORAGE_VERSION,
    dbSize: stateBytes,
    dbSizeInUse: stateBytes,
    dbSizeQuota: quota,
    ...(leader === null ? {} : { leader: etcdMemberId(clusterName, leader) }),
    raftIndex: Math.max(committed, applied),
    raftAppliedIndex: applied,
    raftTerm: term,
    errors: [
      ...(leader === null ? [etcdError('no-leader').message] : []),
      ...activeAlarms(status).map((alarm) => `memberID:${id} alarm:${alarm} `),
    ],
    downgradeInfo: {},
  };
}
