/** A subject's cluster together with its load generator, from their start to their end. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { BenchRunContext, BenchSubject, RunningCluster, Workload } from '../contract.ts';
import { LoadGenerator, type ClusterPreparation } from '../load/process.ts';
import { DEFAULT_KEY_COUNT, DEFAULT_VALUE_BYTES, hasReads } from '../workloads.ts';

type ClusterSetup = { clients: number } & ClusterPreparation;

/** All workloads that read, or that set their number of keys, must have the same keys. */
export function clusterSetupFor(
  workloads: readonly Workload[],
  warmUpSeconds: number,
): ClusterSetup {
  const needsKeys = workloads.find((workload) => hasReads(workload) || workload.keys !== undefined);
  const { valueBytes = DEFAULT_VALUE_BYTES } =
    needsKeys ?? workloads.find((workload) => workload.valueBytes > 0) ?? {};
  return {
    clients: Math.max(...workloads.map(({ clients }) => clients)),
    valueBytes,
    keys: needsKeys === undefined ? 0 : (needsKeys.keys ?? DEFAULT_KEY_COUNT),
    warmUpSeconds,
  };
}

export interface LoadedCluster {
  cluster: RunningCluster;
  load: LoadGenerator;
  /** Ends all processes, and deletes their data. */
  stop: () => Promise<void>;
}

/** Starts a cluster in a new directory, connects a load generator, writes the keys, and warms both up. */
export async function startLoadedCluster(
  subject: BenchSubject,
  { clients, ...preparation }: ClusterSetup,
  context: BenchRunContext,
): Promise<LoadedCluster> {
  const directory = mkdtempSync(join(context.directory, 'subject-'));
  let cluster: RunningCluster | null = null;
  let load: LoadGenerator | null = null;
  const stop = async () => {
    await load?.end();
    await cluster?.stop();
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    cluster = await subject.start(directory, subject.nodes, { ...context, clientKeys: clients });
    load = new LoadGenerator(cluster, context.children, join(directory, 'load.log'));
    await load.connect(clients);
    await load.prepare(preparation);
    return { cluster, load, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Stops the cluster when `use` has finished. */
export async function withLoadedCluster<T>(
  subject: BenchSubject,
  setup: ClusterSetup,
  context: BenchRunContext,
  use: (cluster: RunningCluster, load: LoadGenerator) => Promise<T>,
): Promise<T> {
  const { cluster, load, stop } = await startLoadedCluster(subject, setup, context);
  try {
    return await use(cluster, load);
  } finally {
    await stop();
  }
}
