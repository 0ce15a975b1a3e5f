/** Finds unused ports on this machine. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { errorCode } from '../platform/error-code.ts';

/**
 * Systems use ports from 32768 on for outgoing connections, and one of those could take a port before its node starts.
 */
const FREE_PORTS = { min: 10_000, below: 32_768 } as const;

export function isPortFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error) => {
      if (errorCode(error) === 'EADDRINUSE') resolve(false);
      else reject(error);
    });
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** The ports are distinct and random, so that concurrent searches find different ones. */
export async function findFreePorts(host: string, count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(FREE_PORTS.min, FREE_PORTS.below);
    if (await isPortFree(host, port)) ports.add(port);
  }
  return [...ports];
}
