/** P4, P5: checks which leases a caller may create and use. */
import { permittedPrefixes, type AccessMode } from '../../../base/role.ts';
import { TangaroaError } from '../../../client/errors.ts';
import type { EtcdCommandResult, LeaseGrantCommand } from '../../machine/command.ts';
import { mayUseLease } from '../../machine/permission.ts';
import { NO_LEASE_KEYS, type EtcdAnswerOfType } from '../../machine/query.ts';
import type { EtcdCaller, WaitingEtcdCaller } from '../calls.ts';
import { etcdError } from '../errors.ts';
import type { CommandProposer } from '../state/proposer.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';

/**
 * Returns the first prefix that the role may write, or undefined if it may write all keys. @throws EtcdError if it may
 * write nothing
 */
function prefixFor(role: string): string | undefined {
  if (role === 'writer' || role === 'admin') return undefined;
  const prefixes = permittedPrefixes(role, 'write');
  const [first] = prefixes;
  if (first === undefined) throw etcdError('forbidden');
  return prefixes.includes('') ? undefined : first;
}

/** @throws EtcdError */
export async function grantLease(
  { lease, ttl }: Pick<LeaseGrantCommand, 'lease' | 'ttl'>,
  caller: EtcdCaller,
  cluster: Pick<CommandProposer, 'execute'>,
): Promise<EtcdCommandResult> {
  const prefix = prefixFor(caller.role);
  try {
    return await cluster.execute({ type: 'grant', lease, ttl, prefix }, caller);
  } catch (error) {
    // A cluster that an earlier release created cannot limit a lease to a prefix, so a caller that needs a prefix is
    // refused.
    const isUnknown = error instanceof TangaroaError && error.code === 'incompatible';
    throw isUnknown && prefix !== undefined ? etcdError('forbidden') : error;
  }
}

/** Returns null if the lease does not exist. */
export async function findLease(
  lease: bigint,
  state: EtcdStateReader,
  caller?: WaitingEtcdCaller,
): Promise<EtcdAnswerOfType<'lease'>['found']> {
  const query = { type: 'lease', lease, from: NO_LEASE_KEYS } as const;
  const { found } = await state.ask(query, 'known', caller);
  // Asks again for the newest state, because another server may have just granted the lease.
  return found ?? (await state.ask(query, 'newest', caller)).found;
}

/**
 * Whether the role may use the lease. True for a lease that does not exist, because the state machine reports that
 * error later.
 */
export async function mayUseLeaseId(
  lease: bigint,
  { role, access }: { readonly role: string; readonly access: AccessMode },
  state: EtcdStateReader,
  caller?: WaitingEtcdCaller,
): Promise<boolean> {
  const found = await findLease(lease, state, caller);
  return found === null || mayUseLease(role, access, found);
}
