/** A traitor's node in Tangaroa. */
import type { Random } from '../../../base/random.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import type { PeerMessage } from '../../../consensus/model/message.ts';
import type { Signer } from '../../../crypto/sign.ts';
import { encodePeerMessage } from '../../../wire/peer.ts';
import type { Armament, AttackKind } from './attack.ts';
import { Forge } from './forge.ts';
import type { Coordinator } from './coordination.ts';
import { Possessed } from './possessed.ts';
import type { Timing } from './possessed.ts';

export interface TraitorDeps {
  readonly coordinator: Coordinator;
  readonly scheduler: Timing;
  readonly random: Random;
  /** For the trace: describes what the traitor did. */
  readonly trace: (what: string) => void;
}

export class Traitor extends Possessed<PeerMessage, Traitor> {
  readonly coordinator: Coordinator;
  readonly forge: Forge;

  constructor(
    id: NodeId,
    attacks: readonly Armament<PeerMessage, Traitor>[],
    { coordinator, ...deps }: TraitorDeps,
  ) {
    super(id, {
      ...deps,
      context: coordinator.context,
      encode: encodePeerMessage,
      read: (frame) => coordinator.read(frame),
    });
    this.coordinator = coordinator;
    this.forge = new Forge(coordinator);
    this.arm(attacks);
    coordinator.listen(this);
  }

  protected get me(): Traitor {
    return this;
  }

  protected override isArmedWith({ needsNoVote }: AttackKind): boolean {
    return needsNoVote === true || this.coordinator.traitors.includes(this.id);
  }

  get signer(): Signer {
    return this.coordinator.signer(this.id);
  }

  get peers(): readonly NodeId[] {
    return this.coordinator.members.filter((id) => id !== this.id);
  }

  /** Like `send`, for false content, from which other traitors must not learn. */
  sendFalse(to: NodeId | 'all', message: PeerMessage): void {
    this.coordinator.disown(this.frameOf(message));
    this.send(to, message);
  }
}
