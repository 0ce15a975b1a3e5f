/** The interfaces through which the etcd server uses its node (W9). */
import type { Answer } from '../../client/api.ts';
import type { CallOptions } from '../../client/ports.ts';
import type { EtcdAnswer, EtcdDataQuery } from '../machine/query.ts';

export interface BackendProgress {
  /** Log index of the last entry that the node has applied. */
  readonly applied: number;
  /** The leader, as far as this node knows. */
  readonly leader: string | null;
  readonly term: number;
  /**
   * How often the node has installed a snapshot from its peers. Answers given before an installation may have been
   * wrong (W13).
   */
  readonly statesInstalled: number;
}

export interface EtcdNodeStatus {
  /** The leader, if this node is in contact with it and with a quorum. */
  readonly leader: string | null;
  /** Log index of the last entry that this node knows to be committed. */
  readonly committed: number;
  /** The quota in bytes for all keys together (Q1); 0 if there is no quota. */
  readonly quota: number;
  /** The number of bytes that count against the quota. Without a quota, this is the size of the state on disk. */
  readonly stateBytes: number;
  readonly isFull: boolean;
  /** Whether the state differs from the one that a quorum has signed (V2). */
  readonly isWrong: boolean;
}

export interface EtcdBackend {
  /**
   * Answers from a state that contains everything that was committed before this call. Without this function, the
   * server first asks the cluster how far the log is committed (W11).
   *
   * @throws Rejected, ReadBudgetError, TangaroaError
   */
  newest?(query: EtcdDataQuery): Promise<EtcdAnswer>;
  /** Called when the cluster has executed a command of this server, at this log index and revision. */
  wrote?(index: number, revision: number): void;
  /**
   * Queries the state machine, which has applied at least the entry at index `applied`. Returns a promise only if the
   * query has to wait.
   *
   * @throws Rejected, ReadBudgetError, TangaroaError
   */
  ask(query: EtcdDataQuery): EtcdAnswer | Promise<EtcdAnswer>;
  readonly progress: BackendProgress;
  /** Equal to `progress.applied`. */
  readonly applied: number;
  status(): Promise<EtcdNodeStatus>;
  /**
   * Calls `listener` after each change of `progress`, until the returned function is called. A change of `applied`
   * alone is reported only after `await(true)`.
   */
  watch(listener: (progress: BackendProgress) => void): () => void;
  await(isAwaited: boolean): void;
}

/** Sends commands and reads to the cluster, with the key of the node's own client (W1). */
export interface ClusterClient {
  propose(command: Uint8Array, options?: CallOptions): Promise<Answer>;
  read(query: Uint8Array, options?: CallOptions): Promise<Answer>;
  /** C14: how many bytes of commands and results the client keeps outstanding now; default: the most that it ever does. */
  readonly windowBytes?: number;
  /** The newest configuration that the client knows, with the prefixes that accept only sealed values (Q4). */
  readonly known?: { readonly sealed: readonly string[]; readonly epoch?: number };
}

/** An address on which this server listens, or to which a caller has connected. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
}

/** A node in the newest configuration. */
export interface ClusterMember {
  readonly name: string;
  readonly peerUrl: string;
  /** The URLs of this member's etcd API that the caller can reach; empty if there are none, or if they are unknown. */
  readonly clientUrls: readonly string[];
}

export type EtcdLogger = (
  level: 'debug' | 'info' | 'warn' | 'error',
  code: string,
  text: string,
  detail?: Readonly<Record<string, unknown>>,
) => void;
