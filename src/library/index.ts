/** The library in Node: `import { openClient, parseGenesis } from 'tangaroa'`. */
export type { ClientTls, NodeClientOptions } from '../network/client-transport.ts';
export { nodeClientDeps, nodeTransport, openClient } from '../network/client-transport.ts';
export { readCluster } from '../network/cluster-directory.ts';
export { KeyFileError, readKeyFile } from '../storage/key-files.ts';
export type { KeyFileCode } from '../storage/key-files.ts';
export { restore, startNode } from './on-demand.ts';
export type { RestoredGenesis, RestoreOptions } from '../server/restore/restore-cluster.ts';
export type { DirectoryOptions, NodeOptions, StartDeps } from '../server/node-options.ts';
export type { RunningNode } from '../server/node.ts';
export type { Progress } from '../server/progress.ts';
export type { MemoryStore } from '../storage/memory-storage.ts';
export { startTestCluster } from './test-cluster.ts';
export type { TestCluster, TestClusterOptions } from './test-cluster.ts';
export { Rejected } from '../machine/api.ts';
export type { Context, Machine, Reader, Row, Store } from '../machine/api.ts';
export type { Budget, RawContext, RawMachine, RawQueryContext } from '../machine/raw.ts';
export type { AttackScript, ScriptNode } from './attack-script.ts';
export * from '../client/index.ts';
