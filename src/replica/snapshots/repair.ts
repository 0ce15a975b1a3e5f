/**
 * K8: notices that files of the snapshot which the log names are lost, and downloads them from peers. If no peer has
 * them, the nodes must agree on a new snapshot, and so need a common index even in an idle cluster. The first entry of
 * a term serves as one, and the leader causes it by resigning.
 */
import { backoffMs } from '../../base/backoff.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import type { LogIndex } from '../../consensus/model/ids.ts';
import { isBlockingSet } from '../../consensus/model/quorum.ts';
import { certifiedSnapshotOf, type CertifiedSnapshot } from './checkpoints.ts';
import { SnapshotDownload } from './download.ts';
import type { SnapshotManagerDeps } from './ports.ts';
import { isSnapshotWhole } from './retained-snapshots.ts';
import type { DueSnapshot } from './schedule.ts';
import type { LocalSnapshot } from './snapshot-builder.ts';

const CHECK_MS = 2_500;
/** After all peers have said that they lack a part. It spans two checks, so that they notice their own loss first. */
const UNAVAILABLE_MS = 6_000;
/** A faulty peer may never answer. */
const UNANSWERED_MS = 60_000;
/** The pause between two replacements, which bounds the changes of leader if none of them succeeds. */
const RETRY = { minMs: 30_000, maxMs: 3_600_000 } as const;

interface RepairOwner {
  readonly ownAt: (index: LogIndex) => LocalSnapshot | undefined;
  readonly isBuilding: (index: LogIndex) => boolean;
  /** Whether the node is stopped, or is already replacing the snapshot that its log names. */
  readonly isPaused: () => boolean;
  readonly onRepaired: (own: LocalSnapshot) => void;
  readonly onFailure: (error: unknown) => void;
}

export class SnapshotRepair {
  /** The download of the lost files; null if none is lost. */
  download: SnapshotDownload | null = null;
  readonly #deps: SnapshotManagerDeps;
  readonly #owner: RepairOwner;
  #nextCheckMs = 0;
  /** The last replacement that was due since the loss, and how many came before it. */
  #attempt: { readonly index: LogIndex; readonly atMs: number; readonly failures: number } | null =
    null;

  constructor(deps: SnapshotManagerDeps, owner: RepairOwner) {
    this.#deps = deps;
    this.#owner = owner;
  }

  /** Must be called regularly. */
  step(): void {
    const { parts } = this.#deps;
    this.download?.step();
    if (parts.check === undefined || this.#nowMs() < this.#nextCheckMs) return;
    this.#nextCheckMs = Infinity;
    void parts
      .check()
      .then(() => this.#review())
      .catch(this.#owner.onFailure)
      .finally(() => (this.#nextCheckMs = this.#nowMs() + CHECK_MS));
  }

  /** Returns the replacement that is due after this entry, if any. */
  applied({ header: { kind, index } }: Entry): DueSnapshot | null {
    if (this.download === null || kind !== 'term') return null;
    this.#attempt = { index, atMs: this.#nowMs(), failures: (this.#attempt?.failures ?? -1) + 1 };
    return { cause: 'replacement', isWorthwhile: () => true };
  }

  stop(): void {
    this.download?.end();
    this.download = null;
    this.#attempt = null;
  }

  #review(): void {
    const { store, parts, resign } = this.#deps;
    const { ownAt, isPaused } = this.#owner;
    if (store.base === null || isPaused()) return this.stop();
    const named = certifiedSnapshotOf(store.base);
    const own = ownAt(named.index);
    if (own?.snapshot === named.snapshot && isSnapshotWhole(own, parts)) return this.stop();
    if (this.download?.of.snapshot !== named.snapshot) this.#begin(named);
    else if (this.#isUnavailable(this.download) && this.#mayRetry()) resign();
  }

  #begin(named: CertifiedSnapshot): void {
    const { parts, links, digest, log, store } = this.#deps;
    const { isPaused, onRepaired, onFailure } = this.#owner;
    const { index, hash, snapshot } = named;
    this.stop();
    const text = `files of the snapshot at entry ${index} are missing or damaged: check the disk, and that no job cleans the directory snapshots. The node fetches them from its peers, or takes a new snapshot`;
    this.download = new SnapshotDownload(named, {
      parts,
      links,
      digest,
      onFailure,
      nowMs: () => this.#nowMs(),
      onBegun: () => undefined,
      onMissing: () => log('warn', 'snapshot-damaged', text, { index }),
      onDone: (manifest) => {
        this.stop();
        if (
          isPaused() ||
          store.base === null ||
          certifiedSnapshotOf(store.base).snapshot !== snapshot
        )
          return;
        log('info', 'snapshot-repaired', `the snapshot at entry ${index} is complete again`, {
          index,
        });
        onRepaired({ position: { index, hash }, snapshot, manifest });
      },
    });
  }

  #isUnavailable({ peersWithoutPart, progressMs, startedMs }: SnapshotDownload): boolean {
    const { links, epochs } = this.#deps;
    const holders = [...links.peers()].flatMap(([peer, { connected }]) =>
      connected && !peersWithoutPart.has(peer) ? [peer] : [],
    );
    if (holders.length === 0 && this.#nowMs() - progressMs >= UNAVAILABLE_MS) return true;
    // F6: parts extend the wait only while an honest peer may have them all.
    const mayBeServed =
      peersWithoutPart.size === 0 || isBlockingSet(epochs.configuration.voters, new Set(holders));
    return this.#nowMs() - (mayBeServed ? progressMs : startedMs) >= UNANSWERED_MS;
  }

  #mayRetry(): boolean {
    if (this.#attempt === null) return true;
    const { index, atMs, failures } = this.#attempt;
    return !this.#owner.isBuilding(index) && this.#nowMs() - atMs >= backoffMs(RETRY, failures);
  }

  #nowMs(): number {
    return this.#deps.clock.now().monotonicMs;
  }
}
