/** A client's knowledge of the cluster: the newest epoch that was proven to it (G5, C3). */
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import type { Configuration } from '../../../../src/consensus/model/configuration.ts';
import type { ClientId, Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { EpochHistory } from '../../../../src/crypto/epochs.ts';
import type { MessageVerifier } from '../../../../src/crypto/verify.ts';
import type { ConfigurationHistory } from '../changes/configuration-history.ts';
import type { SimProtocol } from '../protocol.ts';

export interface ClientEpochTrackerDeps {
  readonly history: ConfigurationHistory;
  readonly protocol: SimProtocol;
}

export class ClientEpochTracker {
  readonly #epochs: EpochHistory;
  readonly #deps: ClientEpochTrackerDeps;
  /** Verifies messages with the newest epoch's keys. */
  #verifier: MessageVerifier;

  constructor(deps: ClientEpochTrackerDeps) {
    this.#deps = deps;
    this.#epochs = deps.history.begin();
    this.#verifier = deps.protocol.makeVerifier(this.#epochs.current);
  }

  get configuration(): Configuration {
    return this.#epochs.configuration;
  }

  get epoch(): Epoch {
    return this.configuration.epoch;
  }

  /** The nodes whose answers count. */
  get nodes(): readonly NodeId[] {
    return this.configuration.voters;
  }

  /** C3: how many nodes must give the same answer. */
  get repliesNeeded(): number {
    return this.#deps.protocol.repliesNeeded(this.nodes.length);
  }

  get verifier(): MessageVerifier {
    return this.#verifier;
  }

  lists(id: ClientId): boolean {
    return this.configuration.clients.some((client) => client.id === id);
  }

  /** Applies proofs of epochs, and ignores invalid ones. Returns whether the epoch advanced. */
  follow(proofs: readonly EpochProof[]): boolean {
    const before = this.epoch;
    for (const proof of proofs) this.#deps.history.follow(this.#epochs, proof);
    if (this.epoch === before) return false;
    this.#verifier = this.#deps.protocol.makeVerifier(this.#epochs.current);
    return true;
  }
}
