/** Refuses a command that is meant for another state machine than the cluster's, and names the right command. */
import type { Invocation } from '../../base/hint.ts';
import type { TangaroaClient } from '../../client/client.ts';
import { kindShownBy, type StateMachineKind } from '../../client/state-machine-kind.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { faultsTolerated } from '../../consensus/model/quorum.ts';
import { TangaroaError } from '../../client/errors.ts';
import { EPOCH_PROBE_COMMAND } from '../../key-value/command.ts';
import { CliError } from '../cli-error.ts';
import type { ClusterFiles } from './files.ts';

/** The part of a `CliSession` that the check needs. */
interface ProbedCluster extends Invocation {
  readonly cluster: ClusterFiles;
  readonly client: TangaroaClient;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
}

/** Without an answer, the command goes ahead. It reports an outage itself, and nodes refuse what they cannot execute. */
const PROBE_TIMEOUT_MS = 1_000;

/** Returns null if the node gives no answer. */
async function askNode(
  { client, call }: ProbedCluster,
  node: NodeId,
  signal: AbortSignal,
): Promise<StateMachineKind | null> {
  const timeoutMs = Math.min(call.timeoutMs, PROBE_TIMEOUT_MS);
  try {
    await client.get(EPOCH_PROBE_COMMAND.key, { consistency: 'local', node, timeoutMs, signal });
    return 'key-value';
  } catch (error) {
    if (!(error instanceof TangaroaError)) throw error;
    return kindShownBy(error);
  }
}

/**
 * Whether f+1 voters run the other kind, which the genesis document does not show. The first voter with the wanted kind
 * ends the wait, so no faulty node can delay or refuse a command.
 */
async function runsOtherKind(session: ProbedCluster, wanted: StateMachineKind): Promise<boolean> {
  const { voters } = session.client.known;
  const decided = new AbortController();
  const signal = AbortSignal.any([session.call.signal, decided.signal]);
  const faults = faultsTolerated(voters.length);
  let others = 0;
  await Promise.all(
    voters.map(async (node) => {
      const kind = await askNode(session, node, signal);
      if (kind === wanted || (kind !== null && ++others > faults)) decided.abort();
    }),
  );
  return others > faults;
}

/** @throws CliError if the cluster runs another state machine */
export async function requireStateMachine(
  session: ProbedCluster,
  wanted: StateMachineKind,
): Promise<void> {
  const refusal = (runs: string, hint: string): CliError =>
    new CliError('refused', `this cluster runs ${runs}, which does not support this command`, {
      code: 'incompatible',
      outcome: 'not-applied',
      hint,
    });
  if (session.cluster.genesis.document.service === 'etcd')
    throw refusal('the etcd service', 'use an etcd client, such as etcdctl');
  if (!(await runsOtherKind(session, wanted))) return;
  throw wanted === 'custom'
    ? refusal(
        'the key-value service',
        `use ${session.asClient('put')} or ${session.asClient('get')}`,
      )
    : refusal(
        'its own state machine',
        `use ${session.asClient('propose')} or ${session.asClient('read')}`,
      );
}
