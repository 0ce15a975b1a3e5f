/**
 * K3: decides which stable snapshot, meaning one that a quorum has signed, needs a checkpoint entry in the log. It also
 * records the checkpoint entries that commit.
 */
import { formatList } from '../../base/text.ts';
import {
  checkpointOf,
  type CheckpointCertificate,
  type Entry,
} from '../../consensus/model/entry.ts';
import type { LogIndex, NodeId } from '../../consensus/model/ids.ts';
import { isBlockingSet, isQuorum } from '../../consensus/model/quorum.ts';
import { checkNewCheckpoints } from '../../crypto/certificates.ts';
import { encodeSnapshotFrame } from '../../wire/snapshot.ts';
import { peersWithFeature, peersWithoutFeature, logProvesFeature } from '../features.ts';
import {
  certifiedSnapshotOf,
  type CheckpointTracker,
  type CertifiedSnapshot,
} from './checkpoints.ts';
import type { SnapshotManagerDeps } from './ports.ts';
import { UpgradeGate, WARN_AFTER_MS } from '../upgrade-gate.ts';

export interface CheckpointedSnapshot extends CertifiedSnapshot {
  readonly entryIndex: LogIndex;
}

type CheckpointEntryTrackerDeps = Pick<
  SnapshotManagerDeps,
  | 'self'
  | 'epochs'
  | 'store'
  | 'links'
  | 'clock'
  | 'log'
  | 'applied'
  | 'machine'
  | 'onCheckpointDue'
>;

/** B1, B2: further backup orders count as writes, so that backups alone truncate the log, too. */
const ORDERS_WITHOUT_ENTRY = 2;

export class CheckpointEntryTracker {
  readonly #deps: CheckpointEntryTrackerDeps;
  readonly #checkpoints: CheckpointTracker;
  readonly #gate: UpgradeGate;
  /** Since when linked peers have lacked this release's schedule of snapshots; null once that is logged. */
  #mixedSinceMs: number | null = Infinity;
  #committed: readonly CheckpointedSnapshot[] = [];
  /**
   * The indexes of the snapshots that this process has taken, and that lack a checkpoint entry. This process knows that,
   * because it has seen every entry after them.
   */
  #taken: readonly LogIndex[] = [];
  /** The index of the last applied entry, not counting checkpoint entries for new snapshots, and the first backup orders after one. */
  #lastWrite: number | null = null;
  /** The backup orders since the last checkpoint entry. */
  #orders = 0;
  /** K8: the index of the last snapshot that this node took to replace a lost one. */
  #replacement = 0;
  #isAllowed = false;
  /** The newest stable snapshot whose certificate a peer has forwarded. */
  #forwarded: CertifiedSnapshot | null = null;
  /**
   * The nodes that have forwarded a snapshot's certificate over their present link, this one included. An honest node
   * does so only once it allows checkpoint entries (`UpgradeGate`).
   */
  readonly #forwarders = new Set<NodeId>();
  /** The snapshot that needs a checkpoint entry, and whether this voter demands that entry. */
  #due: (CertifiedSnapshot & { readonly isDemanded: boolean }) | null = null;

  constructor(deps: CheckpointEntryTrackerDeps, checkpoints: CheckpointTracker) {
    this.#deps = deps;
    this.#checkpoints = checkpoints;
    this.#gate = new UpgradeGate('checkpoint-entries', 'this node does not truncate its log', deps);
  }

  /** The snapshot of the last applied checkpoint entry, and those of earlier ones that this node may still name; the newest first. */
  get committed(): readonly CheckpointedSnapshot[] {
    return this.#committed;
  }

  /** The index of the newest snapshot that is known to have a checkpoint entry; 0 if there is none. */
  get #checkpointed(): number {
    const { base } = this.#deps.store;
    const named = base?.commit === undefined ? 0 : checkpointOf(base.checkpoints).index;
    return Math.max(named, this.#committed[0]?.index ?? 0);
  }

  /** False while the first checkpoint entry waits for nodes of earlier releases. */
  get isAllowed(): boolean {
    return this.#isAllowed;
  }

  /** K8: the snapshot at this index gets its entry without a later write. */
  onReplacementDue(index: LogIndex): void {
    this.#replacement = index;
  }

  onTaken(index: LogIndex): void {
    this.#taken = [...this.#taken, index];
  }

  /**
   * Forgets what was known about recent entries. Called when the state was replaced, because this class does not see
   * the entries that the node then applies to catch up.
   */
  reset(): void {
    this.#taken = [];
    this.#lastWrite = null;
  }

