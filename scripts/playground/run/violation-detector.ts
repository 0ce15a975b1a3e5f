/**
 * Finds the rule that a faulty node violates, as far as its signatures show it. Honest nodes are not checked here,
 * because the simulator checks their code against the same rules.
 */
import { leaderRotation } from '../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { FrameInFlight } from '../../sim/simulator/network.ts';
import { SpecConformanceTracker } from '../../sim/simulator/specification/conformance.ts';
import type { SimCluster } from '../../sim/simulator/cluster.ts';
import { decodePeerMessage } from '../../../src/wire/peer.ts';

export interface RuleViolation {
  readonly node: NodeId;
  /** The number of the rule in docs/specification/rules.md. */
  readonly rule: string;
  readonly says: string;
}

export class RuleViolationDetector {
  readonly #world: SimCluster;
  readonly #isLying: (node: NodeId) => boolean;
  readonly #tracker: SpecConformanceTracker;
  /** The last checked frame. A broadcast is a single frame, so it is checked only once. */
  #last: { readonly frame: Uint8Array; readonly broken: RuleViolation | null } | null = null;

  constructor(world: SimCluster, isLying: (node: NodeId) => boolean) {
    const { history } = world;
    this.#world = world;
    this.#isLying = isLying;
    this.#tracker = new SpecConformanceTracker({
      isHonest: (node) => world.isHonest(node),
      votersOf: (epoch) =>
        epoch > history.configuration.epoch ? [] : leaderRotation(history.configurationOf(epoch)),
      genesisOf: (epoch) => history.entryOf(epoch),
    });
  }

  check({ frame }: Pick<FrameInFlight, 'frame'>): RuleViolation | null {
    if (this.#last?.frame !== frame) this.#last = { frame, broken: this.#findViolation(frame) };
    return this.#last.broken;
  }

  #findViolation(frame: Uint8Array): RuleViolation | null {
    const decoded = decodePeerMessage(frame, this.#world.context);
    if (!decoded.ok) return null;
    const violations = this.#tracker.sent(decoded.value);
    const violation = violations.find(({ node }) => this.#isLying(node));
    if (violation === undefined) return null;
    const { node, rule } = violation;
    return { node, rule: rule.rule, says: rule.says };
  }
}
