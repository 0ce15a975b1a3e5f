/**
 * K3: delays the first checkpoint entry during a rolling upgrade, because that entry stops nodes that run an earlier
 * release.
 */
import { formatList } from '../../base/text.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { isQuorum } from '../../consensus/model/quorum.ts';
import { peersWithFeature } from '../features.ts';
import type { SnapshotManagerDeps } from './ports.ts';

/**
 * How long an upgraded quorum waits for the other nodes to upgrade. The wait is limited, because a faulty node could
 * pose as an earlier release forever.
 */
const GRACE_MS = 3_600_000;
/**
 * The warning about outdated peers is delayed by this long, because a newly connected peer looks outdated until it has
 * announced its features.
 */
const WARN_AFTER_MS = 10_000;

type UpgradeGateDeps = Pick<SnapshotManagerDeps, 'self' | 'epochs' | 'links' | 'clock' | 'log'>;

export class CheckpointFeatureGate {
  readonly #deps: UpgradeGateDeps;
  /** When a quorum first supported checkpoint entries. */
  #upgradedMs = Infinity;
  /** Since when the first checkpoint entry has been waiting for outdated peers. */
  #waitingSinceMs = Infinity;
  #hasWarned = false;

  constructor(deps: UpgradeGateDeps) {
    this.#deps = deps;
  }

  /**
   * Whether the first checkpoint entry may be appended. `isNeeded` is true if a stable snapshot is waiting for that
   * entry; a long wait is then logged.
   */
  isOpen(isNeeded: boolean): boolean {
    const { self, epochs, clock } = this.#deps;
    const nowMs = clock.now().monotonicMs;
    const upgraded = new Set([self, ...peersWithFeature('checkpoint-entries', this.#deps)]);
    const hasQuorum = isQuorum(epochs.configuration.voters, upgraded);
    if (hasQuorum) this.#upgradedMs = Math.min(this.#upgradedMs, nowMs);
    const outdated = this.#outdated();
    if (hasQuorum && (outdated.length === 0 || nowMs - this.#upgradedMs >= GRACE_MS)) return true;
    const isWaiting = isNeeded && outdated.length > 0;
    this.#waitingSinceMs = isWaiting ? Math.min(this.#waitingSinceMs, nowMs) : Infinity;
    if (nowMs - this.#waitingSinceMs >= WARN_AFTER_MS) this.#warn(outdated);
    return false;
  }

  /**
   * The peers that ran an earlier release when they were last linked. Disconnected peers count too, so that a short
   * outage does not open the gate.
   */
  #outdated(): readonly NodeId[] {
    return [...this.#deps.links.peers()].flatMap(([id, { connected, lastHeardMs, knows }]) =>
      (connected || lastHeardMs !== null) && knows?.has('checkpoint-entries') === false ? [id] : [],
    );
  }

  #warn(peers: readonly NodeId[]): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `this node does not truncate its log: upgrade ${formatList(peers)}. An hour after a quorum is upgraded, it proceeds without nodes of earlier releases`;
    this.#deps.log('warn', 'upgrade-needed', text, { peers });
  }
}
