/** B5: checks the directory of a stopped node, without changing it. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { causesOf } from '../base/text.ts';
import type { Epoch, LogIndex, NodeId } from '../consensus/model/ids.ts';
import type { RawMachine } from '../machine/raw.ts';
import { errorCodes } from '../platform/error-code.ts';
import { removeStaleTemporaries } from '../platform/make-directory.ts';
import { customStateMachineName } from '../storage/data-directory.ts';
import { toScratchFailure } from '../storage/disk-error.ts';
import { DamageError, HaltedError, LostEntriesError } from '../storage/log-errors.ts';
import { readWriteCounter, WRITE_COUNTER_FILE } from '../storage/write-counter.ts';
import { readDurableVoterState } from '../storage/voter-state.ts';
import type { Genesis } from '../wire/genesis.ts';
import { auditLog, type LogAuditResult } from './audit-log.ts';
import { auditSnapshot, auditNodeState } from './audit-state.ts';
import { BackupError } from './backup-error.ts';
import type { SignedPrefix } from './former-keys.ts';
import { checkWriteCounter } from './lost-writes.ts';
import { chooseRecoveryChain, type RecoveryChain } from './recovery-chain.ts';
import { backupVerifyContextFor, type BackupVerifyContext } from './proven-snapshot.ts';
import { readStoppedNodeLog, type StoppedNodeLog } from './offline-log.ts';
import { openStoppedNode, type StoppedNode } from './stopped-node.ts';

export interface NodeAuditResult extends LogAuditResult, Pick<RecoveryChain, 'signed' | 'last'> {
  readonly genesis: Genesis;
  readonly node: NodeId;
  readonly epoch: Epoch;
  /** The index up to which a quorum is known to have committed the log. */
  readonly certified: LogIndex;
  /** The voter-signed snapshot that the node's log refers to; null if there is none. */
  readonly snapshot: StoppedNodeLog['snapshot'];
  readonly prefixes: readonly SignedPrefix[];
  /**
   * The log index at which the node's state was verified; null if the node has no state. The state of a custom state
   * machine is not verified: this field then holds that state machine's name.
   */
  readonly state: LogIndex | null | string;
  /** Why nothing shows whether the log has its newest writes; null if it has them. */
  readonly uncounted: string | null;
}

export interface NodeAuditOptions {
  /** A temporary directory for copies. The audit creates it, and removes it at the end. */
  readonly scratch: string;
  readonly machineOf: (genesis: Genesis) => RawMachine;
  readonly onProgress: (phase: 'checked' | 'executed', index: LogIndex, last: LogIndex) => void;
}

/** @throws BackupError, DiskError, HaltedError */
export async function auditNode(
  path: string,
  { scratch, machineOf, onProgress }: NodeAuditOptions,
): Promise<NodeAuditResult> {
  await removeStaleTemporaries(scratch);
  try {
    await mkdir(scratch, { mode: 0o700 });
    await using node = await openStoppedNode(path, scratch);
    const verifier = backupVerifyContextFor([node]);
    const { log, halt } = await readUndamaged(node, verifier);
    // A forgery may be the cause of the halt, so it is reported first.
    const checked = await auditLog(log, verifier, (...at) => onProgress('checked', ...at));
    if (halt !== null) throw halt;
    const choice = await chooseRecoveryChain([log], verifier);
    const { epochs, certified, signed, last, prefixes } = choice;
    await auditSnapshot(node, log);
    const { genesis, parts, machine: name } = node;
    const { service = 'key-value' } = genesis.document;
    const machine = machineOf(genesis);
    const state =
      customStateMachineName(service, name) ??
      (await auditNodeState(choice, scratch, {
        genesis,
        verifier,
        parts,
        machine,
        onProgress: (...at) => onProgress('executed', ...at),
      }));
    const { epoch } = epochs.configuration;
    const { snapshot } = log;
    const uncounted = await checkWriteCounter(node, verifier.context);
    const proven = { epoch, certified, signed, last, snapshot, prefixes };
    return { ...checked, ...proven, genesis, node: log.node, state, uncounted };
  } catch (error) {
    throw toScratchFailure(scratch, asDamage(path, error));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** D1: reads a node's log with the same checks as at the node's start, and throws if the log is damaged. */
async function readUndamaged(
  node: StoppedNode,
  verifier: BackupVerifyContext,
): Promise<{ readonly log: StoppedNodeLog; readonly halt: HaltedError | null }> {
  const { path, database, damage } = node;
  if (damage !== null) throw damagedLog(path, damage.replace(`${join(path, 'log')}/`, ''));
  const log = await readStoppedNodeLog(node, null, verifier);
  const mark = {
    writes: readWriteCounter(join(path, WRITE_COUNTER_FILE)),
    advance: () => undefined,
  };
  const { genesis, context } = verifier;
  const { owner, recovered } = log;
  const { committed: applied } = recovered;
  try {
    await readDurableVoterState(database, { genesis, context, owner, mark, applied, damage });
    return { log, halt: null };
  } catch (error) {
    if (error instanceof HaltedError) return { log, halt: error };
    throw error;
  }
}

function asDamage(path: string, error: unknown): unknown {
  if (error instanceof DamageError) {
    const { record, reason } = error;
    const advice =
      error instanceof LostEntriesError
        ? 'Start the node: it fetches the entry from its peers'
        : 'A node that lost its record of what it signed is faulty: it may rejoin only with a new key';
    return new BackupError('unreadable', path, `${record} ${reason}. ${advice}`, error);
  }
  const isDamaged = errorCodes(error).includes('LEVEL_CORRUPTION');
  return isDamaged ? damagedLog(path, String(causesOf(error).at(-1)), error) : error;
}

function damagedLog(path: string, reason: string, cause?: unknown): BackupError {
  const advice =
    'Start the node: it fetches the lost entries from its peers, or logs why it cannot';
  return new BackupError('unreadable', join(path, 'log'), `${reason}. ${advice}`, cause);
}
