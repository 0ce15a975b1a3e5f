/**
 * The snapshots of a node (K1 to K7). This class tells peers which snapshots the node has made, and deletes the part of
 * the log that a quorum's snapshot replaces. If the log cannot bring this node up to date, it downloads a state from
 * peers.
 */
import { limits } from '../../base/limits.ts';
import { messageOf } from '../../base/text.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import type { Epoch, Hash, LogIndex, NodeId } from '../../consensus/model/ids.ts';
import type { Asker } from '../../machine/raw.ts';
import { decodeSnapshotFrame, encodeSnapshotFrame } from '../../wire/snapshot.ts';
import type { Manifest } from '../../wire/snapshot.ts';
import type { AnswerFromDisk } from '../ports.ts';
import type { ProcessStatus } from '../replica-deps.ts';
import { WORK_US } from '../work.ts';
import { Checkpoints } from './checkpoints.ts';
import type { Checkpoint, Stable } from './checkpoints.ts';
import { firstDifference } from './difference.ts';
import { Download } from './download.ts';
import type { DownloadDeps } from './download.ts';
import { KeptSnapshots } from './kept-snapshots.ts';
import type { KeptSnapshot } from './kept-snapshots.ts';
import type { SnapshotsDeps, Arrived } from './ports.ts';
import { PartServer } from './part-server.ts';
import { answerSnapshotQuery } from './snapshot-answers.ts';
import type { SnapshotAnswersDeps } from './snapshot-answers.ts';
import { Standstill } from './standstill.ts';
import { StateCutter } from './state-cutter.ts';
import type { OwnSnapshot } from './state-cutter.ts';

const STEP_MS = 250;

export class Snapshots {
  readonly #deps: SnapshotsDeps;
  readonly #checkpoints: Checkpoints;
  readonly #server: PartServer;
  readonly #cutter: StateCutter;
  readonly #standstill: Standstill;
  readonly #own = new KeptSnapshots();
  #download: Download | null = null;
  #stopSteps: () => void = () => undefined;
  #isStopped = false;

