/** Finds the sealing keys that a node lacks for its etcd clients, which write through the node's own client (W1). */
import { keysUnder, mayAccess } from '../base/role.ts';
import type { Configuration } from '../consensus/model/configuration.ts';

/**
 * The prefixes that the node's client has the right to write, but where nodes refuse its plain values (Q4). `known`:
 * the prefixes whose sealing keys the node has.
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
