/**
 * D8: rebuilds a state that an earlier release has written, because LevelDB may have restored old values in it (D7).
 * This file decides whether to rebuild, and reports the progress. The rebuild itself is the same as after the loss of
 * the state (K4, D4).
 */
import { rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../base/text.ts';
import { limits } from '../base/limits.ts';
import type { Hash, LogIndex } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';
import { readAppliedPosition } from '../machine/layout.ts';
import { nativeDigest } from '../platform/native-crypto.ts';
import { rethrowAsReplicaFailure } from '../replica/failure.ts';
import type { Clock, CompactableLogStore, Logger } from '../replica/ports.ts';
import type { SnapshotPartStore } from '../replica/snapshots/ports.ts';
import type { DataDirectory } from '../storage/data-directory.ts';
import { directorySize } from '../storage/disk-use.ts';
import { openNodeLog } from '../storage/level-log.ts';
import { DamageError } from '../storage/log-errors.ts';
import { listArchivedStates, type ArchivedState } from '../storage/outdated-state.ts';
import { decodeManifest } from '../wire/snapshot.ts';
import type { NodeFilesDeps } from './node-files.ts';
import { createReplicaFactory } from './protocols.ts';

const MIB = 1_048_576;
/**
 * The disk space that a rebuild needs: `factor` times the old state's size, plus `extraBytes` for compactions and the
 * log's growth.
 */
const SPACE = { factor: 1.25, extraBytes: 32 * MIB } as const;
const CHECK_MS = 500;
const REPORT_MS = 2_000;
const OUTDATED =
  'an earlier release wrote the state, and its LevelDB could restore deleted keys and old values';

export interface StateRebuildDeps extends NodeFilesDeps {
  readonly clock: Clock;
  readonly stop: AbortSignal;
}

/**
 * Archives an outdated state, so that the node rebuilds it. If a rebuild is impossible, the node keeps the state, and
 * tries again at its next start.
 *
 * @throws ReplicaHostFailure, DiskError
 */
export async function replaceOutdatedState(
  data: DataDirectory,
  deps: StateRebuildDeps,
): Promise<void> {
  if (!data.isStateOutdated) return;
  const { log } = deps;
  const applied = await Promise.resolve(data.state)
    .then(positionOf)
    .catch(rethrowAsReplicaFailure('machine-failed'));
  if (applied.index > 0) {
    log('info', 'rebuilding', `${OUTDATED}: checking whether the node can rebuild it`);
    const obstacle =
      (await checkFreeSpace(data.path)) ?? (await findMissingData(data, applied, deps));
    if (obstacle !== null) {
      const text = `${OUTDATED}. The node goes on with this state, because it cannot rebuild it: ${obstacle}`;
      return log('error', 'rebuild-postponed', text);
    }
  }
  await data.setStateAside(applied.index);
}

function positionOf(state: DataDirectory['state']): Position {
  const { index, hash } = readAppliedPosition(state);
  return { index: index as LogIndex, hash: hash as Hash };
}

async function checkFreeSpace(directory: string): Promise<string | null> {
  const { bavail, bsize, blocks } = await statfs(directory);
  const needed = SPACE.factor * (await directorySize(join(directory, 'state'))) + SPACE.extraBytes;
  // Skips the check if the file system reports no size, as some network file systems do.
  if (blocks === 0 || bavail * bsize >= needed) return null;
  const free = Math.floor((bavail * bsize) / MIB);
  return `that needs ${Math.ceil(needed / MIB)} MiB on the disk of ${directory}, and ${free} MiB are free. Free some space, and restart the node`;
}

/** Reads everything that the rebuild will need. Returns what is missing, or null. */
async function findMissingData(
  data: DataDirectory,
  applied: Position,
  deps: StateRebuildDeps,
): Promise<string | null> {
  const { naming } = (deps.compose ?? createReplicaFactory)(data, deps.ed25519);
  const context = { clusterId: data.genesis.clusterId, digest: nativeDigest, naming };
  const opening = openNodeLog(data, { machine: { applied }, context });
  const { store } = await opening.catch(rethrowAsReplicaFailure('store-failed'));
  // A state that is older than the log's first entry needs no check, because the node would replace it anyway (K4).
  if (applied.index < (store.base?.header.index ?? 0)) return null;
  const problem =
    (await checkSnapshot(store, await data.openParts(), deps.stop)) ??
    (await checkLog(store, applied, deps.stop).catch(rethrowAsReplicaFailure('store-failed')));
  deps.stop.throwIfAborted();
  if (problem === null) return null;
  const isRaft = data.genesis.document.protocol === 'raft';
  const hasPeers = !isRaft && data.known.configuration.members.length > 1;
  const advice = hasPeers
    ? "While all other nodes are up, stop this one, delete its directory 'state', and start it: it gets what it lacks from its peers"
    : isRaft
      ? 'Export the data, and import it into a new cluster'
      : 'Restart the node after its next snapshot, or take a backup and restore it';
  return `${problem}. ${advice}`;
}

async function checkSnapshot(
  { base }: CompactableLogStore,
  parts: SnapshotPartStore,
  stop: AbortSignal,
): Promise<string | null> {
  const named = base?.checkpoints[0]?.statement;
  if (named === undefined) return null;
  const problem = `its snapshot at entry ${named.index} is incomplete or damaged`;
  const bytes = await parts.read(named.snapshot);
  const manifest = bytes === null ? null : decodeManifest(bytes);
  if (manifest?.ok !== true) return problem;
  for (const part of manifest.value.parts)
    if (stop.aborted || (await parts.read(part)) === null) return problem;
  return null;
}

async function checkLog(
  store: CompactableLogStore,
  applied: Position,
  stop: AbortSignal,
): Promise<string | null> {
  const { fetchEntriesMax, fetchBytesMax } = limits;
  let next = (store.base?.checkpoints[0]?.statement.index ?? 0) + 1;
  try {
    while (next <= applied.index && !stop.aborted) {
      const from = next as LogIndex;
      const entries = await store.readCommitted(from, applied, fetchEntriesMax, fetchBytesMax);
      if (entries.length === 0) return `its log lacks entry ${next}`;
      next += entries.length;
    }
    return null;
  } catch (error) {
    if (error instanceof DamageError) return `in its log, ${error.record} ${error.reason}`;
    throw error;
  }
}

/** Reports the progress of a rebuild, also after a restart, and deletes the old state once the new one has caught up. */
export class StateRebuildMonitor {
  readonly #data: Pick<DataDirectory, 'path' | 'state'>;
  readonly #log: Logger;
  readonly #clock: Clock;
  readonly #old: readonly ArchivedState[];
  /** The index of the last entry that the old state had applied. */
  readonly #target: number;
  readonly #stopTimer: () => void;
  #hasEnded = false;
  #reportedMs = -Infinity;
  #runningCheck: Promise<void> | null = null;

  /** Returns null if no rebuild is in progress. */
  static async start(
    data: DataDirectory,
    deps: StateRebuildDeps,
  ): Promise<StateRebuildMonitor | null> {
    const old = await listArchivedStates(data.path);
    return old.length === 0 ? null : new StateRebuildMonitor(data, old, deps);
  }

  private constructor(
    data: DataDirectory,
    old: readonly ArchivedState[],
    { log, clock }: StateRebuildDeps,
  ) {
    this.#data = data;
    this.#log = log;
    this.#clock = clock;
    this.#old = old;
    this.#target = Math.max(...old.map(({ applied }) => applied));
    const check = (): void => {
      this.#runningCheck ??= this.#check().finally(() => (this.#runningCheck = null));
    };
    this.#stopTimer = clock.every(CHECK_MS, check);
    check();
  }

  /** Why the node is not ready; empty once the state is rebuilt. */
  get notReady(): readonly string[] {
    const applied = this.#applied();
    return this.#hasEnded || applied >= this.#target ? [] : [this.#progress(applied)];
  }

  /** Call this before the state is closed. */
  async stop(): Promise<void> {
    this.#stopTimer();
    await this.#runningCheck;
    if (!this.#hasEnded && this.#applied() >= this.#target) await this.#finish();
    this.#hasEnded = true;
  }

  /**
   * The applied index of the new state. It is 0 while that state is empty, being restored from a snapshot, or
   * unreadable. The node reports an unreadable state elsewhere.
   */
  #applied(): number {
    try {
      return readAppliedPosition(this.#data.state).index;
    } catch {
      return 0;
    }
  }

  #progress(applied: number): string {
    return `rebuilding the state: ${applied} of ${this.#target} entries are applied`;
  }

  async #check(): Promise<void> {
    const applied = this.#applied();
    if (applied >= this.#target) return this.#finish();
    const nowMs = this.#clock.now().monotonicMs;
    if (nowMs - this.#reportedMs < REPORT_MS) return;
    this.#reportedMs = nowMs;
    const bytes = await directorySize(join(this.#data.path, 'state'));
    const text = `${this.#progress(applied)}, ${Math.round(bytes / MIB)} MiB are written`;
    this.#log('info', 'rebuilding', text, { applied, entries: this.#target, bytes });
  }

  async #finish(): Promise<void> {
    this.#hasEnded = true;
    this.#stopTimer();
    try {
      for (const { name } of this.#old) await rm(join(this.#data.path, name), { recursive: true });
      this.#log('info', 'rebuilt', 'the state is rebuilt, and the old one is deleted');
    } catch (error) {
      const text = `the state is rebuilt. Delete the old one yourself: ${errorText(error)}`;
      this.#log('warn', 'rebuilt', text);
    }
  }
}