  /**
   * Records an applied entry, and returns whether it is the checkpoint entry of a newer snapshot. `isForBackup` is true
   * if the entry orders a backup (B1). `isPending` says whether the log may still name an earlier snapshot.
   */
  onApplied(
    { header, content }: Entry,
    isForBackup: boolean,
    isPending: (earlier: CheckpointedSnapshot) => boolean,
  ): boolean {
    this.#gate.onApplied(header);
    const stable = content.kind === 'checkpoint' ? certifiedSnapshotOf(content) : null;
    if (stable === null || stable.index <= this.#checkpointed) {
      if (!isForBackup || ++this.#orders > ORDERS_WITHOUT_ENTRY) this.#lastWrite = header.index;
      return false;
    }
    this.#committed = [
      { ...stable, entryIndex: header.index },
      ...this.#committed.filter(isPending),
    ];
    this.#taken = this.#taken.filter((index) => index > stable.index);
    this.#orders = 0;
    return true;
  }

  onForwarded(from: NodeId, checkpoints: CheckpointCertificate): void {
    this.#forwarders.add(from);
    const stable = certifiedSnapshotOf({ checkpoints });
    if (stable.index <= Math.max(this.#checkpointed, this.#due?.index ?? 0)) return;
    if (checkNewCheckpoints(checkpoints, this.#checkpoints.signatures) === null)
      this.#forwarded = stable;
  }

  /** The peer may have restarted, and then demands no entry any more. */
  onPeerConnected(peer: NodeId): void {
    this.#forwarders.delete(peer);
  }

  /** Notifies the core of the checkpoint entry that is due. */
  review(): void {
    const { self, epochs, onCheckpointDue } = this.#deps;
    this.#warnOfOtherSchedules();
    const candidates = this.#candidates();
    const isProven = this.#checkpointed > 0 || logProvesFeature('checkpoint-entries', this.#deps);
    // Other voters count on this node's demand, so it stands even if a peer then poses as an earlier release.
    const isAllowed =
      isProven || this.#forwarders.has(self) || this.#gate.isOpen(candidates.length > 0);
    this.#isAllowed = isAllowed;
    // The leader also proceeds once f+1 voters have forwarded a snapshot. Otherwise a faulty node could block
    // checkpoint entries by posing as an earlier release to the leader alone.
    const isAwaited = isBlockingSet(epochs.configuration.voters, this.#forwarders);
    const [newest] = isAllowed || isAwaited ? candidates : [];
    if (newest === undefined && this.#due === null) return;
    // S1: a voter suspects the leader for a missing checkpoint entry only if this process took the snapshot. For an
    // older snapshot, the log may already have the entry.
    const isDemanded =
      isAllowed &&
      epochs.configuration.voters.includes(self) &&
      candidates.some(({ index }) => this.#taken.includes(index));
    if (isDemanded) this.#forwarders.add(self);
    // A voter times only what an honest leader will order. If a quorum demands the first entry, f+1 honest voters do.
    const isOwed =
      this.#checkpointed > 0 || isQuorum(epochs.configuration.voters, this.#forwarders);
    this.#due = newest === undefined ? null : { ...newest, isDemanded };
    onCheckpointDue(newest === undefined ? null : { ...newest, isTimed: isDemanded && isOwed });
  }

  /** K1: logs once that a quorum may not agree on any snapshot while releases are mixed. */
  #warnOfOtherSchedules(): void {
    if (this.#mixedSinceMs === null) return;
    const nowMs = this.#deps.clock.now().monotonicMs;
    const peers = peersWithoutFeature('snapshot-schedule', this.#deps);
    this.#mixedSinceMs = peers.length > 0 ? Math.min(this.#mixedSinceMs, nowMs) : Infinity;
    if (nowMs - this.#mixedSinceMs < WARN_AFTER_MS) return;
    this.#mixedSinceMs = null;
    const text = `logs may grow without truncation, because releases before 0.5.0 take snapshots at other indexes: upgrade ${formatList(peers)}`;
    this.#deps.log('warn', 'upgrade-needed', text, { peers });
  }

  /**
   * Sends the due snapshot's certificate to all peers. The leader may lack it, because a faulty voter can withhold its
   * Checkpoint from the leader, or send the leader a different one. Must be called regularly.
   */
  forward(): void {
    if (this.#due?.isDemanded !== true) return;
    const { checkpoints } = this.#due;
    const frame = encodeSnapshotFrame({ kind: 'forward-checkpoints', checkpoints });
    for (const peer of peersWithFeature('checkpoint-entries', this.#deps))
      this.#deps.links.sendToPeer(peer, frame);
  }

  /** The stable snapshots of the newest epoch that lack a checkpoint entry, the newest first. */
  #candidates(): readonly CertifiedSnapshot[] {
    const { epochs, applied } = this.#deps;
    // B2: a snapshot gets its checkpoint entry only after a later write, so that the log of an idle cluster still ends
    // at the entry of its last backup.
    const lastWrite = this.#lastWrite ?? applied();
    const all = this.#checkpoints.stable.filter(
      ({ index }) => index < lastWrite || index === this.#replacement,
    );
    if (this.#forwarded !== null) all.push(this.#forwarded);
    const { epoch } = epochs.configuration;
    return all
      .filter((each) => each.index > this.#checkpointed)
      .filter((each) => checkpointOf(each.checkpoints).epoch === epoch)
      .sort((a, b) => b.index - a.index);
  }
}
