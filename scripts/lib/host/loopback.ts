import { once } from 'node:events';
import { createServer } from 'node:net';

async function canListenOn(host: string): Promise<boolean> {
  const server = createServer().listen({ host, port: 0 });
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}

/**
 * Whether all of 127.0.0.0/8 is loopback, as on Linux. macOS has only 127.0.0.1, and users often add 127.0.0.2, so this
 * tries a rare address.
 */
export const HAS_LOOPBACK_NETWORK: boolean = await canListenOn('127.77.0.1');
