/**
 * The types that the parts of the benchmark share. A row is one workload on one subject. A report consists of rows and
 * texts about them. To add rows, as `ablation/index.ts` does, write subjects: each says what to start, and which
 * driver talks to it.
 */
import type { ProcessSupervisor } from '../scripts/lib/processes/supervisor.ts';

export interface ClusterProcess {
  name: string;
  pid: number;
}

/**
 * A running cluster. `driver` is the URL of a module that exports `connect` (see `LoadDriver`). The load generator
 * imports it, and passes it `target` as JSON.
 */
export interface RunningCluster {
  driver: string;
  target: unknown;
  /** Lists the processes that are running now. */
  processes: () => readonly ClusterProcess[];
  /** Returns the worst event-loop delay in ms since the previous call, for each process that reports one. */
  loopDelays: () => Promise<Readonly<Record<string, number>>>;
  /** Stops or continues all processes, and their clocks. Only Node's processes have a clock that can be stopped. */
  setPaused?: (isPaused: boolean) => Promise<void>;
  /** Called after the cluster's warm-up, before each turn of the subject with this id. */
  beforeTurn?: (subject: string) => Promise<unknown>;
  /** Rejects when a process ends unexpectedly. */
  failure: Promise<never>;
  /** Announces a SIGKILL, so that it does not count as a failure. */
  expectKill: () => void;
  /** Waits until the process has ended, and starts it again. */
  restart: (name: string) => Promise<void>;
  /** Ends all processes. It is safe to call this twice. */
  stop: () => Promise<void>;
}

/** The part of a subject that a result keeps. */
export interface SubjectInfo {
  /** Such as `tangaroa:4`. The part before the colon names the system. */
  id: string;
  /** Such as `Tangaroa, 4 nodes`. */
  label: string;
  nodes: number;
  /** The name and version of a program other than this build, such as `etcd 3.6.1`. */
  version?: string;
  /** Whether the cluster ran before the benchmark, which then cannot see its processes (`--cluster`). */
  isExternal?: boolean;
  /** Whether the links between nodes are encrypted. Results of earlier releases lack it. */
  isEncrypted?: boolean;
}

/** A subject of a measurement: a system with a number of nodes. */
export interface BenchSubject extends SubjectInfo {
  /** Subjects with the same `clusterId` take turns on one cluster. */
  clusterId?: string;
  /** Starts a cluster in an empty directory, so that every round begins with the same state. */
  start: (
    directory: string,
    nodes: number,
    context: ClusterStartContext,
  ) => Promise<RunningCluster>;
}

export interface BenchRunContext {
  stop: AbortSignal;
  children: ProcessSupervisor;
  /** A directory on the disk under test. */
  directory: string;
  /** Whether to leave out the next measurement, because the time limit (`--minutes`) has passed, or after Ctrl-C. */
  isLate: () => boolean;
  /** The time until that limit. */
  msLeft: () => number;
  /** Adds a warning to the report. */
  note: (text: string) => void;
  /** Prints a line of progress. */
  log: (text: string) => void;
}

export interface ClusterStartContext extends BenchRunContext {
  /** The number of client keys that the load generator needs. */
  clientKeys: number;
  /** Present if links have a delay. Maps the ports that nodes listen on to the relay's ports that others must dial. */
  relayPorts?: (targets: readonly number[]) => Promise<readonly number[]>;
}

export type WorkloadOperation =
  'put' | 'put-receipt' | 'get' | 'get-ordered' | 'get-local' | 'mixed' | 'import' | 'none';

export const KEY_DISTRIBUTIONS = ['sequential', 'uniform', 'zipfian'] as const;
export type KeyDistribution = (typeof KEY_DISTRIBUTIONS)[number];

/** Everything that decides what the clients do. An absent field has its default (see `workloads.ts`). */
export interface WorkloadConditions {
  operation: WorkloadOperation;
  /** A number of operations in flight (closed loop), a number due each second (open loop), or none. */
  loop:
    { type: 'closed'; inFlight: number } | { type: 'open'; perSecond: number } | { type: 'rest' };
  /** The number of clients that send the operations. Each has its own key or, for etcd, its own connection. */
  clients: number;
  valueBytes: number;
  /** The number of keys that the workload uses. All of them exist before it starts. */
  keys?: number;
  distribution?: KeyDistribution;
  /** For `mixed`: the share of gets. */
  readPercent?: number;
  /** The delay of every link in each direction. */
  delayMs?: number;
  /** For `import`: the file's name and the number of its records. */
  dataSet?: string;
  /** For `import`: the file's path. The measurement ends when all its records are written. */
  dataFile?: string;
}

/** A workload. Its names follow from its conditions, so two workloads with one id are the same load. */
export interface Workload extends WorkloadConditions {
  /** Such as `put-200-256`. */
  id: string;
  label: string;
  /** The rows of one group form one line of a plot. */
  group: string;
}

export interface BenchRow {
  id: string;
  subject: BenchSubject;
  workload: Workload;
}

/** The result of `connect(target, count)`, which each driver module exports. */
export interface LoadDriver {
  clients: readonly DriverClient[];
  /** Clients that are set up as a server would: operations give up after this time, and their queue is bounded. */
  openLoopClients?: (count: number, timeoutMs: number) => Promise<readonly DriverClient[]>;
  /** Whether each node serves these clients on its main thread. etcd, CometBFT and our etcd API use others. */
  isServedByMainThreads?: boolean;
  /** A client for each node, if the other clients stay with one node while it hangs. */
  nodeClients?: readonly DriverClient[];
  /** The names of all nodes, if the benchmark may not have started them. */
  nodes?: readonly string[];
  /** Returns the counters of each node that answers in time. */
  counts: (timeoutMs?: number) => Promise<Readonly<Record<string, NodeCounters>>>;
  /** Returns the cumulative counters of all clients together. */
  clientCounts?: () => Readonly<Record<string, number>>;
}

/**
 * A client. Each operation resolves when the system has acknowledged it durably, and rejects if it failed. A read
 * resolves to the length of the value in bytes, or null if there is none.
 */
export interface DriverClient {
  put: (key: string | Uint8Array, value: Uint8Array) => Promise<unknown>;
  /** Rejects if the system has no receipts. */
  putWithReceipt: (key: string, value: Uint8Array) => Promise<unknown>;
  /** A linearizable read. */
  get: (key: string) => Promise<number | null>;
  /** A linearizable read through the log. It equals `get` if the system has only one kind. */
  getOrdered: (key: string) => Promise<number | null>;
  /** A read from a single node. */
  getLocal: (key: string) => Promise<number | null>;
}

/** The state and the cumulative counters of a node. The node defines the names of its counters. */
export interface NodeCounters {
  leader: string | null;
  term: number;
  /** How often the node has doubled its timeouts (S3). It is 0 for systems without backoff. */
  backoff: number;
  /** The index of the last applied entry. */
  applied: number;
  counters: Readonly<Record<string, number>>;
}

export interface RoundTiming {
  rounds: number;
  /** The measured time of each row in each round. */
  seconds: number;
  /** Into how many windows a closed loop splits that time. Results of earlier releases lack it, and had one. */
  windows?: number;
  warmUpSeconds: number;
}
