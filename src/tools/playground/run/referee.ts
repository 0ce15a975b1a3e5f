/**
 * Finds the rule that a faulty node violates, as far as its signatures show it. Honest nodes are not checked here,
 * because the simulator checks their code against the same rules.
 */
import { candidateOrder } from '../../../consensus/model/configuration.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import type { Flight } from '../../simulator/network.ts';
import { Follower } from '../../simulator/specification/follow.ts';
import type { World } from '../../simulator/world.ts';
import { decodePeerMessage } from '../../../wire/peer.ts';

export interface BrokenRule {
  readonly node: NodeId;
  /** The number of the rule in docs/protocol.md. */
  readonly rule: string;
  readonly says: string;
}

export class Referee {
  readonly #world: World;
  readonly #isLying: (node: NodeId) => boolean;
  readonly #follower: Follower;
  /** The last checked frame. A broadcast is a single frame, so it is checked only once. */
  #last: { readonly frame: Uint8Array; readonly broken: BrokenRule | null } | null = null;

  constructor(world: World, isLying: (node: NodeId) => boolean) {
    const { history } = world;
    this.#world = world;
    this.#isLying = isLying;
    this.#follower = new Follower({
      isHonest: (node) => world.isHonest(node),
      votersOf: (epoch) =>
        epoch > history.configuration.epoch ? [] : candidateOrder(history.configurationOf(epoch)),
      genesisOf: (epoch) => history.entryOf(epoch),
    });
  }

  /** Returns the rule that a faulty node violates with this frame, or null. */
  judge({ frame }: Pick<Flight, 'frame'>): BrokenRule | null {
    if (this.#last?.frame !== frame) this.#last = { frame, broken: this.#judge(frame) };
    return this.#last.broken;
  }

  #judge(frame: Uint8Array): BrokenRule | null {
    const decoded = decodePeerMessage(frame, this.#world.context);
    if (!decoded.ok) return null;
    const breaches = this.#follower.sent(decoded.value);
    const breach = breaches.find(({ node }) => this.#isLying(node));
    if (breach === undefined) return null;
    const { node, rule } = breach;
    return { node, rule: rule.rule, says: rule.says };
  }
}
