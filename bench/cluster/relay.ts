/**
 * The process that delays all links of a cluster: `relay.js PORT:TARGET …`. It notifies its parent when it listens. It
 * adds no delay until its parent sends one, in milliseconds.
 */
import process from 'node:process';
import { openDelayProxy } from './delay-proxy.ts';

let delayMs = 0;
await Promise.all(
  process.argv.slice(2).map((route) => {
    const [port = 0, target = 0] = route.split(':').map(Number);
    return openDelayProxy(port, target, () => delayMs);
  }),
);
process.on('message', (ms: number) => (delayMs = ms));
process.once('disconnect', () => process.exit(0));
process.send?.('open');
