/** The dependencies of the components that outlive a node's replicas. */
import type { Ed25519 } from '../crypto/ed25519.ts';
import type { EpochHistory } from '../crypto/epochs.ts';
import type { NodeSigner } from '../crypto/sign.ts';
import type { ReplicatedStateMachine } from '../machine/machine.ts';
import type { Clock, Links, LoadedLog, Logger } from '../replica/ports.ts';
import type { OpenNodeLogOptions } from '../storage/level-log.ts';
import type { WireContext } from '../wire/context.ts';

export interface ReplicaHostComponentDeps {
  readonly log: Logger;
  readonly data: OpenNodeLogOptions;
  readonly machine: ReplicatedStateMachine;
  readonly loaded: LoadedLog;
  readonly links: Links;
  /** All known epochs, including those that peers have proven and this log has not reached yet. */
  readonly knownEpochs: EpochHistory;
  readonly clock: Clock;
  readonly context: WireContext;
  readonly ed25519: Ed25519;
  readonly signer: NodeSigner;
  /** Called after a snapshot from peers has replaced the state. */
  readonly onInstalled: () => void;
}
