/**
 * B4: rebuilds the state at the end of a chain, from the snapshot that a log refers to and all entries above it. The
 * nodes' own states are not used, because no signature proves them.
 */
import { assert } from '../base/assert.ts';
import type { Hash, LogIndex } from '../consensus/model/ids.ts';
import { openMachine } from '../machine/executor.ts';
import { RECORDS } from '../machine/layout.ts';
import type { RawMachine } from '../machine/raw.ts';
import { nativeDigest as digest } from '../platform/native-crypto.ts';
import { machineEntry } from '../replica/machine-entry.ts';
import type { StateRecord } from '../replica/snapshots/parts.ts';
import type { PartStore } from '../replica/snapshots/ports.ts';
import { ROUND_BYTES } from '../replica/snapshots/state-cutter.ts';
import { dropUnfinished, restoreState } from '../storage/restore-state.ts';
import type { StateTables } from '../storage/restore-state.ts';
import { compactingDatabase } from '../storage/state-database.ts';
import type { Genesis } from '../wire/genesis.ts';
import { decodeManifest } from '../wire/snapshot.ts';
import { BackupError } from './backup-error.ts';
import type { Choice } from './choose-chain.ts';
import type { Origin } from './origin.ts';
import type { Judge } from './proven-snapshot.ts';
import { entriesOf } from './stopped-log.ts';
import type { StoppedLog } from './stopped-log.ts';

export interface StateOfChainDeps {
  readonly genesis: Genesis;
  readonly judge: Judge;
  readonly machine: RawMachine;
  /** The parts of snapshots in all directories. */
  readonly parts: Pick<PartStore, 'has' | 'read'>;
  /** An empty database. Disposing of the result closes it. */
  readonly database: StateTables;
  readonly onProgress?: ((index: LogIndex, last: LogIndex) => void) | undefined;
}

/** @throws BackupError `unreadable` if the snapshot or an entry is missing */
export async function stateOfChain(
  choice: Choice,
  logs: readonly StoppedLog[],
  deps: StateOfChainDeps,
): Promise<Origin & AsyncDisposable> {
  const { log, last, epochs, tail, configuration } = choice;
  const { genesis, judge, machine, database, onProgress } = deps;
  await restoreBeginning(choice, logs, deps);
  const executor = await openMachine({
    database: compactingDatabase(database, () => performance.now()),
    digest,
    machine,
  });
  const { committed } = log.recovered;
  const { index: end } = last.header;
  while (executor.applied.index < end) {
    const from = (executor.applied.index + 1) as LogIndex;
    const entries =
      from > committed.index
        ? tail.filter(({ header }) => header.index >= from)
        : await entriesOf(log, from, committed, judge.context);
    assert(entries.length > 0, 'the entries of the chain are in the log');
    for (const entry of entries.filter(({ header }) => header.index <= end)) {
      const present = epochs.configurationOf(entry.header.epoch);
      await executor.apply(machineEntry(entry, present));
    }
    onProgress?.(executor.applied.index as LogIndex, end);
  }
  return {
    genesis,
    configuration,
    machine: machine.name,
    last,
    stateDigest: executor.stateDigest as Hash,
    bytes: 0,
    records: () => recordsOf(database),
    [Symbol.asyncDispose]: () => executor.close(),
  };
}

/**
 * Restores the newest snapshot from which the log continues, and whose parts are available. A log that was never
 * compacted needs no snapshot.
 */
async function restoreBeginning(
  { log, last }: Choice,
  logs: readonly StoppedLog[],
  { parts, database }: StateOfChainDeps,
): Promise<void> {
  const from = log.base?.header.index ?? 0;
  const states = logs
    .flatMap(({ snapshot }) => snapshot ?? [])
    .filter(({ index }) => index >= from && index <= last.header.index)
    .sort((a, b) => b.index - a.index);
  for (const { snapshot, hash } of states) {
    const encoded = await parts.read(snapshot);
    const manifest = encoded && decodeManifest(encoded);
    if (manifest?.ok !== true) continue;
    if (await restoreState(manifest.value, hash, { database, store: parts })) return;
  }
  if (log.base === null) return dropUnfinished(database);
  throw new BackupError(
    'unreadable',
    log.path,
    `begins above entry ${from}, and no given directory has the complete state at that entry. Add the directories of other nodes`,
  );
}

export async function* recordsOf(
  database: StateTables,
): AsyncGenerator<readonly StateRecord[], void, undefined> {
  const rows = database.iterator({ ...RECORDS, highWaterMarkBytes: ROUND_BYTES });
  try {
    for (;;) {
      const records = await rows.nextv(1_024);
      if (records.length === 0) return;
      yield records;
    }
  } finally {
    await rows.close();
  }
}
