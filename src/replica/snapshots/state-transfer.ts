/** K6, K7: decides whether this node downloads a snapshot, and which one. */
import { backoffMs } from '../../base/backoff.ts';
import type { Epoch, NodeId } from '../../consensus/model/ids.ts';
import { isBlockingSet } from '../../consensus/model/quorum.ts';
import type { SnapshotManifest } from '../../wire/snapshot.ts';
import type { CertifiedSnapshot } from './checkpoints.ts';
import { SnapshotDownload, type SnapshotDownloadDeps } from './download.ts';
import type { SnapshotManagerDeps } from './ports.ts';

/**
 * If the log makes no progress for this long, the node accepts a snapshot offer. If a download makes none, the node
 * tries another offer.
 */
const STALL_TIMEOUT_MS = 2_000;
/** The stall timeout of a download doubles with each failure of its source, because the network may simply be slow. */
const STALL_TIMEOUT = { minMs: STALL_TIMEOUT_MS, maxMs: 256_000 } as const;
/** The shorter stall timeout that applies once the source has answered that it lacks a part. */
const MISSING_PART_TIMEOUT_MS = 250;

/** The peer that offers a snapshot; null for a snapshot that this node requires without an offer (K4, K7). */
type Source = NodeId | null;
type Candidate = readonly [Source, CertifiedSnapshot];

interface Attempt {
  readonly download: SnapshotDownload;
  readonly source: Source;
  /** The newest epoch that this node knew when it took the offer. */
  readonly epoch: Epoch;
}

export interface StateTransferDeps
  extends
    Pick<
      SnapshotManagerDeps,
      'epochs' | 'parts' | 'links' | 'digest' | 'clock' | 'log' | 'applied'
    >,
    Pick<SnapshotDownloadDeps, 'onBegun' | 'onFailure'> {
  /** The verified offers of peers that have deleted the entry which this node needs next. */
  readonly offers: () => ReadonlyMap<NodeId, CertifiedSnapshot>;
  readonly onDone: (stable: CertifiedSnapshot, manifest: SnapshotManifest) => void;
}

export class StateTransfer {
  readonly #deps: StateTransferDeps;
  #attempt: Attempt | null = null;
  /** The download that the last new epoch has ended. The next one must still know which peers have failed. */
  #dropped: SnapshotDownload | null = null;
  #required: CertifiedSnapshot | null = null;
  /** How often the download of each source's snapshot has stalled. */
  readonly #failures = new Map<Source, number>();
  /** How often the download of each source's snapshot has had to yield to another snapshot. */
  readonly #yields = new Map<Source, number>();
  /** The index of the last applied entry, and the time at which that index last changed. */
  #applied = { index: -1, sinceMs: 0 };

  constructor(deps: StateTransferDeps) {
    this.#deps = deps;
  }

  get download(): SnapshotDownload | null {
    return this.#attempt?.download ?? null;
  }

  /** K4, K7: this node's state is lost or wrong, so it needs this snapshot, or an offered one. */
  require(stable: CertifiedSnapshot): void {
    this.#required = stable;
  }

  reset(): void {
    this.download?.end();
    this.#attempt = null;
    this.#dropped = null;
    this.#required = null;
    this.#failures.clear();
    this.#yields.clear();
  }