  constructor(deps: SnapshotsDeps) {
    this.#deps = deps;
    this.#checkpoints = new Checkpoints(deps);
    this.#server = new PartServer(deps);
    this.#cutter = new StateCutter({ ...deps, onCut: (own) => this.#onCut(own) });
    this.#standstill = new Standstill({
      ...deps,
      isNeeded: () => this.#lacksSharedSnapshot(),
      cut: (last, stateDigest) => this.#cutter.begin(last, stateDigest, false),
      onFailure: (error) => this.#warn('the last entry cannot be read for a snapshot', error),
    });
  }

  start(): void {
    this.#stopSteps = this.#deps.clock.every(STEP_MS, () => {
      this.#download?.step();
      if (this.#download?.isStale === true) this.#review();
      this.#standstill.step();
    });
    this.entered();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopSteps();
    this.#cutter.reset(0);
    this.#download?.end();
  }

  /** The state of the snapshots, for operators. */
  get status(): Required<Pick<ProcessStatus, 'diverged' | 'snapshots'>> {
    const { store } = this.#deps;
    const [stable, download] = [this.#own.stable, this.#download];
    return {
      diverged: this.#checkpoints.diverged,
      snapshots: {
        logFrom: (store.base?.header.index ?? 0) + 1,
        stable: stable && { index: stable.position.index, bytes: stable.manifest.bytes },
        fetching: download && { index: download.of.index, percent: download.progress },
      },
    };
  }

  /** B2: answers a query for which `isSnapshotQuery` is true. `machine`: the name of the machine. */
  answer(query: Uint8Array, asker: Asker, machine: string): Promise<AnswerFromDisk> {
    const { parts, applied } = this.#deps;
    const about: SnapshotAnswersDeps['about'] = (index) => ({
      isDue: applied() < index || this.#cutter.index === index,
      bytes: this.#cutter.index === index ? this.#cutter.bytes : 0,
      checkpoints: this.#checkpoints.at(index),
    });
    return answerSnapshotQuery(query, asker, { parts, about, machine });
  }

  /** See `Checkpoints`. */
  get settled(): Epoch | null {
    return this.#checkpoints.settled;
  }

  /** The machine's state is now the one after this entry. */
  applied(entry: Entry, stateDigest: Hash, isOrdered = false): void {
    if (!this.#isStopped) this.#cutter.applied(entry, stateDigest, isOrdered);
  }

  #onCut(own: OwnSnapshot | null): void {
    if (own !== null) {
      const { index } = own.position;
      const { bytes, parts } = own.manifest;
      const detail = { index, bytes, parts: parts.length };
      this.#deps.log('debug', 'snapshot', `cut the state after entry ${index}`, detail);
      this.#server.renew(bytes);
      const deleted = this.#deps.store.base?.header ?? null;
      this.#say(this.#own.add(own, this.#deletableBy(index), deleted));
      this.#review();
    }
    this.#tidy();
  }

  /**
   * K4: the highest index up to which a snapshot may replace the log. The entries stay that a ready node may lack (G7,
   * G9). It cannot get a state instead, because only the next voters can sign one in the next epoch (K3).
   */
  #deletableBy(snapshot: LogIndex): number {
    const { configuration, current } = this.#deps.epochs;
    if (configuration.target === null && configuration.standbys.length === 0) return snapshot - 1;
    // A node that signs Ready in this epoch has its first entry.
    return Math.max(current.header.index, snapshot - limits.readyLagMax);
  }

  /** K2: whether voters have deleted entries and share no snapshot, while this node could make a new one. */
  #lacksSharedSnapshot(): boolean {
    const applied = this.#deps.applied() as LogIndex;
    if (this.#isStopped || this.#cutter.index !== null || this.#own.at(applied) !== undefined)
      return false;
    const { stable, keptFrom } = this.#checkpoints;
    return stable.length === 0 && keptFrom > 1 && applied + 1 >= keptFrom;
  }

  /**
   * Called at the start and in each new epoch. Voters then sign their checkpoints again with their present keys (K3).
   */
  entered(): void {
    for (const own of this.#own.all) this.#say(own);
    this.#review();
  }

  #say({ position, snapshot, cutTo }: KeptSnapshot): void {
    const { epoch, sign, links, store } = this.#deps;
    const deleted = Math.max(cutTo?.index ?? 0, store.base?.header.index ?? 0);
    const statement = {
      kind: 'checkpoint',
      epoch: epoch(),
      ...position,
      snapshot,
      keepsFrom: (deleted + 1) as LogIndex,
    } as const;
    const signed = sign(statement);
    if (signed === null) return;
    this.#checkpoints.hear(signed);
    for (const [peer, { connected, knows }] of links.peers())
      if (connected && knows?.has('snapshots') !== false) this.#tell(peer, [signed]);
  }

  #tell(peer: NodeId, checkpoints: readonly Checkpoint[]): void {
    for (const signed of checkpoints)
      this.#deps.links.sendToPeer(peer, encodeSnapshotFrame({ kind: 'checkpoint', signed }));
  }

  /** A link to a peer came up. */
  meet(peer: NodeId): void {
    this.#tell(peer, this.#checkpoints.newest);
  }

  /** L2: handles a frame of a peer, and charges the peer for the work. Only parts that this node needs are free. */
  peerFrame(from: NodeId, frame: Uint8Array): void {
    const { context, links, charge } = this.#deps;
    const us = WORK_US.frame + frame.length * WORK_US.byteRead;
    const decoded = decodeSnapshotFrame(frame, context);
    if (!decoded.ok) return links.closePeer(from, `malformed frame: ${decoded.reason}`);
    const message = decoded.value;
    switch (message.kind) {
      case 'want-part':
        charge(from, us);
        return this.#server.ask(from, message.digest);
      case 'part':
        if (this.#download?.hear(from, message) !== true) charge(from, us);
        return;
      case 'checkpoint': {
        charge(from, us + WORK_US.signature);
        const { epoch, keepsFrom } = message.signed.statement;
        // K6: the peers have deleted the entries that this node needs next, and it cannot verify the checkpoint of a
        // later epoch. A new link will prove that epoch (L1).
        if (epoch > this.#deps.epochs.configuration.epoch && keepsFrom > this.#deps.applied() + 1)
          return links.closePeer(from, `a new link has to prove epoch ${epoch}`);
        const fault = this.#checkpoints.hear(message.signed);
        if (fault === null) return this.#review();
        links.closePeer(from, `invalid checkpoint: ${fault}`);
      }
    }
  }

  /**
   * Compares the snapshots of a quorum with this node's own. On a slow disk, an older own snapshot may only be complete
   * now.
   */
  #review(): void {
    if (this.#isStopped) return;
    const { stable, proven, keptFrom } = this.#checkpoints;
    const known = this.#own.stable?.position.index ?? 0;
    const news = stable.filter(({ index }) => index > known);
    for (const one of news) {
      const own = this.#own.at(one.index);
      if (own !== undefined)
        return own.snapshot === one.snapshot ? this.#settle(own, one) : this.get(one);
    }
    const [newest] = proven;
    // Checkpoints arrive one by one. So an older snapshot may seem to be the newest stable one although the peers have
    // already deleted it.
    const isServed = newest !== undefined && newest.index + 1 >= keptFrom;
    if (isServed && this.#deps.applied() + 1 < keptFrom) this.get(newest);
  }

  #settle(own: KeptSnapshot, { checkpoints }: Stable): void {
    this.#own.settle(own);
    this.#standstill.settled();
    this.#cutLog(own, checkpoints).then(
      () => this.#tidy(),
      (error: unknown) => this.#warn('the log cannot be cut', error),
    );
  }

  /** K4: deletes the entries that the snapshot's Checkpoint has announced, and no more. */
  async #cutLog(own: KeptSnapshot, checkpoints: Stable['checkpoints']): Promise<void> {
    const { store } = this.#deps;
    if (own.cutTo === null) return;
    await store.idle();
    // K6: the node may have installed a later state meanwhile, above which its log now begins.
    const deleted = store.base?.header.index ?? 0;
    if (own.cutTo.index < deleted || own.position.index <= deleted) return;
    await store.cut({ header: own.cutTo, checkpoints });
    this.#own.name(own);
  }

  /** Deletes the parts that are not needed any more. */
  #tidy(): void {
    const underWay = [...this.#cutter.parts, ...(this.#download?.parts ?? [])];
    this.#deps.parts
      .keep(new Set([...this.#own.parts, ...underWay]))
      .catch((error: unknown) => this.#warn('old parts of snapshots cannot be deleted', error));
  }

  /** K6, K7: starts to download a snapshot. */
  get(stable: Stable): void {
    const present = this.#download;
    if (present !== null && (!present.isStale || present.of.index >= stable.index)) return;
    const { log, clock, applied } = this.#deps;
    const { index } = stable;
    const text = `downloading the state after entry ${index} from peers; this node is at ${applied()}`;
    present?.end();
    const deps: DownloadDeps = {
      ...this.#deps,
      nowMs: () => clock.now().monotonicMs,
      onMissing: () => log('info', 'fetching-state', text, { index, applied: applied() }),
      onBegun: () => this.#tidy(),
      onDone: (manifest) => {
        this.#arrived(stable, manifest).catch((error: unknown) => {
          this.#download = null;
          this.#warn('the state of its peers cannot be read', error);
        });
      },
      onFailure: (error) =>
        this.#warn('a part of the state cannot be kept, and is tried again', error),
    };
    this.#download = new Download(stable, deps, present);
  }

  async #arrived({ index, snapshot, checkpoints }: Stable, manifest: Manifest): Promise<void> {
    const { parts, log, onArrived, applied } = this.#deps;
    const own = this.#own.at(index);
    if (own !== undefined && own.snapshot !== snapshot) {
      const key = await firstDifference(own.manifest.parts, manifest.parts, parts);
      const text = `this node’s state after entry ${index} differs from that of a quorum, from key ${key} on, and will be replaced`;
      log('error', 'diverged', text, { index, key });
    } else if (applied() >= index) {
      // The log has brought the node up to date before the download was complete.
      this.#download = null;
      return;
    }
    onArrived({ manifest, checkpoints });
  }

  /** The node has installed this snapshot as its state, now or earlier. */
  resume({ manifest, checkpoints }: Arrived): void {
    const { header, bytes } = manifest;
    const [checkpoint] = checkpoints;
    if (checkpoint === undefined) return;
    const { hash, snapshot } = checkpoint.statement;
    const own = { position: { index: header.index, hash }, snapshot, manifest };
    this.#own.replace(own);
    // K7 replaces only the state and leaves the log as it is.
    if (this.#deps.store.base?.checkpoints[0]?.statement.snapshot === snapshot) this.#own.name(own);
    // New peers will get these checkpoints from this node, even if a quorum cannot sign them again.
    for (const each of checkpoints) this.#checkpoints.hear(each);
    this.#server.renew(bytes);
    this.#cutter.reset(bytes);
    this.#download = null;
  }

  #warn(what: string, error: unknown): void {
    if (!this.#isStopped)
      this.#deps.log('error', 'snapshot-failed', `${what}: ${messageOf(error)}`);
  }
}
