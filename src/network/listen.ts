/** Listens on all addresses of a host name. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { errorCode } from '../platform/error-code.ts';
import type { Address } from './address.ts';
import { resolveListenHosts } from './lookup.ts';

/**
 * Listens on every address of a host. A name such as localhost has an IPv4 and an IPv6 address, and programs may dial
 * either. `server` binds the first address. Each further address gets its own listener, which passes its connections to
 * `server`.
 *
 * @throws the error of the operating system
 */
export async function listenOnAllAddresses(
  server: Server,
  { host, port }: Address,
  resolve: typeof resolveListenHosts = resolveListenHosts,
): Promise<void> {
  const [first = host, ...others] = await resolve(host);
  server.listen({ host: first, port, exclusive: true });
  await once(server, 'listening');
  const bound = (server.address() as AddressInfo).port;
  for (const other of others) {
    const more = createServer((socket) => server.emit('connection', socket));
    try {
      more.listen({ host: other, port: bound, exclusive: true });
      await once(more, 'listening');
      server.once('close', () => more.close());
    } catch (error) {
      // Skip this address: a name often resolves to an IPv6 address that no interface has, also on a kernel
      // without IPv6.
      if (['EADDRNOTAVAIL', 'EAFNOSUPPORT'].includes(errorCode(error))) continue;
      server.close();
      throw error;
    }
  }
}
