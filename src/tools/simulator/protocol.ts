/** Everything that the simulator needs to run a certain protocol. Each run has one such object. */
import type { Random } from '../../base/random.ts';
import type { CoreStatus, OpenCore } from '../../consensus/core.ts';
import type { Recovered } from '../../consensus/model/record.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import type { ClientId, NodeId, Signature } from '../../consensus/model/ids.ts';
import type { PeerMessage } from '../../consensus/model/message.ts';
import type { ClientStatement } from '../../consensus/model/statement.ts';
import type { RaftMessage } from '../../consensus/raft/message.ts';
import type { State as RaftState } from '../../consensus/raft/state.ts';
import type { State as TangaroaState } from '../../consensus/tangaroa/state.ts';
import type { Verifier } from '../../crypto/verify.ts';
import type { ReplicaDeps, ReplicaOptions } from '../../replica/replica-deps.ts';
import type { AnyMessage, Protocol } from '../../replica/protocol.ts';
import type { HostStatus } from '../../replica/status.ts';
import type { AnyReplica } from '../../replica/host.ts';
import type { Links } from '../../replica/ports.ts';
import type { WireContext } from '../../wire/context.ts';
import type { Genesis } from '../../wire/genesis.ts';
import type { Watchers } from './checkers/checkers.ts';
import type { ConfigurationHistory } from './changes/configuration-history.ts';
import type { SimKeys } from './node/keys.ts';
import type { Network, Place } from './network.ts';
import type { ClientKeys } from './clients/client-keys.ts';
import type { Plan } from './plan.ts';
import type { Runtime } from './runtime.ts';
import type { Scheduler } from './scheduler.ts';
import type { Trace } from './trace.ts';
import type { WatchDeps } from './node/observed.ts';

/** The parts of a simulated cluster that exist before its nodes. */
export interface Grounds {
  readonly plan: Plan;
  /** Whether checkers observe the run. False in the playground's lessons and free play. */
  readonly isChecked: boolean;
  readonly random: Random;
  /** The generator for traitors. */
  readonly traitorRandom: Random;
  readonly scripts?: Runtime['scripts'];
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly genesis: Genesis;
  readonly context: WireContext;
  readonly history: ConfigurationHistory;
  readonly clientKeys: ClientKeys;
  /** All nodes that will ever be members. */
  readonly nodeIds: readonly NodeId[];
  keysOf(node: NodeId): SimKeys;
  clientSecret(client: ClientId): Uint8Array;
}

/** The parts of a process that do not depend on the protocol. */
export interface Process extends Omit<ReplicaDeps<AnyMessage>, keyof Protocol<AnyMessage>> {
  readonly options: ReplicaOptions;
  readonly place: Place;
  readonly recovered: Recovered;
  readonly watch: WatchDeps;
}

/** A core whose state the simulator can read. */
export type SomeCore =
  | { readonly protocol: 'tangaroa'; readonly core: OpenCore<PeerMessage, TangaroaState> }
  | { readonly protocol: 'raft'; readonly core: OpenCore<RaftMessage, RaftState> };

export interface Running {
  readonly running: SomeCore;
  readonly replica: AnyReplica;
  /** Passes the host's status and the core's whole state to the checkers, if the node is honest. */
  look(status: HostStatus): void;
  /** Called when the process ends. */
  ended(): void;
}

/** The traitors of a run. */
export interface Conspirators {
  readonly ids: ReadonlySet<NodeId>;
  /** How often each attack acted. */
  readonly exercised: ReadonlyMap<string, number>;
  /** Lets the traitors overhear all frames. */
  join(network: Network): void;
  /** Called for every frame from a node to a client. */
  overhearAnswer?(from: NodeId, frame: Uint8Array): void;
}

export interface SimProtocol {
  readonly checkers: Watchers;
  readonly conspiracy: Conspirators;
  run(process: Process): Running;
  /** The links of a process for the exchange of its snapshots (K5). */
  sharing(place: Place, links: Links): Pick<Links, 'sendToPeer'>;
  /** C3: how many of these voters must give the same answer before a client accepts it. */
  believedOf(voters: number): number;
  /** Makes a verifier for the nodes' messages to clients in the epoch that this entry began. */
  makeVerifier(entry: Entry): Verifier;
  /**
   * How long a healed cluster may take until it has answered everything and all nodes are equal. `honest`: the status
   * of the honest nodes.
   */
  livenessBoundMs(honest: readonly CoreStatus[]): number;
  makeClientSigner(client: ClientId): (statement: ClientStatement) => Signature;
}
