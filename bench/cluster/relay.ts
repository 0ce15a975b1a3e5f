/** The process that runs all lines of a cluster: `relay.js DELAY_MS PORT:TARGET …`. It reports when they are open. */
import process from 'node:process';
import { openLine } from './line.ts';

const [delay, ...lines] = process.argv.slice(2);
await Promise.all(
  lines.map((line) => {
    const [port = 0, target = 0] = line.split(':').map(Number);
    return openLine({ port, target, delayMs: Number(delay) });
  }),
);
process.once('disconnect', () => process.exit(0));
process.send?.('open');
