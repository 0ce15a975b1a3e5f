/** Finds unused local ports. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { errorCode } from '../platform/error-code.ts';
import { resolveListenHost } from './lookup.ts';

/**
 * Operating systems use ports from 32768 on for outgoing connections. That range is avoided, because such a connection
 * could take the chosen port before the node starts.
 */
const FREE_PORTS = { min: 10_000, below: 32_768 } as const;

export async function isPortFree(name: string, port: number): Promise<boolean> {
  const host = await resolveListenHost(name);
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error) => {
      if (errorCode(error) === 'EADDRINUSE') resolve(false);
      else reject(error);
    });
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/**
 * Finds `count` distinct free ports. They are chosen at random, so that concurrent searches are unlikely to collide.
 */
export async function findFreePorts(host: string, count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(FREE_PORTS.min, FREE_PORTS.below);
    if (await isPortFree(host, port)) ports.add(port);
  }
  return [...ports];
}
