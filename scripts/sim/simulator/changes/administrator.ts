/**
 * An administrator of the simulated cluster (G3). It signs the next configuration, and resends it to nodes until the
 * epoch ends. Sometimes it submits two changes in one epoch, or abandons one change for another.
 */
import type { ConfigurationChange } from '../../../../src/consensus/model/change.ts';
import type { EpochProof } from '../../../../src/consensus/model/certificate.ts';
import type { ClientRecord, Configuration } from '../../../../src/consensus/model/configuration.ts';
import type { ClientId, Epoch, NodeId, Signature } from '../../../../src/consensus/model/ids.ts';
import type { NodeToClientMessage } from '../../../../src/consensus/model/message.ts';
import type { ClientStatement } from '../../../../src/consensus/model/statement.ts';
import { configurationDigest } from '../../../../src/wire/change.ts';
import { encodeClientMessage } from '../../../../src/wire/client.ts';
import { checkConfiguration } from '../../../../src/wire/configuration-check.ts';
import { OTHER_EPOCH_DETAIL } from '../../../../src/replica/clients/client-handler.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { ClientEpochTracker } from '../clients/epoch-tracker.ts';
import {
  randomConfigurationChange,
  type ConfigurationChanger,
  type ConfigurationChangeDeps,
} from './next-change.ts';
import { nodesSafeToWipe } from './next-node-change.ts';
import type { VirtualTimeScheduler } from '../scheduler.ts';
import { nextFinalReconfiguration } from './final-change.ts';

export interface SimAdministratorDeps extends ConfigurationChangeDeps {
  readonly scheduler: VirtualTimeScheduler;
  readonly pauseMsMax: number;
  readonly cluster: ClientEpochTracker;
  readonly signerOf: (client: ClientId) => (statement: ClientStatement) => Signature;
  readonly isHonest: (node: NodeId) => boolean;
  readonly send: (as: ClientId, to: NodeId, frame: Uint8Array) => void;
  readonly reconnect: (as: ClientId, node: NodeId) => void;
  /** Wipes a node's disk. Null in runs in which no disk is lost. */
  readonly losesDisk: ((node: NodeId) => void) | null;
  readonly trace: (what: string) => void;
}

const RETRY_MS = 300;

export class SimAdministrator {
  readonly #deps: SimAdministratorDeps;
  /** The changes that the administrator has submitted in the current epoch, newest last. */
  #pending: readonly ConfigurationChange[] = [];
  /**
   * Whether the run is ending. The administrator then submits only one last change, plus any that are needed to
   * complete a change of voters.
   */
  #isConcluding = false;
  #last: ConfigurationChanger | null = randomConfigurationChange;
  /** When the administrator learned of the current epoch. */
  #sinceMs = 0;
  /** How many epochs began with this administrator's changes. */
  changed = 0;
  /** Whether it waits for new voters however long they take, and so never names another leader meanwhile. */
  isPatient = false;

  constructor(deps: SimAdministratorDeps) {
    this.#deps = deps;
    this.#pause();
    this.#repeat();
  }

  /** Whether all requested changes are in force. */
  get idle(): boolean {
    return this.#isConcluding && this.#pending.length === 0 && this.#finalChange === 'done';
  }

  /** Whether the change that `conclude` asked for is not complete yet. */
  get isChanging(): boolean {
    return this.#isConcluding && !this.idle;
  }

