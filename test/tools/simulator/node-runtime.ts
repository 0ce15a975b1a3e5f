/** The runtime for simulated runs in a process of Node. */
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { openPrograms } from '../../../src/tools/simulator/etcd/programs.ts';
import type { Runtime } from '../../../src/tools/simulator/runtime.ts';

export const NODE_RUNTIME: Runtime = {
  digest: nativeDigest,
  openPrograms,
  settled: () => new Promise((resolve) => setImmediate(resolve)),
};
