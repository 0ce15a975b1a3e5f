/** The runtime for simulated runs in a process of Node. */
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { openEtcdWorkload } from './simulator/etcd/workload.ts';
import type { SimRuntime } from './simulator/runtime.ts';

export const NODE_RUNTIME: SimRuntime = {
  digest: nativeDigest,
  openPrograms: openEtcdWorkload,
  settled: () => new Promise((resolve) => setImmediate(resolve)),
};
