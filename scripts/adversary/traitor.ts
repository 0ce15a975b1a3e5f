/** A traitor's node in Tangaroa. */
import type { Random } from '../../src/base/random.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import type { NodeSigner } from '../../src/crypto/sign.ts';
import { encodePeerMessage } from '../../src/wire/peer.ts';
import type { TriggeredAttack, AttackDescriptor, Attack } from './attack.ts';
import { MessageForger } from './forge.ts';
import type { TraitorCoordinator } from './coordination.ts';
import { BaseTraitor, type AttackScheduler } from './base-traitor.ts';

export type TangaroaAttack = Attack<PeerMessage, Traitor>;
export type TangaroaAttackDescriptor = AttackDescriptor<PeerMessage, Traitor>;

export interface TraitorDeps {
  readonly coordinator: TraitorCoordinator;
  readonly scheduler: AttackScheduler;
  readonly random: Random;
  readonly trace: (what: string) => void;
}

function isSwitchedOn({ trigger }: TriggeredAttack<PeerMessage, Traitor>): boolean {
  return trigger.type !== 'switch' || trigger.isOn();
}

export class Traitor extends BaseTraitor<PeerMessage, Traitor> {
  readonly coordinator: TraitorCoordinator;
  readonly forge: MessageForger;
  readonly #attacks: readonly TriggeredAttack<PeerMessage, Traitor>[];

  constructor(
    id: NodeId,
    attacks: readonly TriggeredAttack<PeerMessage, Traitor>[],
    { coordinator, ...deps }: TraitorDeps,
  ) {
    super(id, {
      ...deps,
      context: coordinator.context,
      encode: encodePeerMessage,
      read: (frame) => coordinator.read(frame),
    });
    this.coordinator = coordinator;
    this.forge = new MessageForger(coordinator);
    this.#attacks = attacks;
    this.arm(attacks);
    coordinator.listen(this);
  }

  protected get me(): Traitor {
    return this;
  }

  protected override canRun({ needsNoVote }: TangaroaAttackDescriptor): boolean {
    return needsNoVote === true || this.coordinator.traitors.includes(this.id);
  }

  /**
   * S1: a Suspect against a traitor would complete those of only f honest voters. That would hide every fault in which too
   * few honest voters notice an attack.
   */
  override withholds(message: PeerMessage): boolean {
    if (message.kind !== 'suspect' || !this.#isAttacking) return false;
    if (this.#attacks.some((each) => isSwitchedOn(each) && each.kind.suspectsTraitors === true))
      return false;
    const suspected = this.coordinator.candidateOf(message.signed.statement.wanted - 1);
    return this.allTraitors.some((traitor) => traitor.id === suspected && traitor.#isAttacking);
  }

  /** In the lab and the playground, a traitor is honest while all its attacks are switched off. */
  get #isAttacking(): boolean {
    return this.#attacks.length === 0 || this.#attacks.some(isSwitchedOn);
  }

  /** M6: nodes take a message only from its signer, so an accomplice's message goes over that accomplice's links. */
  override send(to: NodeId | 'all', message: PeerMessage): void {
    const { signer } = message.signed;
    const accomplice =
      signer === this.id ? undefined : this.allTraitors.find(({ id }) => id === signer);
    if (accomplice === undefined) super.send(to, message);
    else accomplice.send(to, message);
  }

  get signer(): NodeSigner {
    return this.coordinator.signer(this.id);
  }

  get accomplices(): readonly NodeId[] {
    return this.peers.filter((id) => this.coordinator.isTraitor(id));
  }

  /** All traitors of the run, including this one. */
  get allTraitors(): readonly Traitor[] {
    return this.coordinator.listeners.filter((listener) => listener instanceof Traitor);
  }

  get peers(): readonly NodeId[] {
    return this.coordinator.members.filter((id) => id !== this.id);
  }
}
