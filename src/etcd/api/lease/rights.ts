/** P4, P5: checks which leases a program may create and use. */
import { limits } from '../../../base/limits.ts';
import { permittedPrefixes, type AccessMode } from '../../../base/role.ts';
import { TangaroaError } from '../../../client/errors.ts';
import type { CommandResult, LeaseGrantCommand } from '../../machine/command.ts';
import { mayUseLease } from '../../machine/permission.ts';
import type { EtcdCaller } from '../calls.ts';
import { etcdError } from '../errors.ts';
import type { CommandProposer } from '../state/proposer.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';

/** A start key after all keys of a lease, for queries that need only the lease itself. */
const NO_KEYS = new Uint8Array(limits.keyBytesMax).fill(0xff);

/** The first prefix that the role may write; undefined for all keys. @throws EtcdError if there is none */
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
): Promise<CommandResult> {
  const prefix = prefixFor(caller.role);
  try {
    return await cluster.execute({ type: 'grant', lease, ttl, prefix }, caller);
  } catch (error) {
    // In a cluster that an earlier release created, leases cannot be limited to a prefix.
    const isUnknown = error instanceof TangaroaError && error.code === 'incompatible';
    throw isUnknown && prefix !== undefined ? etcdError('forbidden') : error;
  }
}

/** Checks that a program may use a lease. If the lease does not exist, the machine reports this later. */
export async function mayUseLeaseId(
  lease: bigint,
  { role, access }: { readonly role: string; readonly access: AccessMode },
  state: EtcdStateReader,
): Promise<boolean> {
  const query = { type: 'lease', lease, from: NO_KEYS } as const;
  let { found } = await state.ask(query, 'known');
  if (found === null) {
    // Another server may have just granted the lease.
    ({ found } = await state.ask(query, 'newest'));
  }
  return found === null || mayUseLease(role, access, found);
}
