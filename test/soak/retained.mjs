/** Measures what the current thread retains after a garbage collection. */
import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import v8 from 'node:v8';
import { runInNewContext } from 'node:vm';

/**
 * @typedef {object} Retained
 * @property {number} heap bytes, without compiled code, which grows while a thread warms up
 * @property {number} buffers the bytes of array buffers
 * @property {number} handles sockets, timers and pending requests
 */

/** With the real limits, these caches and queues take thousands of operations to fill, and look like leaks until then. */
export const SMALL_CACHES = {
  verifiedSignaturesMax: 64,
  recentHeaders: 64,
  readyLagMax: 64,
  witnessedIndexesMax: 64,
  sessionsInMemoryMax: 64,
  clientRequestsMax: 128,
  pendingPerClientMax: 64,
  adminSamplesMax: 64,
  gatewayHistoryBytesMax: 16_384,
};

v8.setFlagsFromString('--expose-gc');
const collect = /** @type {() => void} */ (runInNewContext('gc'));

/** @returns {Promise<Retained>} */
export async function measureRetained() {
  // The second collection waits until the first has freed its array buffers, and finalizers have run.
  collect();
  await nextTurn();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const code = v8.getHeapCodeStatistics();
  return {
    heap: heapUsed - code.code_and_metadata_size - code.bytecode_and_metadata_size,
    buffers: arrayBuffers,
    handles: process.getActiveResourcesInfo().length,
  };
}
