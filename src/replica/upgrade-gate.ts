/** K3, A9: delays the first entry of a new kind during a rolling upgrade, because it stops nodes of earlier releases. */
import { formatList } from '../base/text.ts';
import type { MeteringStage } from '../consensus/core.ts';
import type { EntryHeader } from '../consensus/model/header.ts';
import type { NodeId, Term } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { EpochHistory } from '../crypto/epochs.ts';
import type { ReplicatedStateMachine } from '../machine/machine.ts';
import type { StatusReport } from '../wire/report.ts';
import { peersWithFeature } from './features.ts';
import type { Clock, Links, Logger, PeerFeature } from './ports.ts';

/**
 * How long an upgraded quorum waits for the other nodes to upgrade. The wait is limited, because a faulty node could
 * pose as an earlier release forever.
 */
const GRACE_MS = 3_600_000;
/**
 * A9: how long a leader may lead without metering. Its own wait may have begun only with its term, after a restart. The
 * five extra minutes cover the election, clock drift and batches in transit.
 */
const UNMETERED_TERM_MS_MAX = GRACE_MS + 300_000;
/**
 * A warning about outdated peers is delayed by this long, because a newly connected peer looks outdated until it has
 * announced its features.
 */
export const WARN_AFTER_MS = 10_000;
/** The index of the entry that follows the genesis. */
const FIRST_TERM_ENTRY = 2;

interface UpgradeGateDeps {
  readonly self: NodeId;
  readonly epochs: Pick<EpochHistory, 'configuration'>;
  readonly links: Pick<Links, 'peers'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Logger;
}

export class UpgradeGate {
  readonly #feature: PeerFeature;
  readonly #drawback: string;
  readonly #deps: UpgradeGateDeps;
  /** When a quorum first supported the feature. */
  #upgradedMs = Infinity;
  /** Since when the first entry has been waiting for outdated peers. */
  #waitingSinceMs = Infinity;
  #hasWarned = false;
  /** Whether this process has seen the cluster begin. A peer that it has never heard has then never taken part. */
  #isClusterNew = false;

  /** `drawback` tells the operator what is wrong while the gate is closed. */
  constructor(feature: PeerFeature, drawback: string, deps: UpgradeGateDeps) {
    this.#feature = feature;
    this.#drawback = drawback;
    this.#deps = deps;
  }

  onApplied({ index }: EntryHeader): void {
    if (index === FIRST_TERM_ENTRY && this.#deps.epochs.configuration.epoch === 0)
      this.#isClusterNew = true;
  }

  /** Whether the first entry may be appended. `isNeeded` is true if such an entry waits; a long wait is then logged. */
  isOpen(isNeeded: boolean): boolean {
    const { self, epochs, clock } = this.#deps;
    const nowMs = clock.now().monotonicMs;
    const upgraded = new Set([self, ...peersWithFeature(this.#feature, this.#deps)]);
    const hasQuorum = isQuorum(epochs.configuration.voters, upgraded);
    if (hasQuorum) this.#upgradedMs = Math.min(this.#upgradedMs, nowMs);
    const outdated = this.outdated();
    if (hasQuorum && (outdated.length === 0 || nowMs >= this.graceEndMs)) return true;
    const isWaiting = isNeeded && outdated.length > 0;
    this.#waitingSinceMs = isWaiting ? Math.min(this.#waitingSinceMs, nowMs) : Infinity;
    if (nowMs - this.#waitingSinceMs >= WARN_AFTER_MS) this.#warn(outdated);
    return false;
  }

  /** When the wait for outdated peers ends; Infinity until a quorum is upgraded. */
  protected get graceEndMs(): number {
    return this.#upgradedMs + GRACE_MS;
  }

  /**
   * The peers that have not announced the feature. Disconnected peers count too, so that an outage does not open the
   * gate. So do those that this process has never heard, because they may have been down since before its upgrade.
   */
  protected outdated(): readonly NodeId[] {
    return [...this.#deps.links.peers()].flatMap(([id, link]) => {
      const { connected, lastHeardMs, knows, isRemoved = false } = link;
      if (isRemoved) return [];
      const isAwaited = connected || lastHeardMs !== null || !this.#isClusterNew;
      return isAwaited && knows?.has(this.#feature) === false ? [id] : [];
    });
  }

  #warn(peers: readonly NodeId[]): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `${this.#drawback}: start or upgrade ${formatList(peers)}. An hour after a quorum is upgraded, it proceeds without nodes of earlier releases`;
    this.#deps.log('warn', 'upgrade-needed', text, { peers });
  }
}

/** A9: decides when this node begins to propose metered entries, and when it accepts no others. */
export class MeteringGate extends UpgradeGate {
  readonly #machine: Pick<ReplicatedStateMachine, 'hasMeteredEntries' | 'applied'>;
  readonly #clock: Pick<Clock, 'now'>;
  /** When the gate first opened. */
  #openedMs = Infinity;
  #term: Term | null = null;
  /** For how long the gate has been open in this term, as of `#checkedMs`. */
  #openInTermMs = 0;
  #checkedMs = 0;

  constructor(
    deps: UpgradeGateDeps & {
      readonly machine: Pick<ReplicatedStateMachine, 'hasMeteredEntries' | 'applied'>;
    },
  ) {
    super('metering', 'the cluster does not yet limit the bytes that an entry reads', deps);
    this.#machine = deps.machine;
    this.#clock = deps.clock;
  }

  /** Must be called regularly, with the node's current term. */
  stage(term: Term): MeteringStage {
    if (this.#machine.hasMeteredEntries) return 'required';
    const nowMs = this.#clock.now().monotonicMs;
    const hasOpened = this.#openedMs <= nowMs;
    const isOpen = this.isOpen(!hasOpened && this.#machine.applied.index >= FIRST_TERM_ENTRY);
    // E6: a leader that restarts gives up its term. Time without an upgraded quorum does not count, because an honest
    // leader cannot begin to meter then.
    if (term !== this.#term) this.#openInTermMs = 0;
    else if (isOpen && hasOpened) this.#openInTermMs += nowMs - this.#checkedMs;
    this.#term = term;
    this.#checkedMs = nowMs;
    if (isOpen && !hasOpened) this.#openedMs = nowMs;
    if (!isOpen && !hasOpened) return 'off';
    return this.#openInTermMs > UNMETERED_TERM_MS_MAX ? 'overdue' : 'allowed';
  }

  status(): Pick<StatusReport, 'upgrade'> {
    if (this.#machine.hasMeteredEntries || this.graceEndMs === Infinity) return {};
    const outdated = this.outdated();
    if (outdated.length === 0) return {};
    const { monotonicMs, wallMs } = this.#clock.now();
    const remainingMs = Math.min(this.#openedMs, this.graceEndMs) - monotonicMs;
    return { upgrade: { outdated, deadlineMs: Math.round(wallMs + remainingMs) } };
  }
}
