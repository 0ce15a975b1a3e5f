/** Finds out which sealing keys a node lacks for the programs beside it, which write with the node's own client (W1). */
import { keysUnder, mayAccess } from '../base/role.ts';
import type { Configuration } from '../consensus/model/configuration.ts';

/**
 * The prefixes where these programs may write, but cannot, because nodes refuse plain values there (Q4).
 * `known`: the prefixes whose sealing keys the node has.
 */
export function missingSealingKeys(
  { clients, sealed }: Pick<Configuration, 'clients' | 'sealed'>,
  node: string,
  known: readonly string[],
): readonly string[] {
  const role = clients.find(({ name }) => name === node)?.role;
  if (role === undefined) return [];
  return sealed.filter(
    (prefix) => mayAccess(role, 'write', keysUnder(prefix)) && !known.includes(prefix),
  );
}
