/** Measures what the relay itself adds to the latency, so that readers can deduct it: the round trip of a byte. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { startRelay } from '../cluster/link-delay.ts';
import type { BenchRunContext } from '../contract.ts';
import { median } from '../../scripts/lib/figures/statistics.ts';
import type { LinkLatency } from './result.ts';

const ROUND_TRIPS = 25;

/** Returns the median round-trip time to an echo server. */
async function roundTripMs(port: number, signal: AbortSignal): Promise<number> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true, signal });
  const times = [];
  // The first round trip includes the connection, so it does not count.
  for (let at = 0; at <= ROUND_TRIPS; at++) {
    const sentMs = performance.now();
    socket.write('x');
    await once(socket, 'data');
    times.push(performance.now() - sentMs);
  }
  socket.destroy();
  return median(times.slice(1));
}

/** The delay applies in each direction. */
export async function measureLinkLatency(
  delayMs: number,
  { directory, children, stop }: BenchRunContext,
): Promise<LinkLatency> {
  const echo = createServer({ noDelay: true }, (socket) =>
    socket.pipe(socket).on('error', () => undefined),
  );
  await once(echo.listen({ host: '127.0.0.1', port: 0 }), 'listening');
  const { port } = echo.address() as AddressInfo;
  const throughRelay = async (ms: number) => {
    const { relay, ports } = await startRelay([port], { directory, children });
    relay.process.send(ms);
    const tripMs = await roundTripMs(ports[0] ?? 0, stop);
    relay.process.kill('SIGKILL');
    await relay.ended;
    return tripMs;
  };
  try {
    return {
      delayMs,
      directMs: await roundTripMs(port, stop),
      relayMs: await throughRelay(0),
      distantMs: await throughRelay(delayMs),
    };
  } finally {
    echo.close();
  }
}
