/** Finds the sealing keys that a node lacks for its etcd clients, which write through the node's own client (W1). */
import { prefixInterval, mayAccess } from '../../base/role.ts';
import { ownClientOf, type Configuration } from '../../consensus/model/configuration.ts';

/**
 * The sealed prefixes (Q4) that the node's client may write, but for which the node has no sealing key. `known` lists
 * the prefixes for which it has one.
 */
export function missingSealingKeys(
  { clients, sealed }: Pick<Configuration, 'clients' | 'sealed'>,
  node: string,
  known: readonly string[],
): readonly string[] {
  const role = ownClientOf({ clients }, node)?.role;
  if (role === undefined) return [];
  return sealed.filter(
    (prefix) => mayAccess(role, 'write', prefixInterval(prefix)) && !known.includes(prefix),
  );
}
