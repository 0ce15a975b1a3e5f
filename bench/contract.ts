/**
 * The types that the parts of the benchmark share. A row is one workload on one subject. A report consists of rows and
 * texts about them. To add rows, as `ablation/index.ts` does, write subjects: each says what to start, and which
 * driver talks to it.
 */
import type { Children } from './cluster/children.ts';

/** a process that belongs to a cluster */
export interface Proc {
  name: string;
  pid: number;
}

/**
 * A running cluster. `driver` is the URL of a module that exports `connect` (see `Driver`). The load's own process
 * loads it, and passes it `target` as JSON.
 */
export interface Cluster {
  driver: string;
  target: unknown;
  /** those that run now */
  processes: () => readonly Proc[];
  /** worst event-loop delay in ms of each process since this was last asked; empty if a process does not report it */
  loopDelays: () => Promise<Readonly<Record<string, number>>>;
  /** rejects when a process ends unexpectedly */
  failure: Promise<never>;
  /** accepts that the next process ends by SIGKILL */
  expectKill: () => void;
  /** starts a process again once it has ended */
  restart: (name: string) => Promise<void>;
  /** ends all processes; may be called twice */
  stop: () => Promise<void>;
}

/** A subject of a measurement: a system with a number of nodes. */
export interface Subject {
  /** for files: `tangaroa:4` */
  id: string;
  /** for people: `Tangaroa, 4 nodes` */
  label: string;
  nodes: number;
  /** in an empty directory, so that every round finds the same state */
  start: (directory: string, nodes: number, context: StartContext) => Promise<Cluster>;
}

export interface StartContext {
  stop: AbortSignal;
  /** every process is started through it */
  children: Children;
  /** how many writers the load will be */
  clientKeys: number;
  /**
   * where nodes and clients are far from each other: the ports that they have to use instead of those that a process
   * listens at
   */
  reach?: (targets: readonly number[]) => Promise<readonly number[]>;
}

export type Operation =
  'put' | 'put-receipt' | 'get' | 'get-ordered' | 'get-local' | 'mixed' | 'import' | 'none';

/** A load: a number of operations in flight (closed loop), a number due each second (open loop), or none. */
export interface Workload {
  /** for files: `put-256` */
  id: string;
  /** for people */
  label: string;
  /** rows of one group make one line of a plot */
  group: string;
  operation: Operation;
  loop:
    { type: 'closed'; inFlight: number } | { type: 'open'; perSecond: number } | { type: 'rest' };
  /** keys (for etcd: connections) that take turns in sending the operations */
  clients: number;
  valueBytes: number;
  /** that are written, and exist before */
  keys?: number;
  /** of `import`: JSON lines with `key` and `value`; the row ends when all are written */
  dataFile?: string;
}

export interface Row {
  id: string;
  subject: Subject;
  workload: Workload;
}

/** The result of `connect(target, count)`, which each driver module exports. */
export interface Driver {
  /** as many as requested */
  clients: readonly DriverClient[];
  /** what each node that answers in time counted */
  counts: (timeoutMs?: number) => Promise<Readonly<Record<string, NodeCounts>>>;
}

/**
 * A client. Each operation resolves when the system has acknowledged it durably, and rejects if it failed. A read
 * resolves to the length of the value in bytes, or null if there is none.
 */
export interface DriverClient {
  put: (key: string, value: Uint8Array) => Promise<unknown>;
  /** rejects if the system has no receipts */
  putWithReceipt: (key: string, value: Uint8Array) => Promise<unknown>;
  /** linearizable */
  get: (key: string) => Promise<number | null>;
  /** the same, but through the log if the system also has a way around it */
  getOrdered: (key: string) => Promise<number | null>;
  /** the answer of a single node */
  getLocal: (key: string) => Promise<number | null>;
}

/** Growing counters and the state of a node. The node defines the names of its counters. */
export interface NodeCounts {
  leader: string | null;
  term: number;
  /** how often its timeouts were doubled (S3); 0 if the system never does this */
  backoff: number;
  /** index */
  applied: number;
  counters: Readonly<Record<string, number>>;
}

export interface Pace {
  rounds: number;
  seconds: number;
  warmUpSeconds: number;
}
