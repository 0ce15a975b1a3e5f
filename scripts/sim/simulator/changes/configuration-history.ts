/**
 * All configurations of a run, in order, for the checkers and the planner. The first honest node that enters an epoch
 * adds the epoch's proof here (G5).
 */
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import {
  leaderRotation,
  type ClientRecord,
  type Configuration,
} from '../../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { ClientId, Epoch, NodeId, Term } from '../../../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../../../src/crypto/epochs.ts';
import type { SignatureCheckerOptions } from '../../../../src/crypto/signatures.ts';
import type { Genesis } from '../../../../src/wire/genesis.ts';
import { fakeEd25519 } from '../../../lib/protocol/fake-ed25519.ts';

export class ConfigurationHistory {
  readonly #epochs: EpochHistory;
  readonly #genesis: Entry;
  readonly #options: Omit<SignatureCheckerOptions, 'epochStart'>;
  readonly #clients = new Map<ClientId, ClientRecord>();
  /** Called for every epoch after the first, when it begins. */
  readonly #listeners: ((configuration: Configuration) => void)[] = [];

  constructor({ entry, clusterId }: Genesis, { digest }: Pick<SignatureCheckerOptions, 'digest'>) {
    this.#genesis = entry;
    this.#epochs = new EpochHistory(entry);
    this.#options = { clusterId, digest };
    this.#noteClients(this.configuration);
  }

  get configuration(): Configuration {
    return this.#epochs.configuration;
  }

  /** Returns a new list of epochs with only the genesis. Clients and administrators extend their own lists. */
  begin(): EpochHistory {
    return new EpochHistory(this.#genesis);
  }

  onEpoch(listener: (configuration: Configuration) => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Verifies and records the proof that an honest node stores. Returns null, or the reason why the proof is invalid or
   * conflicts with a known one.
   */
  note(proof: EpochProof): string | null {
    const { epoch } = this.configuration;
    const begins = proof.entry.header.epoch + 1;
    const known = this.#epochs.proofOf(begins as Epoch);
    if (known !== null) {
      const isSame = known.entry.hash === proof.entry.hash;
      return isSame ? null : `epoch ${begins} has two configurations`;
    }
    const fault = this.follow(this.#epochs, proof);
    if (fault !== null || this.configuration.epoch === epoch) return fault ?? 'it proves nothing';
    for (const listener of this.#listeners) listener(this.configuration);
    return null;
  }

  /**
   * Verifies a proof and adds it to `epochs`. It also records the epoch's clients right away, because a traitor may
   * present the proof before any honest node enters the epoch.
   */
  follow(epochs: EpochHistory, proof: EpochProof): string | null {
    const result = epochs.follow(proof, this.#options, { ed25519: fakeEd25519 });
    this.#noteClients(epochs.configuration);
    return result.ok ? null : result.reason;
  }

  #noteClients({ clients }: Configuration): void {
    for (const client of clients) this.#clients.set(client.id, client);
  }

  /** The latest record of a client; null if no configuration ever listed it. */
  client(id: ClientId): ClientRecord | null {
    return this.#clients.get(id) ?? null;
  }

  /** The entry with which an epoch began. */
  entryOf(epoch: Epoch): Entry {
    return this.#epochs.proofOf(epoch)?.entry ?? this.#genesis;
  }

  configurationOf(epoch: Epoch): Configuration {
    return this.#epochs.configurationOf(epoch);
  }

  proofsAfter(epoch: Epoch): readonly EpochProof[] {
    return this.#epochs.proofsAfter(epoch);
  }

  /** E1: the designated leader of a term. */
  candidateOf(epoch: Epoch, term: Term): NodeId | null {
    const order = leaderRotation(this.configurationOf(epoch));
    const turn = term - this.entryOf(epoch).header.term - 1;
    return turn < 0 ? null : (order[turn % order.length] as NodeId);
  }
}
