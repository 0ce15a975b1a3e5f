/** Q4: makes the nodes refuse plain values under a prefix. A sealing key alone binds only the machines that have it. */
import { roleHasPrivilege } from '../../base/role.ts';
import type { Consistency } from '../../client/api.ts';
import { TangaroaError } from '../../client/errors.ts';
import { kindShownBy } from '../../client/state-machine-kind.ts';
import { EPOCH_PROBE_COMMAND } from '../../key-value/command.ts';
import { CliError } from '../cli-error.ts';
import { toCliErrorIfKnown } from '../known-error.ts';
import { describeEnclosedPrefix, describePrefix, sealingChangeCommand } from '../output/sealing.ts';
import { extendCliRuntime } from '../runtime.ts';
import { withClient, type CliSession } from './session.ts';

/** The least time for the change, which takes longer than a read. */
const CHANGE_TIMEOUT_MS = 30_000;

/** Whether the nodes answer that they run neither of the built-in services, in which alone values can be sealed. */
export async function runsOwnMachine(
  { cluster, client, call }: CliSession,
  consistency: Consistency,
): Promise<boolean> {
  if (cluster.genesis.document.service === 'etcd') return false;
  try {
    await client.get(EPOCH_PROBE_COMMAND.key, { ...call, consistency });
    return false;
  } catch (error) {
    if (!(error instanceof TangaroaError) || error.code === 'aborted') throw error;
    return kindShownBy(error) === 'custom';
  }
}

export interface ListingOutcome {
  readonly isChanged: boolean;
  readonly failure: CliError | null;
}

const UNCHANGED: ListingOutcome = { isChanged: false, failure: null };

/**
 * Lists the prefix as sealed, with the session's key or with that of an administrator in the cluster's directory. If
 * that fails, it returns the error, because the caller must finish its other work first.
 */
export async function listAsSealed(session: CliSession, prefix: string): Promise<ListingOutcome> {
  const { cluster, client, call, name } = session;
  // The configuration of plain Raft never changes.
  if (cluster.genesis.document.protocol === 'raft') return UNCHANGED;
  const { sealed, clients } = await client.configuration(call);
  if (sealed.includes(prefix)) return UNCHANGED;
  const timeoutMs = Math.max(call.timeoutMs, CHANGE_TIMEOUT_MS);
  const change = async (admin: CliSession): Promise<void> => {
    const steps = admin.client.change({ type: 'set', sealed: [prefix] }, { ...call, timeoutMs });
    for await (const step of steps) if (step.type === 'done') return;
  };
  const isSigner = clients.some(
    (each) => each.name === name && roleHasPrivilege(each.role, 'signer'),
  );
  const flags = { ...session.flags, key: undefined, timeout: timeoutMs };
  try {
    await (isSigner
      ? change(session)
      : withClient(extendCliRuntime(session, { flags }), 'admin', change));
    return { isChanged: true, failure: null };
  } catch (error) {
    const cause = toCliErrorIfKnown(error);
    if (!(cause instanceof CliError) || session.stop.aborted) throw cause;
    const harm =
      describeEnclosedPrefix(prefix, sealed) ??
      `nodes still accept plain values ${describePrefix(prefix)}`;
    const message = `${harm}, because this machine could not make the change: ${cause.message}`;
    const failure = new CliError('refused', message, {
      code: 'values-left',
      hint: `have the administrators run: ${sealingChangeCommand(session, prefix)}. Once that change is in force, run seal values`,
      cause,
    });
    return { isChanged: false, failure };
  }
}
