/** Logs whether a quorum of nodes serves a gateway. */
import type { TangaroaClient } from '../../client/client.ts';
import { describeMissing, TangaroaError } from '../../client/errors.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { isQuorum } from '../../consensus/model/quorum.ts';
import { encodeEtcdQuery } from '../machine/query.ts';
import type { Logger } from '../../replica/ports.ts';

const NOTHING = encodeEtcdQuery({ type: 'nothing' });
const TIMEOUT_MS = 1_000;

type Client = Pick<TangaroaClient, 'known' | 'missing' | 'read'>;

export function reachableVoters({ known, missing }: Omit<Client, 'read'>): ReadonlySet<NodeId> {
  return new Set(known.voters.filter((id) => !missing.some(({ node }) => node === id)));
}

export function isQuorumReachable(client: Omit<Client, 'read'>): boolean {
  return isQuorum(client.known.voters, reachableVoters(client));
}

async function isWrongCluster(client: Client): Promise<boolean> {
  const probe = client.read(NOTHING, { timeoutMs: TIMEOUT_MS });
  return probe.then(
    () => false,
    (error: unknown) => error instanceof TangaroaError && error.code === 'wrong-cluster',
  );
}

/** Returns a function that checks whether a quorum serves the gateway, and logs only when that has changed. */
export function quorumChangeLogger(client: Client, log: Logger): () => Promise<void> {
  let logged = 'served';
  return async () => {
    const state = isQuorumReachable(client)
      ? 'served'
      : (await isWrongCluster(client))
        ? 'elsewhere'
        : 'alone';
    if (state === logged) return;
    logged = state;
    const missing = describeMissing(client.missing);
    if (state === 'served')
      log('info', 'gateway-quorum', 'the gateway reaches a quorum of nodes again');
    else if (state === 'alone')
      log(
        'warn',
        'gateway-no-quorum',
        `etcd clients cannot write, because the gateway cannot reach a quorum: ${missing}`,
      );
    else
      log(
        'warn',
        'gateway-wrong-cluster',
        `the nodes belong to another cluster than the gateway's genesis.json. If the cluster was restored, copy its new genesis.json and epochs.json here, and the gateway switches to it: ${missing}`,
      );
  };
}
