/** Debian and Ubuntu map the name of a machine to 127.0.1.1. A node that listens on that name is unreachable. */
import type { Address } from './address.ts';
import { resolveListenHost } from './lookup.ts';
import { isLoopback } from '../wire/address.ts';

export interface LoopbackName {
  /** The loopback address to which the name resolves. */
  readonly resolved: string;
  readonly text: string;
  readonly advice: string;
}

/** Returns null unless the host is a name that resolves to loopback, and does not say so, as `localhost` does. */
export async function findLoopbackName({ host, port }: Address): Promise<LoopbackName | null> {
  if (isLoopback(host)) return null;
  // Listening reports a name that cannot be resolved.
  const resolved = await resolveListenHost(host).catch(() => host);
  if (!isLoopback(resolved)) return null;
  return {
    resolved,
    text: `${host} resolves to the loopback address ${resolved} here, so other machines cannot reach this node`,
    advice: `correct that name in /etc/hosts, or start the node with --listen 0.0.0.0:${port}`,
  };
}