  /** Begins a download, or replaces one that has stalled or has had its turn. Must be called regularly. */
  review(): void {
    const nowMs = this.#deps.clock.now().monotonicMs;
    const applied = this.#deps.applied();
    if (applied !== this.#applied.index) this.#applied = { index: applied, sinceMs: nowMs };
    // Keep a complete download until it is installed, because starting another one would delete its parts.
    if (this.download?.isComplete === true) return;
    this.#dropIfUnproven();
    // Cancel the download if the log has brought the node up to date.
    if (this.#required === null && applied >= (this.download?.of.index ?? Infinity)) this.reset();
    const candidates =
      this.#attempt === null ? this.#candidates(nowMs) : this.#replacements(this.#attempt, nowMs);
    if (candidates.length === 0) return;
    if (this.#attempt !== null)
      this.#failures.set(this.#attempt.source, this.#failuresOf(this.#attempt.source) + 1);
    // The source with the fewest failures goes first, and among those the one with the newest snapshot.
    const [source, stable] = candidates.toSorted(
      ([a, x], [b, y]) => this.#failuresOf(a) - this.#failuresOf(b) || y.index - x.index,
    )[0] as Candidate;
    const { epoch } = this.#deps.epochs.configuration;
    this.#attempt = { download: this.#downloadOf(stable), source, epoch };
  }

  /**
   * K6: drops the download of an offered snapshot when a new epoch begins. The offer must be proven again, because it
   * may have been forged with the keys of the ended epoch.
   */
  #dropIfUnproven(): void {
    if (this.#attempt === null || this.#attempt.source === null) return;
    if (this.#attempt.epoch === this.#deps.epochs.configuration.epoch) return;
    this.#dropped = this.#attempt.download;
    this.#dropped.end();
    this.#attempt = null;
  }

  #failuresOf(source: Source): number {
    return this.#failures.get(source) ?? 0;
  }

  /**
   * The snapshots that may replace this download now. F6: if peers lack its parts and offer other snapshots, a faulty
   * peer may be the only one that serves it. So it gets a turn that no part extends. The turn doubles each time, because
   * those peers may be the faulty ones.
   */
  #replacements(attempt: Attempt, nowMs: number): readonly Candidate[] {
    const { download, source } = attempt;
    const candidates = this.#candidates(nowMs);
    const rivals = candidates.filter(
      ([other, { snapshot }]) => snapshot !== download.of.snapshot && lacksPart(other, download),
    );
    const { voters } = this.#deps.epochs.configuration;
    // One rival may be faulty. It counts only with a newer snapshot, and only if all who serve this one may be faulty.
    const isContested =
      isBlockingSet(voters, new Set(rivals.flatMap(([peer]) => peer ?? []))) ||
      (rivals.some(([, { index }]) => index > download.of.index) &&
        !isBlockingSet(voters, download.servingPeers));
    const yields = this.#yields.get(source) ?? 0;
    if (isContested && nowMs - download.startedMs > STALL_TIMEOUT_MS * 2 ** yields) {
      this.#yields.set(source, yields + 1);
      return rivals;
    }
    return this.#hasStalled(attempt, nowMs) ? candidates : [];
  }

  #hasStalled({ download, source }: Attempt, nowMs: number): boolean {
    const timeoutMs = lacksPart(source, download)
      ? MISSING_PART_TIMEOUT_MS
      : backoffMs(STALL_TIMEOUT, this.#failuresOf(source));
    return nowMs - download.progressMs > timeoutMs;
  }

  #candidates(nowMs: number): readonly Candidate[] {
    const offers = this.#deps.offers();
    // Offers count only if f+1 voters make one, or if the log has stopped making progress. A single peer may lie about
    // which entries it has deleted.
    const isLogGone =
      isBlockingSet(this.#deps.epochs.configuration.voters, new Set(offers.keys())) ||
      nowMs - this.#applied.sinceMs >= STALL_TIMEOUT_MS;
    const candidates: Candidate[] = isLogGone ? [...offers] : [];
    if (this.#required !== null) candidates.push([null, this.#required]);
    return candidates;
  }

  /**
   * Returns a download for this snapshot. It reuses the current download if that is for the same snapshot, so that
   * parts in flight are not lost.
   */
  #downloadOf(stable: CertifiedSnapshot): SnapshotDownload {
    const { log, clock, applied, onDone } = this.#deps;
    const current = this.download;
    if (current?.of.snapshot === stable.snapshot) {
      current.retry();
      return current;
    }
    current?.end();
    const { index } = stable;
    const text = `downloading the snapshot at entry ${index} from peers; this node is at entry ${applied()}`;
    const { parts, links, digest, onBegun, onFailure } = this.#deps;
    const deps: SnapshotDownloadDeps = {
      parts,
      links,
      digest,
      onBegun,
      onFailure,
      nowMs: () => clock.now().monotonicMs,
      onMissing: () => log('info', 'fetching-state', text, { index, applied: applied() }),
      onDone: (manifest) => {
        this.#dropIfUnproven();
        if (this.#attempt !== null) onDone(stable, manifest);
      },
    };
    return new SnapshotDownload(stable, deps, current ?? this.#dropped);
  }
}

/** Whether the source has answered that it lacks a part. For a required snapshot, any peer's answer counts. */
function lacksPart(source: Source, { peersWithoutPart }: SnapshotDownload): boolean {
  return source === null ? peersWithoutPart.size > 0 : peersWithoutPart.has(source);
}
