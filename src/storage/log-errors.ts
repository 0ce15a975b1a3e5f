/** Errors of a log that cannot be opened or read (D1). Each names the record, and says what an operator can do. */
import type { DecodeFailure } from '../base/binary.ts';
import { LATER_RELEASE_ADVICE } from '../base/later-release.ts';
import type { LogIndex } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';

/**
 * The log's errors by code. A LogError can also have the codes `key-not-of-log` and `later-release`, which
 * `DISK_ERRORS` describes, and `halted`, which `REPLICA_HOST_FAILURES` describes.
 */
export const LOG_ERRORS = {
  'damaged-log':
    'the log has lost a record of what the node signed, so the node may rejoin only with a new key. In plain Raft, this also applies to a lost entry',
  'genesis-mismatch': 'the log, the state and the genesis document belong to different clusters',
} as const;

/** An error of the log. Its message names the affected part of the log, and can be shown to an operator as it is. */
export abstract class LogError extends Error {
  abstract readonly code: keyof typeof LOG_ERRORS | 'key-not-of-log' | 'halted' | 'later-release';
}

/** A record is damaged or missing. */
export class DamageError extends LogError {
  override readonly name = 'DamageError';
  readonly code = 'damaged-log';
  /** For example `entry 1234`, `term record` or `commit certificate 512`. */
  readonly record: string;
  readonly reason: string;

  constructor(record: string, reason: string) {
    super(
      `the log is damaged: ${record} ${reason}. A node that lost its record of what it signed is faulty: do not repair ` +
        "the log or copy another node's; leave this node stopped, it may only rejoin with a new key (docs/operations.md)",
    );
    this.record = record;
    this.reason = reason;
  }
}

/** A later release wrote the log. The log is not damaged, so the node leaves it unchanged and does not start. */
export class LaterReleaseLogError extends LogError {
  override readonly name = 'LaterLogError';
  readonly code = 'later-release';

  constructor(record: string, reason: string) {
    super(`${record} of the log ${reason}. ${LATER_RELEASE_ADVICE}`);
  }
}

export function undecodableRecordError(record: string, failure: DecodeFailure): LogError {
  return failure.isLaterRelease === true
    ? new LaterReleaseLogError(record, failure.reason)
    : new DamageError(record, `cannot be read: ${failure.reason}`);
}

/** This node has lost entries. Their hashes are known, so peers can restore them (D6). */
export class LostEntriesError extends DamageError {
  readonly from: LogIndex;
  /** The highest lost entry. */
  readonly to: Position;

  constructor(from: number, to: Position, reason: string) {
    super(`entry ${to.index}`, `with hash ${to.hash} ${reason}`);
    this.from = from as LogIndex;
    this.to = to;
  }
}

/** The log, the state and the genesis document belong to different clusters. */
export class GenesisMismatchError extends LogError {
  override readonly name = 'GenesisMismatchError';
  readonly code = 'genesis-mismatch';

  constructor(reason: string) {
    super(
      `${reason}. The data directory belongs to another cluster: start the node with the genesis document ` +
        `that the directory was made with, or with another directory`,
    );
  }
}

/** The key in the data directory does not belong to the node that wrote the log. */
export class OwnerMismatchError extends LogError {
  override readonly name = 'OwnerMismatchError';
  readonly code = 'key-not-of-log';

  constructor(owner: string, opener: string) {
    super(
      `is the key of node '${opener}', but the log beside it was written by ${owner === opener ? `a node '${owner}' with another key` : `node '${owner}'`}: ` +
        "with another node's log, it would contradict its own signatures. Nothing was changed: " +
        'put the key that belongs to this directory back, and start each node in its own ' +
        'directory',
    );
  }
}

const ADVICE_BY_HALT_CODE: Readonly<Record<string, string>> = {
  forked:
    'keep the directory, and compare the logs to rule out a false alarm (docs/operations.md, "A node reports a fork")',
  'restored-copy': 'move the directory away, and let the node rejoin with a new key',
};

/**
 * E5, B6: the log records that the node has halted, so it must not start again. The error carries the proof, if there
 * is one.
 */
export class HaltedError extends LogError {
  override readonly name = 'HaltedError';
  readonly code = 'halted';
  /** The signed messages, encoded as in `wire/peer.ts`, with which anyone can verify why the node halted. */
  readonly proof: readonly Uint8Array[];

  constructor(code: string, text: string, proof: readonly Uint8Array[]) {
    const advice = ADVICE_BY_HALT_CODE[code] ?? 'an operator must decide which log is right';
    super(`this node halted (${code}): ${text} It does not start again: ${advice}`);
    this.proof = proof;
  }
}
