/**
 * The process that delays all links of a cluster: `relay.js DELAY_MS PORT:TARGET …`. It notifies its parent when it
 * listens.
 */
import process from 'node:process';
import { openDelayProxy } from './delay-proxy.ts';

const [delay, ...routes] = process.argv.slice(2);
await Promise.all(
  routes.map((route) => {
    const [port = 0, target = 0] = route.split(':').map(Number);
    return openDelayProxy({ port, target, delayMs: Number(delay) });
  }),
);
process.once('disconnect', () => process.exit(0));
process.send?.('open');
