/** The interface through which the simulator runs either Tangaroa or plain Raft. Each run has one `SimProtocol`. */
import type { Random } from '../../../src/base/random.ts';
import type { CoreStatus, InspectableCore } from '../../../src/consensus/core.ts';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { ClientId, NodeId, Signature } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { ClientStatement } from '../../../src/consensus/model/statement.ts';
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import type { RaftState } from '../../../src/consensus/raft/state.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import type { MessageVerifier } from '../../../src/crypto/verify.ts';
import type { LocalNodeStatus } from '../../../src/replica/clients/status.ts';
import type { AnyReplica } from '../../../src/replica/host.ts';
import type { Links } from '../../../src/replica/ports.ts';
import type { ReplicaOwner, SharedReplicaDeps } from '../../../src/server/protocols.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import type { ScriptedAttacks } from '../../adversary/script.ts';
import type { CommonCheckerSet } from './checkers/checkers.ts';
import type { ConfigurationHistory } from './changes/configuration-history.ts';
import type { SimNodeKeys } from './node/keys.ts';
import type { SimNetwork, ProcessAddress } from './network.ts';
import type { SimClientKeys } from './clients/client-keys.ts';
import type { SimPlan } from './plan.ts';
import type { VirtualTimeScheduler } from './scheduler.ts';
import type { SimTrace } from './trace.ts';
import type { NodeObserverDeps } from './node/observed.ts';

/** The parts of a simulated cluster that exist before its nodes. */
export interface SimContext {
  readonly plan: SimPlan;
  /** Whether checkers observe the run. False in the playground's lessons and free play. */
  readonly isChecked: boolean;
  readonly random: Random;
  readonly traitorRandom: Random;
  readonly scripts?: ScriptedAttacks | undefined;
  readonly scheduler: VirtualTimeScheduler;
  readonly trace: SimTrace;
  readonly genesis: Genesis;
  readonly context: WireContext;
  readonly history: ConfigurationHistory;
  readonly clientKeys: SimClientKeys;
  /** All nodes that will ever be members. */
  readonly nodeIds: readonly NodeId[];
  keysOf(node: NodeId): SimNodeKeys;
  clientSecret(client: ClientId): Uint8Array;
}

/** The parts of a process that do not depend on the protocol. */
export interface SimReplicaDeps extends SharedReplicaDeps {
  readonly owner: ReplicaOwner;
  readonly address: ProcessAddress;
  readonly recovered: RecoveredState;
  readonly watch: NodeObserverDeps;
}

/** A core whose state the simulator can read. */
export type CoreOfEitherProtocol =
  | { readonly protocol: 'tangaroa'; readonly core: InspectableCore<PeerMessage, TangaroaState> }
  | { readonly protocol: 'raft'; readonly core: InspectableCore<RaftMessage, RaftState> };

export interface RunningReplica {
  readonly running: CoreOfEitherProtocol;
  readonly replica: AnyReplica;
  /** Passes the host's status and the core's whole state to the checkers, if the node is honest. */
  poll(status: LocalNodeStatus): void;
  /** Called when the process ends. */
  ended(): void;
}

/** The traitors of a run. */
export interface SimAdversary {
  readonly ids: ReadonlySet<NodeId>;
  /** How often each attack acted. */
  readonly exercised: ReadonlyMap<string, number>;
  /** Lets the traitors overhear all frames. */
  join(network: SimNetwork): void;
  /** Called for every frame from a node to a client. */
  overhearAnswer?(from: NodeId, frame: Uint8Array): void;
}

export interface SimProtocol {
  readonly checkers: CommonCheckerSet;
  readonly adversary: SimAdversary;
  run(process: SimReplicaDeps): RunningReplica;
  /** The links of a process for the exchange of its snapshots (K5). */
  snapshotLinks(address: ProcessAddress, links: Links): Pick<Links, 'sendToPeer'>;
  /** C3: how many of these voters must give the same answer before a client accepts it. */
  repliesNeeded(voters: number): number;
  /** Makes a verifier for the nodes' messages to clients in the epoch whose first entry is `entry`. */
  makeVerifier(entry: Entry): MessageVerifier;
  /**
   * How long the cluster may take after the faults end to answer every request and bring all nodes to the same state.
   * `honest` has the status of each honest node.
   */
  livenessBoundMs(honest: readonly CoreStatus[]): number;
  makeClientSigner(client: ClientId): (statement: ClientStatement) => Signature;
}
