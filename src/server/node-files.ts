/**
 * Opens a node's log and state, and reads the epochs that they prove, before any link exists. `doctor` does the same
 * with copies.
 */
import path from 'node:path';
import { configurationKeyFault } from '../crypto/key.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import type { Epochs } from '../crypto/epochs.ts';
import { openMachine } from '../machine/executor.ts';
import type { Executor } from '../machine/executor.ts';
import type { RawMachine } from '../machine/raw.ts';
import { failedAs } from '../replica/failure.ts';
import type { LoadedLog, Log } from '../replica/ports.ts';
import { LastCut } from '../replica/snapshots/last-cut.ts';
import { nativeDigest } from '../platform/native-crypto.ts';
import { checkListed } from '../storage/data-directory.ts';
import { DiskError } from '../storage/disk-error.ts';
import { openLog } from '../storage/level-log.ts';
import type { NodeData } from '../storage/node-data.ts';
import { dropUnfinished } from '../storage/restore-state.ts';
import { compactingDatabase } from '../storage/state-database.ts';
import type { WireContext } from '../wire/context.ts';
import type { Genesis } from '../wire/genesis.ts';
import { systemClock } from '../platform/clock.ts';
import { queryLimitOf } from './query-limit.ts';
import { compose } from './protocols.ts';
import type { Composition } from './protocols.ts';

export interface NodeFiles extends Pick<Composition, 'makeReplica'> {
  readonly context: WireContext;
  readonly machine: Executor;
  readonly lastCut: LastCut;
  readonly loaded: LoadedLog;
  /** All epochs that the files prove. */
  readonly newest: Epochs;
}

export interface NodeFilesDeps {
  readonly log: Log;
  readonly ed25519: Ed25519;
  /** Replaces `composeProtocol`, so that tests and benchmarks can substitute components. */
  readonly compose?: (data: NodeData, ed25519: Ed25519) => Composition;
}

/** @throws DiskError, HostFailure */
export async function openFiles(
  data: NodeData,
  raw: RawMachine,
  deps: NodeFilesDeps,
): Promise<NodeFiles> {
  const { genesis, damage } = data;
  const { log, ed25519 } = deps;
  checkGenesis(data.path, genesis, log);
  const { naming, makeReplica } = (deps.compose ?? compose)(data, ed25519);
  const context: WireContext = { clusterId: genesis.clusterId, digest: nativeDigest, naming };
  const database = compactingDatabase(data.state, () => performance.now());
  const lastCut = new LastCut();
  const onWrite = (key: Uint8Array): void => lastCut.written(key);
  const queryLimit = queryLimitOf(systemClock, log);
  const machine = await dropUnfinished(data.state)
    .then(() =>
      openMachine({
        database,
        digest: nativeDigest,
        machine: raw,
        wallMs: Date.now,
        queryLimit,
        onWrite,
      }),
    )
    .catch(failedAs('machine-failed'));
  if (damage.state !== null)
    log('warn', 'state-damaged', `the state is rebuilt, because it was damaged: ${damage.state}`);
  const loaded = await openLog(data, { machine, context }).catch(failedAs('store-failed'));
  const { epochs } = loaded;
  // A node that has just joined may have proofs of later epochs than its log.
  const isBehind = epochs.configuration.epoch < data.known.configuration.epoch;
  const newest = (isBehind ? data.known : epochs).copy();
  checkListed(data.path, data.keys, newest);
  return { context, makeReplica, machine, lastCut, loaded, newest };
}

/** Checks the parts of a genesis that depend on the running program. */
function checkGenesis(
  directory: string,
  { configuration, document: { protocol } }: Genesis,
  log: Log,
): void {
  const { voters } = configuration;
  const reason = configurationKeyFault(configuration);
  if (reason !== null)
    throw new DiskError('genesis-invalid', path.join(directory, 'genesis.json'), reason);
  // Clusters with fewer than four voters work, but with f = 0. Plain Raft never tolerates Byzantine nodes, so it needs
  // no warning.
  if (voters.length < 4 && protocol === 'tangaroa')
    log('warn', 'few-voters', `${voters.length} voters tolerate no faulty node; four tolerate one`);
}
