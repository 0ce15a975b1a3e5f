/** Runs simulations in a browser. */
import { portableDigest } from '../../../src/crypto/digest.ts';
import type { SimRuntime } from '../../sim/simulator/runtime.ts';

/**
 * Creates the browser's `SimRuntime`. Its `settled` posts to a `MessageChannel`, because the message arrives after all
 * pending microtasks, without the minimum delay of a timer.
 */
export function browserSimRuntime(): SimRuntime {
  const { port1, port2 } = new MessageChannel();
  let waiting: (() => void)[] = [];
  port1.onmessage = () => {
    const resolved = waiting;
    waiting = [];
    for (const resolve of resolved) resolve();
  };
  return {
    digest: portableDigest,
    openPrograms: () => null,
    settled: () =>
      new Promise((resolve) => {
        waiting.push(resolve);
        port2.postMessage(null);
      }),
  };
}
