/** What makes up the host of a node, real or simulated. */
import type { Epoch } from '../consensus/model/ids.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import type { Epochs } from '../crypto/epochs.ts';
import type { Signer } from '../crypto/sign.ts';
import type { ReplicatedMachine } from '../machine/machine.ts';
import type { HostDeps } from '../replica/host.ts';
import type { Clock, Links, LoadedLog } from '../replica/ports.ts';
import type { LogData } from '../storage/level-log.ts';
import type { WireContext } from '../wire/context.ts';

/** What the parts of a node's host have in common. */
export interface HostPartDeps extends Omit<
  HostDeps,
  'catchUp' | 'snapshots' | 'removal' | 'epochs' | 'links' | 'whyRemoved'
> {
  readonly data: LogData;
  readonly machine: ReplicatedMachine;
  readonly loaded: LoadedLog;
  readonly links: Links;
  /** All epochs that the links have proven. */
  readonly newest: Epochs;
  /** The links for frames about snapshots, if they differ from the other links. */
  readonly snapshotLinks?: Links;
  readonly clock: Clock;
  readonly context: WireContext;
  readonly ed25519: Ed25519;
  readonly signer: Signer;
  /** Called when the state was replaced by one from peers. */
  readonly onInstalled?: (() => void) | undefined;
  readonly whyRemoved: (newest: Epochs, settled: () => Epoch | null) => string | null;
}