  get #configuration(): Configuration {
    return this.#deps.cluster.configuration;
  }

  get #administrators(): readonly ClientRecord[] {
    return this.#configuration.clients.filter(({ role }) => role === 'admin');
  }

  get #finalChange(): ReturnType<typeof nextFinalReconfiguration> {
    const sinceMs = this.isPatient ? 0 : this.#deps.scheduler.nowMs - this.#sinceMs;
    return nextFinalReconfiguration(this.#configuration, { sinceMs, last: this.#last }, this.#deps);
  }

  /** Requests one last change, if any, and whatever is needed to complete it. */
  conclude(last: ConfigurationChanger | null = randomConfigurationChange): void {
    this.#isConcluding = true;
    this.#last = last;
    this.#submitFinalChange();
  }

  #submitFinalChange(): void {
    if (!this.#isConcluding || this.#pending.length > 0) return;
    const next = this.#finalChange;
    if (typeof next !== 'string') this.submit(next);
  }

  #pause(): void {
    const { scheduler, random, pauseMsMax } = this.#deps;
    scheduler.after(random.below(pauseMsMax), () => {
      if (this.#isConcluding) return;
      if (random.chance(1, 20)) this.#loseDisk();
      // Sometimes submit a second change for the same epoch. The one that is ordered first ends the epoch.
      if (this.#pending.length === 0 || random.chance(1, 6)) this.submit(randomConfigurationChange);
      this.#pause();
    });
  }

  #loseDisk(): void {
    const { random, losesDisk } = this.#deps;
    const some = losesDisk === null ? [] : nodesSafeToWipe(this.#configuration, this.#deps);
    if (some.length > 0) losesDisk?.(random.pick(some).id);
  }

  /** Signs a change, and sends it until the epoch ends. */
  submit(choose: ConfigurationChanger): void {
    const { random, trace } = this.#deps;
    const present = this.#configuration;
    const fields = choose(present, this.#deps);
    if (fields === null) return;
    const next = { ...present, ...fields, epoch: (present.epoch + 1) as Epoch };
    // Skip an invalid configuration, as a real client would. A random change can be invalid, because it may list a key
    // again under another name.
    if (checkConfiguration(next) !== null) return;
    const change = this.#sign(next);
    trace(`wants ${change.digest.slice(0, 8)} as epoch ${describe(next)}`);
    // Sometimes abandon the earlier changes. Nodes that already have one may still order it.
    this.#pending = random.chance(1, 2) ? [change] : [...this.#pending, change];
    this.#send();
  }

  #sign(configuration: Configuration): ConfigurationChange {
    const { signerOf, digest } = this.#deps;
    const signed = configurationDigest(configuration, digest);
    const signatures = this.#administrators
      .slice(0, this.#configuration.administrators)
      .map(({ id }) => ({
        client: id,
        signature: signerOf(id)({ kind: 'change', configurationDigest: signed }),
      }))
      .sort((a, b) => (a.client < b.client ? -1 : 1));
    return { configuration, digest: signed, signatures };
  }

  #send(): void {
    const { random, cluster, send } = this.#deps;
    const [{ id }] = this.#administrators as [ClientRecord];
    for (const change of this.#pending) {
      const frame = encodeClientMessage({ kind: 'change', change });
      const isToAll = random.chance(1, 2);
      for (const node of cluster.nodes) if (isToAll || random.chance(1, 3)) send(id, node, frame);
    }
  }

  #repeat(): void {
    const { scheduler, random, cluster, reconnect } = this.#deps;
    scheduler.after(RETRY_MS + random.below(RETRY_MS), () => {
      const [{ id }] = this.#administrators as [ClientRecord];
      const isWaiting = this.#pending.length > 0 || this.#configuration.target !== null;
      if (isWaiting) reconnect(id, random.pick(cluster.nodes));
      this.#submitFinalChange();
      this.#send();
      this.#repeat();
    });
  }

  follow(proofs: readonly EpochProof[]): void {
    const { cluster, scheduler } = this.#deps;
    for (const proof of proofs) {
      if (!cluster.follow([proof])) continue;
      this.#sinceMs = scheduler.nowMs;
      const { content } = proof.entry;
      if (content.kind !== 'configuration' || content.reason.type !== 'signed') continue;
      this.changed++;
      if (this.#isConcluding) this.#last = null;
    }
    // G3: changes that were signed for an earlier epoch are void.
    this.#pending = this.#pending.filter(
      ({ configuration }) => configuration.epoch > cluster.epoch,
    );
    this.#submitFinalChange();
  }

  receive(from: NodeId, as: ClientId, message: NodeToClientMessage): void {
    if (message.signed.signer !== from) return;
    if (message.kind === 'succession') return this.follow([message.body]);
    if (message.kind !== 'refusal') return;
    const { code, detail } = message.body;
    const isOfAnotherEpoch = detail.startsWith(OTHER_EPOCH_DETAIL);
    if (isOfAnotherEpoch) this.#deps.reconnect(as, from);
    else if (this.#deps.isHonest(from) && code !== 'stopping' && code !== 'overloaded')
      throw new InvariantViolation('answers', `${from} refuses a change: ${code}, ${detail}`);
  }
}

function describe({ epoch, voters, target, standbys, first }: Configuration): string {
  const parts = [
    `${epoch}: ${voters.join(' ')}`,
    target === null ? '' : `target ${target.join(' ')}`,
    standbys.length === 0 ? '' : `standbys ${standbys.join(' ')}`,
    first === null ? '' : `first ${first}`,
  ];
  return parts.filter((part) => part !== '').join(', ');
}
