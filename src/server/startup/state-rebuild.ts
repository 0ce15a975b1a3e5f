/**
 * D8: rebuilds a state that an earlier release has written, because LevelDB may have restored old values in it (D7).
 * The new state is built beside the old one, from the node's snapshot and log.
 */
import { join } from 'node:path';
import { maxOf } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import { errorText } from '../../base/text.ts';
import type { Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { Position } from '../../consensus/model/position.ts';
import { openExecutor } from '../../machine/executor.ts';
import { readAppliedPosition } from '../../machine/layout.ts';
import type { RawMachine } from '../../machine/raw.ts';
import { nativeDigest as digest } from '../../platform/native-crypto.ts';
import { freeBytes } from '../../platform/make-directory.ts';
import { rethrowAsReplicaFailure } from '../../replica/failure.ts';
import { toEntryToExecute } from '../../replica/machine-entry.ts';
import type { Clock, CompactableLogStore, LoadedLog } from '../../replica/ports.ts';
import type { DataDirectory } from '../../storage/data-directory.ts';
import { buildReplacement, type NodeDatabase } from '../../storage/databases.ts';
import { toDiskError } from '../../storage/disk-error.ts';
import { directorySize, formatMebibytes, spaceToRewrite } from '../../storage/disk-use.ts';
import { openNodeLog } from '../../storage/level-log.ts';
import { DamageError } from '../../storage/log-errors.ts';
import { stampStateWithRelease } from '../../storage/outdated-state.ts';
import { restoreState } from '../../storage/restore-state.ts';
import { withAutoCompaction } from '../../storage/state-database.ts';
import { createWireContext } from '../../wire/context.ts';
import { decodeManifest } from '../../wire/snapshot.ts';
import type { NodeFilesDeps } from './node-files.ts';

const REPORT_MS = 2_000;
const OUTDATED =
  'an earlier release wrote the state, and its LevelDB could bring back deleted keys and old values';

export interface StateRebuildDeps extends NodeFilesDeps {
  readonly clock: Clock;
  readonly stop: AbortSignal;
  readonly machine: RawMachine;
}

/** The snapshot or the log lacks something that the rebuild needs. */
class MissingDataError extends Error {}

/**
 * Builds the state that replaces an outdated one when the data directory is next opened, and returns whether that
 * succeeded. Otherwise the node keeps its state, and tries again at its next start.
 *
 * @throws ReplicaHostFailure if the old state or the log cannot be opened
 */
export async function rebuildState(data: DataDirectory, deps: StateRebuildDeps): Promise<boolean> {
  const applied = await Promise.resolve(data.state)
    .then(positionOf)
    .catch(rethrowAsReplicaFailure('machine-failed'));
  const context = createWireContext(data.genesis, digest);
  const opening = openNodeLog(data, { machine: { applied }, context });
  const loaded = await opening.catch(rethrowAsReplicaFailure('store-failed'));
  // An empty database can replace a state that is empty, or older than the log's first entry (K4).
  const isNeeded = applied.index >= (loaded.store.base?.header.index ?? 1);
  const path = join(data.path, 'state');
  // The snapshot may be far larger than the state, if many records were deleted since.
  const sizes = await Promise.all([path, join(data.path, 'snapshots')].map(directorySize));
  const space = spaceToRewrite(maxOf(sizes));
  const postpone = (obstacle: string): false => {
    const text = `${OUTDATED}. The node keeps using this state, because it cannot rebuild it: ${obstacle}`;
    deps.log('error', 'rebuild-postponed', text);
    return false;
  };
  const lacksSpace = (found: string): false =>
    postpone(
      `that needs about ${formatMebibytes(space)} on the disk of ${path}, and ${found}. Free some space, and restart the node`,
    );
  try {
    const free = await freeBytes(path);
    if (isNeeded && free < space) return lacksSpace(`${formatMebibytes(free)} are free`);
    await buildReplacement(path, 'state', async (database, staging) => {
      if (isNeeded) {
        deps.log('info', 'rebuilding', progressText(0, applied));
        await restoreSnapshot(database, data, loaded.store, deps.stop);
        await replayLog(database, loaded, applied, deps);
      }
      await stampStateWithRelease(staging);
    });
    return true;
  } catch (error) {
    deps.stop.throwIfAborted();
    if (toDiskError(path, error).code === 'disk-full') return lacksSpace('the disk filled up');
    return postpone(describeObstacle(data, error));
  }
}

function positionOf(state: NodeDatabase): Position {
  const { index, hash } = readAppliedPosition(state);
  return { index: index as LogIndex, hash: hash as Hash };
}

async function restoreSnapshot(
  database: NodeDatabase,
  data: DataDirectory,
  { base }: CompactableLogStore,
  stop: AbortSignal,
): Promise<void> {
  const named = base?.checkpoints[0]?.statement;
  if (named === undefined) return;
  const parts = await data.openParts();
  const read = async (part: Hash): Promise<Uint8Array | null> =>
    stop.aborted ? null : parts.read(part);
  const bytes = await read(named.snapshot);
  const manifest = bytes && decodeManifest(bytes);
  const store = { has: (part: Hash) => parts.has(part), read };
  if (!manifest?.ok || !(await restoreState(manifest.value, named.hash, { database, store })))
    throw new MissingDataError(`its snapshot at entry ${named.index} is incomplete or damaged`);
}

async function replayLog(
  database: NodeDatabase,
  { store, epochs }: LoadedLog,
  last: Position,
  { machine, clock, log, stop }: StateRebuildDeps,
): Promise<void> {
  const compacting = withAutoCompaction(database, () => performance.now());
  const executor = await openExecutor({
    database: compacting,
    digest,
    machine,
    queryLimit: undefined,
  });
  let reportedMs = -Infinity;
  while (executor.applied.index < last.index) {
    stop.throwIfAborted();
    const { index } = executor.applied;
    const nowMs = clock.now().monotonicMs;
    if (index > 0 && nowMs - reportedMs >= REPORT_MS) {
      reportedMs = nowMs;
      log('info', 'rebuilding', progressText(index, last), { applied: index, entries: last.index });
    }
    const from = (index + 1) as LogIndex;
    const entries = await store.readCommitted(
      from,
      last,
      limits.fetchEntriesMax,
      limits.fetchBytesMax,
    );
    if (entries.length === 0) throw new MissingDataError(`its log lacks entry ${from}`);
    for (const entry of entries)
      await executor.apply(toEntryToExecute(entry, epochs.configurationOf(entry.header.epoch)));
  }
}

function progressText(applied: number, last: Position): string {
  return `rebuilding the state: ${applied} of ${last.index} entries are applied`;
}

function describeObstacle({ genesis, known }: DataDirectory, error: unknown): string {
  if (!(error instanceof DamageError || error instanceof MissingDataError))
    return `${errorText(error)}. Correct that, and restart the node`;
  const problem =
    error instanceof DamageError ? `in its log, ${error.record} ${error.reason}` : error.message;
  if (genesis.document.protocol === 'raft')
    return `${problem}. Export the data, and import it into a new cluster`;
  return known.configuration.members.length > 1
    ? `${problem}. While all other nodes are up, stop this one, empty its directory 'state', and start it: it gets what it lacks from its peers`
    : `${problem}. Restart the node after its next snapshot, or take a backup and restore it`;
}
