/** The failures that stop a running node. */
import { errorText } from '../base/text.ts';

/** Why a running node has stopped, by code. */
export const REPLICA_HOST_FAILURES = {
  halted:
    'more members seem to lie than the protocol tolerates (forked): more than f, or any in plain Raft; or the data directory was restored from an old copy (restored-copy). The proof is on the disk, and the message says what to do',
  'store-failed':
    'the log could not be written or read, so the node stopped: it must not send what it has not stored',
  'machine-failed': 'the state could not be written or read, so the node stopped',
  internal: 'a bug',
} as const;
export type ReplicaHostFailureCode = keyof typeof REPLICA_HOST_FAILURES;

export class ReplicaHostFailure extends Error {
  override readonly name = 'HostFailure';
  readonly code: ReplicaHostFailureCode;

  constructor(code: ReplicaHostFailureCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

export function rethrowAsReplicaFailure(code: ReplicaHostFailureCode): (error: unknown) => never {
  return (error) => {
    throw new ReplicaHostFailure(code, errorText(error), error);
  };
}
