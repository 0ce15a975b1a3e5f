/** P4, P5: checks which leases a program may create and use. */
import { limits } from '../../../base/limits.ts';
import { prefixesIn, type Access } from '../../../base/role.ts';
import { TangaroaError } from '../../../client/errors.ts';
import type { Done, Grant } from '../../machine/command.ts';
import { mayUseLease } from '../../machine/permission.ts';
import type { Caller } from '../calls.ts';
import { etcdError } from '../errors.ts';
import type { Cluster } from '../state/cluster.ts';
import type { OwnState } from '../state/own-state.ts';

/** A start key after all keys of a lease, for queries that need only the lease itself. */
const NO_KEYS = new Uint8Array(limits.keyBytesMax).fill(0xff);

/** The first prefix that the role may write; undefined for all keys. @throws EtcdError if there is none */
function prefixFor(role: string): string | undefined {
  if (role === 'writer' || role === 'admin') return undefined;
  const prefixes = prefixesIn(role, 'write');
  const [first] = prefixes;
  if (first === undefined) throw etcdError('forbidden');
  return prefixes.includes('') ? undefined : first;
}

/** @throws EtcdError */
export async function grantLease(
  { lease, ttl }: Pick<Grant, 'lease' | 'ttl'>,
  caller: Caller,
  cluster: Pick<Cluster, 'execute'>,
): Promise<Done> {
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
export async function mayUse(
  lease: bigint,
  { role, access }: { readonly role: string; readonly access: Access },
  state: OwnState,
): Promise<boolean> {
  const query = { type: 'lease', lease, from: NO_KEYS } as const;
  let { found } = await state.ask(query, 'known');
  if (found === null) {
    // Another server may have just granted the lease.
    ({ found } = await state.ask(query, 'newest'));
  }
  return found === null || mayUseLease(role, access, found);
}
